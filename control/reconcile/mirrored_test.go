package reconcile

import (
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/control/spec"
)

func TestWhichMirroredSnapshotsExpire(t *testing.T) {
	now := time.Now()
	aged := func(days string) (all []Snapshot) { // each is named after its age
		for _, n := range days {
			all = append(all, Snapshot{Name: string(n), Status: spec.SnapshotStatus{Status: spec.Available, CreatedAt: now.Add(-time.Duration(n-'0') * day)}})
		}
		return all
	}
	for name, c := range map[string]struct {
		resources, spare string
		limit            time.Duration
		want             string
	}{
		"the newest two stay":             {"", "3456", 0, "65"},
		"local snapshots replace them":    {"012", "0123456", 0, "6543"},
		"the retention limit applies":     {"12", "3456", 4, "65"},
		"the log's retention needs one":   {"12", "356", 0, "653"},
		"a recovery has restored records": {"36", "3456", 0, "5"},
	} {
		got := ""
		for _, s := range expiredMirrored(aged("3456"), aged(c.resources), Past{Spare: strings.Split(c.spare, "")}, now.Add(-c.limit*day)) {
			got += s.Name
		}
		if got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}
