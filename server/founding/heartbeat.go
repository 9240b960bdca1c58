package founding

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/s3segments/bucketkeys"
	"github.com/redoubtdb/redoubt/s3segments/rolling"
	"github.com/redoubtdb/redoubt/server/roster"
)

// HeartbeatEvery is how often a generation with a quorum writes its Heartbeat.
const HeartbeatEvery = 5 * time.Second

// Heartbeat is written by etcd's leader after a linearizable read. One that changes proves that its generation has a
// quorum. One that does not proves nothing: the machines may be cut off from the bucket, or run an earlier version.
type Heartbeat struct {
	Format int          `json:"format"`
	Time   time.Time    `json:"time"`
	View   roster.View  `json:"view"`
	Clock  roster.Clock `json:"clock"`
}

// Heartbeats has the last Heartbeat of each generation.
type Heartbeats map[int]Heartbeat

// Established returns the latest generation that is not waiting for its recovery, or 0. It has replaced all earlier ones.
func (all Heartbeats) Established() (generation int) {
	for n, h := range all {
		if !h.View.Recovering {
			generation = max(generation, n)
		}
	}
	return generation
}

// Beater writes one machine's heartbeats. The zero value is ready for a new term as leader, and for one goroutine.
type Beater struct {
	generation int
	writer     *rolling.Writer
}

// Beat replaces the heartbeat of v's generation.
func (h *Beater) Beat(ctx context.Context, b Bucket, v roster.View, c roster.Clock) error {
	if h.writer == nil || h.generation != v.Generation {
		h.generation, h.writer = v.Generation, b.writer(fmt.Sprintf("%s%010d.json", heartbeats, v.Generation))
	}
	return overwrite(ctx, h.writer, Heartbeat{format, time.Now().UTC(), v, c})
}

// Heartbeats reads all heartbeats.
func (b Bucket) Heartbeats(ctx context.Context) (Heartbeats, error) {
	l, err := rolling.List(ctx, b.Store, heartbeats)
	if err != nil {
		return nil, err
	}
	return b.heartbeatsIn(ctx, l)
}

func (b Bucket) heartbeatsIn(ctx context.Context, l rolling.Listing) (Heartbeats, error) {
	list, err := readAll[Heartbeat](ctx, b, l, heartbeats)
	all := Heartbeats{}
	for _, h := range list {
		all[h.View.Generation] = h
	}
	return all, err
}

// Announce publishes a machine's new address, so that machines find each other if all addresses change at once.
func (b Bucket) Announce(ctx context.Context, m roster.Machine) error {
	return overwrite(ctx, b.writer(addresses+m.ID+".json"), m)
}

// Hints is what the bucket knows about the machines. Any of it may be outdated.
type Hints struct {
	Heartbeats Heartbeats
	Machines   []roster.Machine // from SaveMachines
	Moved      []roster.Machine // from Announce
}

// Hints reads the hints.
func (b Bucket) Hints(ctx context.Context) (h Hints, err error) {
	l, err := rolling.List(ctx, b.Store, bucketkeys.ServerFolder+"/")
	if err != nil {
		return h, err
	}
	if h.Heartbeats, err = b.heartbeatsIn(ctx, l); err != nil {
		return h, err
	}
	if h.Machines, err = b.machinesIn(ctx, l); err != nil {
		return h, err
	}
	h.Moved, err = readAll[roster.Machine](ctx, b, l, addresses)
	return h, err
}

// readAll reads the listed values whose names have a prefix.
func readAll[T any](ctx context.Context, b Bucket, l rolling.Listing, prefix string) (all []T, _ error) {
	for _, name := range l.Names {
		if !strings.HasPrefix(name, prefix) {
			continue
		}
		var v T
		body, err := l.Read(ctx, name)
		if err == nil {
			err = b.decode(name, body, &v)
		}
		if err == nil {
			all = append(all, v)
		} else if !errors.Is(err, s3segments.ErrNotFound) {
			return nil, err
		}
	}
	return all, nil
}
