package output

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/internal/test/bubble"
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
