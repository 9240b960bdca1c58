package founding

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/redoubtdb/redoubt/internal/app/machine/roster"
	"github.com/redoubtdb/redoubt/s3segments"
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

// Beat replaces the heartbeat of v's generation.
func (b Bucket) Beat(ctx context.Context, v roster.View, c roster.Clock) error {
	return b.write(ctx, fmt.Sprintf("%s%010d.json", heartbeats, v.Generation), Heartbeat{format, time.Now().UTC(), v, c}, s3segments.PutOptions{})
}

// Heartbeats reads all heartbeats.
func (b Bucket) Heartbeats(ctx context.Context) (Heartbeats, error) {
	list, err := readAll[Heartbeat](ctx, b, heartbeats)
	all := Heartbeats{}
	for _, h := range list {
		all[h.View.Generation] = h
	}
	return all, err
}

// Announce publishes a machine's new address, so that machines find each other if all addresses change at once.
func (b Bucket) Announce(ctx context.Context, m roster.Machine) error {
	return b.write(ctx, addresses+m.ID+".json", m, s3segments.PutOptions{})
}

// Hints is what the bucket knows about the machines. Any of it may be outdated.
type Hints struct {
	Heartbeats Heartbeats
	Machines   []roster.Machine // from SaveMachines
	Moved      []roster.Machine // from Announce
}

// Hints reads the hints.
func (b Bucket) Hints(ctx context.Context) (h Hints, err error) {
	if h.Heartbeats, err = b.Heartbeats(ctx); err != nil {
		return h, err
	}
	if h.Machines, err = b.Machines(ctx); err != nil {
		return h, err
	}
	h.Moved, err = readAll[roster.Machine](ctx, b, addresses)
	return h, err
}

func readAll[T any](ctx context.Context, b Bucket, prefix string) (all []T, err error) {
	var keys []string
	if err := b.List(ctx, prefix, func(o s3segments.ObjectInfo) error { keys = append(keys, o.Key); return nil }); err != nil {
		return nil, err
	}
	for _, key := range keys {
		var v T
		if err := b.read(ctx, key, &v); err == nil {
			all = append(all, v)
		} else if !errors.Is(err, s3segments.ErrNotFound) {
			return nil, err
		}
	}
	return all, nil
}
