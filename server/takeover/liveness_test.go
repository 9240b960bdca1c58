package takeover

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/server/founding"
	"github.com/redoubtdb/redoubt/server/roster"
	"github.com/redoubtdb/redoubt/server/servertest"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/test/bubble"
	"github.com/redoubtdb/redoubt/test/sim/fabric"
	"github.com/redoubtdb/redoubt/test/sim/mems3"
	"github.com/redoubtdb/redoubt/test/stores"
)

func TestRivals(t *testing.T) {
	rebuilt := servertest.Voters(3, "z")
	rebuilt.Recovering = true
	beats := founding.Heartbeats{1: {View: servertest.Voters(1, "x")}, 2: {View: servertest.Voters(2, "a b c")}, 3: {View: rebuilt}}
	for _, c := range []struct {
		up   string
		own  int
		want []int
	}{
		{"", 0, []int{2, 3}},
		{"z", 3, []int{2}},
		{"a", 3, []int{2}},
		{"a b", 3, nil},
	} {
		if got := slices.Sorted(maps.Keys(rivals(beats, servertest.Answering(c.up), c.own))); !slices.Equal(got, c.want) {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}

func TestHeartbeatRefusesATakeover(t *testing.T) {
	s3 := stores.StartVersityGW(t)
	bucket, err := founding.Open(t.Context(), s3segments.Config{URL: s3.URL("prod"), Endpoint: s3.Endpoint, Region: s3.Region, PathStyle: true, AccessKey: s3.AccessKey, SecretKey: s3.SecretKey})
	must(t, err)
	defer bucket.Close()
	must(t, new(founding.Beater).Beat(t.Context(), bucket, servertest.Voters(1, "a b c"), nil))
	first, err := bucket.Heartbeats(t.Context())
	must(t, err)
	check := LivenessCheck{first, time.Now().Add(-WatchTime)}
	must(t, check.Run(t.Context(), bucket, servertest.Answering("c"), 0))
	must(t, new(founding.Beater).Beat(t.Context(), bucket, servertest.Voters(1, "a b c"), nil))
	if err := check.Run(t.Context(), bucket, servertest.Answering("c"), 0); !roster.IsRefusal(err) || !strings.Contains(err.Error(), "among a (127.0.0.1), b (127.0.0.1), and") {
		t.Errorf("got %v", err)
	}
}

func TestMirrorsReportRefusesARebuild(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		network := fabric.New(1)
		defer network.Close()
		bucket, err := founding.Open(t.Context(), new(mems3.Server).Config(network.Host("client"), ""))
		must(t, err)
		defer bucket.Close()
		report := func() error {
			body := `{"reported":"` + time.Now().Format(time.RFC3339) + `"}`
			return bucket.Folder("shop").Put(t.Context(), snapshot.MirrorHeartbeatKey, []byte(body), s3segments.PutOptions{})
		}
		must(t, report())
		must(t, CheckMirrorsSilent(t.Context(), bucket, []string{"shop"}))
		reported := make(chan error, 1)
		time.AfterFunc(WatchTime/2, func() { reported <- report() })
		if err := CheckMirrorsSilent(t.Context(), bucket, []string{"shop"}); !roster.IsRefusal(err) {
			t.Errorf("got %v", err)
		}
		must(t, <-reported)
	})
}
