package output

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/test/bubble"
)

func TestLongRetryIsReportedWithoutATerminal(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		var out strings.Builder
		notice := RetryNotice(&out)
		notice(errors.New("early"))
		time.Sleep(retryNoticeAfter)
		notice(errors.New("etcd is unavailable"))
		notice(errors.New("again"))
		if out.String() != "Still waiting: etcd is unavailable\n" {
			t.Errorf("printed %q", out.String())
		}
	})
}

func TestOnlyLongWaitsForTheStoreAreReported(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		var out strings.Builder
		notice := StoreNotice(&out)
		notice(time.Second, errors.New("brief"))
		notice(storeNoticeAfter, errors.New("first"))
		notice(storeNoticeAfter, errors.New("another request"))
		time.Sleep(storeNoticeEvery)
		notice(time.Minute, errors.New("second"))
		if out.String() != "Still waiting for object storage: first\nStill waiting for object storage: second\n" {
			t.Errorf("printed %q", out.String())
		}
	})
}
