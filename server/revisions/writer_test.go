package revisions

import (
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/server/founding"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/server/roster"
	"github.com/redoubtdb/redoubt/server/servertest"
	"github.com/redoubtdb/redoubt/test/stores"
)

func TestStaleCopyIsRefusedWithoutThePresentEndpoint(t *testing.T) {
	ctx, s3, v := t.Context(), stores.StartVersityGW(t), servertest.Voters(1, "a")
	open := func(secret string) founding.Bucket {
		b, err := founding.Open(ctx, s3segments.Config{URL: s3.URL("prod"), Endpoint: s3.Endpoint, Region: s3.Region, PathStyle: true, AccessKey: s3.AccessKey, SecretKey: secret})
		must(t, err)
		t.Cleanup(func() { b.Close() })
		return b
	}
	s := Writer{Self: v.Machines[0], Bucket: open("revoked"), Etcd: stores.StartEtcd(t, 1, stores.EtcdOptions{}).Client(t)}
	s.State = func() home.State { return home.State{View: v} }
	other, shared := open(s3.SecretKey), home.Shared{StoreEndpoint: s3.Endpoint}
	must(t, new(founding.Beater).Beat(ctx, other, v, nil))
	for _, why := range []string{"neither", "a copy"} {
		if err := s.checkSameBucket(ctx, other, shared); !roster.IsRefusal(err) || !strings.Contains(err.Error(), why) {
			t.Errorf("got %v, want %q", err, why)
		}
		must(t, roster.RecordHeartbeat(ctx, s.Etcd, time.Now()))
	}
	must(t, new(founding.Beater).Beat(ctx, other, v, nil))
	must(t, s.checkSameBucket(ctx, other, shared))
}
