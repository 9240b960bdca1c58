package operator

import (
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/snapshot/keyring"
)

func TestWaitForAReplacedNodeIsExplained(t *testing.T) {
	noon := time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)
	replaced, primary, stale := keyring.Peer{ID: "a", MasterKey: "old"}, keyring.Peer{ID: "b", MasterKey: "new"}, keyring.Peer{ID: "c", MasterKey: "old"}
	for name, c := range map[string]struct {
		registered []keyring.Peer
		after      time.Duration
		want       string
	}{
		"replaced":                       {[]keyring.Peer{primary}, time.Minute, "until 12:05:00 UTC, in case node a returns"},
		"forgotten":                      {[]keyring.Peer{primary}, 5 * time.Minute, ""},
		"a running node has the old key": {[]keyring.Peer{primary, stale}, time.Minute, ""},
	} {
		r := keyring.NewRoster(primary.ID, 5*time.Minute)
		r.Update(noon, []keyring.Peer{replaced, primary})
		r.Update(noon, c.registered)
		if got := describeOfflineWait(r.Encode(), "new", noon.Add(c.after)); !strings.HasPrefix(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%s: %q", name, got)
		}
	}
}
