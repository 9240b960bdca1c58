package doctor

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/internal/storage/region/mirror"
	"github.com/redoubtdb/redoubt/internal/storage/scrub"
)

// examineScrubs reports the last scrubs of the shards, including removed ones, and of the mirrors.
func (e *examination) examineScrubs(ctx context.Context) {
	records, err := scrub.Read(ctx, e.target.Etcd, e.target.Name)
	mirrors, mirrorsErr := mirror.Statuses(ctx, e.target.Etcd, e.target.Name)
	if err := errors.Join(err, mirrorsErr); err != nil {
		e.report.Add(Unchecked, AreaStore, err.Error(), "Run doctor again when etcd is available.")
	}
	for _, n := range slices.Sorted(maps.Keys(records.Shards)) {
		if !e.Shards.Only || n == e.Shards.Shard {
			Scrub{Status: records.Shards[n], Of: fmt.Sprint("shard ", n), Now: time.Now()}.Judge(&e.report)
		}
	}
	for _, m := range mirrors {
		if m.Incoming {
			continue
		}
		if checkMirror(&e.report, m, time.Now()); m.Scrub != nil {
			Scrub{Status: m.Scrub.Status, Of: "the mirror " + m.Destination, Mirror: true, Now: time.Now()}.Judge(&e.report)
		}
	}
}
