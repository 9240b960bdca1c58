//go:build broken

package migration

import (
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/internal/broken"
)

func TestBrokenVariantsAreFound(t *testing.T) {
	finds := map[broken.Variant]struct {
		scenario
		violation string
	}{
		broken.ReleaseUnready:      {timeouts, "no shard serves|does not end|lost"},
		broken.ServedAfterFence:    {timeouts, "two shards serve"},
		broken.TargetTimeout:       {timeouts, "two shards serve"},
		broken.PositionOutsideUnit: {failovers, "lost or repeated"},
	}
	for _, v := range broken.All() {
		if !v.Variant.Sharded() {
			continue
		}
		t.Run(string(v.Variant), func(t *testing.T) {
			defer broken.Use(v.Variant)()
			want := finds[v.Variant]
			_, violation := (&model{scenario: want.scenario}).search()
			t.Log(violation)
			for text := range strings.SplitSeq(want.violation, "|") {
				if text != "" && strings.Contains(violation, text) {
					return
				}
			}
			t.Errorf("want %q", want.violation)
		})
	}
}
