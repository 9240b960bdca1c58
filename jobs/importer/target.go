package importer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/jobs/importer/wire"
)

// target is the shards of the cluster that have slots, ordered by their first slot. Other code refers to them by index.
type target struct {
	shards []*targetShard
	owners [slot.Count]uint16
}

type targetShard struct {
	name  string
	slots slot.Set
	dial  wire.Dialer // leads to its current primary
}

func singleShard(s Server) (*target, error) {
	return newTarget([]*targetShard{{slots: slot.All(), dial: s.connect}})
}

func newTarget(shards []*targetShard) (*target, error) {
	slices.SortFunc(shards, func(a, b *targetShard) int { return cmp.Compare(a.slots.Ranges()[0].First, b.slots.Ranges()[0].First) })
	t, missing := &target{shards: shards}, slot.All()
	for i, s := range shards {
		missing = missing.Minus(s.slots)
		for n := range s.slots.Slots() {
			t.owners[n] = uint16(i)
		}
	}
	if !missing.Empty() {
		return nil, fmt.Errorf("no shard serves slots %.100s", missing)
	}
	return t, nil
}

// locate finds the shards of a target.
func locate(ctx context.Context, s Server) (*target, error) {
	if s.Cluster != nil {
		return s.Cluster.locate(ctx)
	}
	conn, in, err := s.inspect(ctx)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	if in["redoubt_version"] == "" {
		return nil, refusef("%v is not a Redoubt cluster: are --from and --to swapped?", s)
	}
	var l layout
	if in["cluster_enabled"] == "1" {
		if l, err = askLayout(conn); err != nil && !wire.Refused(err) { // a sharded cluster then refuses the import
			return nil, err
		}
	}
	if len(l.shards) == 0 || !l.hasOtherShards() && in["role"] == "master" {
		return singleShard(s)
	}
	d := &directory{seed: s}
	var shards []*targetShard
	for _, n := range l.shards {
		slots, err := slot.ParseSet(strings.ReplaceAll(n.slots, " ", ","))
		if err != nil {
			return nil, fmt.Errorf("CLUSTER NODES: %w", err)
		}
		shards = append(shards, &targetShard{name: fmt.Sprintf("the shard of slots %.40s", slots), slots: slots, dial: d.dialPrimary(n.slots)})
	}
	return newTarget(shards)
}

// dialPrimary leads to whichever node is the primary of some slots at the time.
func (d *directory) dialPrimary(slots string) wire.Dialer {
	return func(ctx context.Context) (*wire.Conn, error) {
		l, err := d.layout(ctx)
		if err != nil {
			return nil, err
		}
		for _, n := range l.shards {
			if n.slots == slots {
				return d.server(n).connect(ctx)
			}
		}
		return nil, errors.New("it has no primary, or its slots have changed")
	}
}

func (t *target) sharded() bool { return len(t.shards) > 1 }

// owner returns the shard of a key.
func (t *target) owner(key []byte) int {
	if !t.sharded() {
		return 0
	}
	return int(t.owners[slot.Of(key)])
}

// group sorts keys by their shards.
func (t *target) group(keys []string) map[int][]string {
	groups := map[int][]string{}
	for _, key := range keys {
		i := t.owner([]byte(key))
		groups[i] = append(groups[i], key)
	}
	return groups
}

// at names the shard that an error comes from, if there is an error.
func (t *target) at(shard int, err error) error {
	if err != nil && t.sharded() {
		err = fmt.Errorf("%s: %w", t.shards[shard].name, err)
	}
	return atTarget(err)
}

// each calls do for all shards concurrently, and waits for all.
func (t *target) each(do func(int, *targetShard) error) error { return t.eachFrom(0, do) }

func (t *target) eachFrom(first int, do func(int, *targetShard) error) error {
	var g errgroup.Group
	for i := first; i < len(t.shards); i++ {
		g.Go(func() error { return t.at(i, do(i, t.shards[i])) })
	}
	return g.Wait()
}

// firstThenRest is each, once do has succeeded on the first shard. That shard's log thus decides between two importers.
func (t *target) firstThenRest(do func(int, *targetShard) error) error {
	if err := do(0, t.shards[0]); err != nil {
		return t.at(0, err)
	}
	return t.eachFrom(1, do)
}

// connect returns a connection to each shard. They end with ctx.
func (t *target) connect(ctx context.Context) ([]*wire.Conn, error) {
	conns := make([]*wire.Conn, len(t.shards))
	return conns, t.each(func(i int, s *targetShard) (err error) {
		conns[i], err = s.dial(ctx)
		return err
	})
}
