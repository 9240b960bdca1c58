package operator

import (
	"context"
	"encoding/json"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/s3segments/damage"
	"github.com/redoubtdb/redoubt/snapshot/scrub"
	"github.com/redoubtdb/redoubt/test/cluster"
)

// checkScrubs fails if a scrub has ever recorded damage in a bucket, because no action causes any.
func (w *world) checkScrubs() {
	for _, r := range []*region{w.east, w.west} {
		bucket := r.files()
		records, err := fs.Glob(bucket, "*/*/"+damage.Prefix+"*.json")
		w.must(err)
		for _, path := range records {
			var found []damage.Finding
			b, _ := fs.ReadFile(bucket, path) // its cluster may have been deleted meanwhile
			if json.Unmarshal(b, &found) == nil && slices.ContainsFunc(found, func(f damage.Finding) bool { return f.Kind != damage.Gap }) {
				w.violate(healthCheck, "scrubbing has raised an alarm in %s/%s:\n%s", r.name, path, b)
			}
		}
	}
}

// awaitScrub makes sure that checkScrubs has something to check: a scrub of shop must end after the call.
func (w *world) awaitScrub() {
	began := time.Now()
	w.await(healthCheck, "shop is scrubbed", func(context.Context) error {
		var status struct {
			Shards []struct{ Scrub scrub.Status }
		}
		out, _ := cluster.Run(w, w.east.reachable().Command("status", "--cluster", "shop", "--json"))
		err := json.NewDecoder(strings.NewReader(out[max(0, strings.Index(out, "{")):])).Decode(&status)
		if err != nil || len(status.Shards) == 0 || status.Shards[0].Scrub.Verified.Before(began) {
			return fmt.Errorf("%+v (%v)", status, err)
		}
		return nil
	})
	w.checkScrubs()
}
