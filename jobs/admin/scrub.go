package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/internal/text/bytesize"
	"github.com/redoubtdb/redoubt/internal/text/progress"
	"github.com/redoubtdb/redoubt/region/mirror"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
	"github.com/redoubtdb/redoubt/snapshot/scrub"
)

// Scrubbed is the result of scrubbing a shard in the cluster's own bucket, or a mirror.
type Scrubbed struct {
	Shard  *int   `json:"shard,omitempty"`
	Mirror string `json:"mirror,omitempty"`
	scrub.Status
}

// Scrub verifies the selected shards' objects at full speed, and records the findings, which starts their repair. Unless
// one shard is selected, it includes the removed shards, and waits until each mirror has scrubbed its bucket.
// Damage is no error. After an error, the results so far are returned.
func (c Cluster) Scrub(ctx context.Context, shards clusterlog.Selection, show func(format string, args ...any)) (all []Scrubbed, _ error) {
	layout, layoutErr := c.Layout(ctx)
	nodes, err := c.Nodes(ctx)
	if err := errors.Join(layoutErr, err); err != nil {
		return nil, err
	}
	selected := layout.Select(shards, nodes)
	for _, entry := range layout.Shards() {
		if !shards.Only && !slices.Contains(selected, entry.Number) && layout.Removed(entry.Number) {
			selected = append(selected, entry.Number)
		}
	}
	for _, n := range selected {
		if !layout.Sharded() || layout.Shard(n) == nil {
			if _, err := c.Shard(n).State(ctx); err != nil {
				return all, err
			}
		}
		var pace progress.Estimator
		st, err := scrub.Shard(ctx, c.Cluster, n, scrub.Options{Progress: func(done, total int64) {
			status := pace.Observe(time.Now(), progress.Share(done, total))
			show("scrubbing shard %d: %s of %s, %v", n, bytesize.Size(done).Human(), bytesize.Size(total).Human(), status)
		}})
		if err != nil {
			return all, err
		}
		all = append(all, Scrubbed{Shard: &n, Status: st})
	}
	if shards.Only {
		return all, nil
	}
	mirrors, err := c.scrubMirrors(ctx, show)
	return append(all, mirrors...), err
}

func (c Cluster) scrubMirrors(ctx context.Context, progress func(format string, args ...any)) ([]Scrubbed, error) {
	request, err := scrub.Request(ctx, c.Etcd, c.Name)
	for ; err == nil; err = backoff.Sleep(ctx, 200*time.Millisecond) {
		mirrors, failed := mirror.Statuses(ctx, c.Etcd, c.Name)
		var all []Scrubbed
		waiting := false
		for _, m := range mirrors {
			switch {
			case m.Incoming:
			case m.Scrub == nil, m.Silent(time.Now()):
				failed = errors.Join(failed, fmt.Errorf("the mirror to %s was not scrubbed: it is stopped", m.Destination))
			case m.Scrub.Request < request:
				waiting = true
				progress("scrubbing the mirror %s: %s", m.Destination, bytesize.Size(m.Scrub.Reading).Human())
			case m.Scrub.Error != "":
				failed = errors.Join(failed, fmt.Errorf("the mirror to %s was not scrubbed: %s", m.Destination, m.Scrub.Error))
			default:
				all = append(all, Scrubbed{Mirror: m.Destination, Status: m.Scrub.Status})
			}
		}
		if !waiting {
			return all, failed
		}
	}
	return nil, err
}
