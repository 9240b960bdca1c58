package admin

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/internal/telemetry/insight"
	"github.com/redoubtdb/redoubt/relay/observer"
)

// busiestSlots is how many slots a Usage lists.
const busiestSlots = 3

// Usage is what a shard's primary reports of the slots that it owns.
type Usage struct {
	Keys  int64 `json:"keys"`
	Bytes int64 `json:"bytes"` // of memory
	// Largest is the slot with the most memory; nil if all are empty.
	Largest *SlotUsage `json:"largest_slot,omitempty"`
	// Load is nil if commands were not sampled.
	Load *Load `json:"load,omitempty"`
}

// Load is the commands that a primary executed for its slots during a sample.
type Load struct {
	CommandsPerSecond float64     `json:"commands_per_second"`
	Busiest           []SlotUsage `json:"busiest_slots,omitempty"` // in descending order
}

// SlotUsage describes one slot.
type SlotUsage struct {
	Slot              int     `json:"slot"`
	Bytes             int64   `json:"bytes"`
	CommandsPerSecond float64 `json:"commands_per_second,omitempty"`
}

// Measure adds what the primaries report to the status of a sharded cluster. It counts their commands for the
// duration of sample, unless that is 0. A primary that does not answer gets a UsageError. While it runs, it is
// registered in etcd as an observer.
func (c Cluster) Measure(ctx context.Context, s *Status, sample time.Duration) error {
	var shards []*ShardStatus
	for i := range s.Shards {
		if shard := &s.Shards[i]; shard.Membership != nil && shard.Membership.State != "" && shard.Leader != nil {
			shards = append(shards, shard)
		}
	}
	if len(shards) == 0 {
		return nil
	}
	c.etcds = s.Etcds
	nodes, err := c.Nodes(ctx)
	if err != nil {
		return err
	}
	var primaries []etcdfence.NodeInfo
	shards = slices.DeleteFunc(shards, func(shard *ShardStatus) bool {
		i := slices.IndexFunc(nodes, func(n etcdfence.NodeInfo) bool { return n.ID == shard.Leader.ID && n.Shard == shard.Shard })
		if i < 0 {
			shard.UsageError = "the primary is not registered in etcd"
		} else {
			primaries = append(primaries, nodes[i])
		}
		return i < 0
	})
	o := observer.New(c.Shard(0).Fence)
	defer o.Close()
	ask := func() ([]observer.Answer, time.Time) {
		asked := time.Now()
		return o.Ask(ctx, primaries, func(etcdfence.NodeInfo) insight.Question { return insight.Question{Slots: true} }), asked
	}
	// The first round registers and connects. It is not timed, and a node may not know the observer yet.
	ask()
	before, began := ask()
	after, ended := before, began
	if sample > 0 {
		if err := backoff.Sleep(ctx, sample); err != nil {
			return err
		}
		after, ended = ask()
	}
	stalled := map[string]float64{}
	for i, shard := range shards {
		if shard.Usage, err = UsageOf(before[i].Slots, after[i].Slots, ended.Sub(began)); err != nil {
			shard.UsageError = cmp.Or(after[i].Err, err).Error()
		} else {
			maps.Copy(stalled, after[i].Slots.Stalled)
		}
	}
	for i := range s.Migrations {
		s.Migrations[i].StalledSeconds = int64(stalled[s.Migrations[i].ID])
	}
	return ctx.Err()
}

func complete(u *insight.SlotUsage) bool {
	return u != nil && len(u.Memory) == u.Slots.Len() && len(u.Commands) == len(u.Memory)
}

// UsageOf summarizes a primary's report. It has a Load if there is an earlier report to compare with.
func UsageOf(before, after *insight.SlotUsage, elapsed time.Duration) (*Usage, error) {
	if !complete(after) {
		return nil, errors.New("the primary does not report its slots")
	}
	u, earlier := &Usage{Keys: after.Keys}, map[int]int64{}
	if elapsed > 0 && complete(before) {
		u.Load = &Load{}
		for i, number := range slices.Collect(before.Slots.Slots()) {
			earlier[number] = before.Commands[i]
		}
	}
	var busy []SlotUsage
	for i, number := range slices.Collect(after.Slots.Slots()) {
		s := SlotUsage{Slot: number, Bytes: after.Memory[i]}
		if commands, known := earlier[number]; known && after.Commands[i] > commands {
			s.CommandsPerSecond = float64(after.Commands[i]-commands) / elapsed.Seconds()
			u.Load.CommandsPerSecond += s.CommandsPerSecond
			busy = append(busy, s)
		}
		if u.Bytes += s.Bytes; s.Bytes > 0 && (u.Largest == nil || s.Bytes > u.Largest.Bytes) {
			u.Largest = new(s)
		}
	}
	if len(busy) > 0 {
		slices.SortStableFunc(busy, func(a, b SlotUsage) int { return cmp.Compare(b.CommandsPerSecond, a.CommandsPerSecond) })
		u.Load.Busiest = slices.Clone(busy[:min(len(busy), busiestSlots)])
	}
	return u, nil
}
