package etcdfence

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strconv"

	"github.com/redoubtdb/redoubt/internal/etcd/etcdkeys"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/internal/slot/migration"
	"github.com/redoubtdb/redoubt/wal"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// Slots is the ownership that each shard has published under slots/<nnnn>, by shard. A state is
// committed in its shard's log, which may have a later one.
type Slots map[int]*migration.State

// Map merges the shards' claims. It is a hint for routing.
func (s Slots) Map() *slot.Map {
	merged := &slot.Map{}
	for _, st := range s {
		merged.Merge(st.Map())
	}
	return merged
}

func (c *Cluster) slotsFolder() string { return etcdkeys.Cluster(c.name) + etcdkeys.Slots }

func (c *Cluster) slotsKey(shard int) string { return c.slotsFolder() + fmt.Sprintf("%04d", shard) }

// Slots reads what all shards have published, trying until ctx ends. Error: wal.ErrCorrupt.
func (c *Cluster) Slots(ctx context.Context) (Slots, error) {
	p, err := c.Placement(ctx)
	if err != nil {
		return nil, err
	}
	parts, err := gather(ctx, c, c.asked(p), needsAll, func(ctx context.Context, to *conn) (map[string]string, error) {
		return to.readFolder(ctx, c.slotsFolder())
	})
	if err != nil {
		return nil, err
	}
	return new(slotsParser).parse(mergeFolders(byEtcd(parts)))
}

// OwnSlots is Slots for this shard alone. It needs no other etcd.
func (s *Shard) OwnSlots(ctx context.Context) (Slots, error) {
	resp, err := s.read(ctx, clientv3.OpGet(s.slotsKey(s.id)))
	if err != nil {
		return nil, fmt.Errorf("read the shard's slots: %w", err)
	}
	return new(slotsParser).parse(folderOf(s.slotsFolder(), resp.Responses[0].GetResponseRange().Kvs))
}

// WatchSlots calls fn with what all shards have published, now and after each change, until ctx ends.
// It survives etcd outages. fn may keep the map. A value that cannot be read is logged and left out.
func (c *Cluster) WatchSlots(ctx context.Context, fn func(Slots)) error {
	var p slotsParser
	return c.watchMergedFolder(ctx, c.slotsFolder(), func(values map[string]string) {
		slots, err := p.parse(values)
		if err != nil {
			c.log.Warn("cannot read a shard's slots", "err", err)
		}
		fn(slots)
	})
}

// WatchSlotMap is WatchSlots for callers that only need Slots.Map, and the shards that have fenced a move. It keeps
// each shard's claims instead of its state, which has an entry for every slot.
func (c *Cluster) WatchSlotMap(ctx context.Context, fn func(merged *slot.Map, fenced map[int]bool)) error {
	type summary struct {
		value  string
		claims []slot.Claim
		fenced map[int]bool
	}
	summarize := func(name, value string) *summary {
		slots, err := new(slotsParser).parse(map[string]string{name: value})
		if err != nil {
			c.log.Warn("cannot read a shard's slots", "err", err)
		}
		s := &summary{value: value, claims: slots.Map().Claims()}
		for shard, st := range slots {
			if st.Has(migration.Fenced) {
				s.fenced = map[int]bool{shard: true}
			}
		}
		return s
	}
	var known map[string]*summary
	return c.watchMergedFolder(ctx, c.slotsFolder(), func(values map[string]string) {
		merged, fenced, current := &slot.Map{}, map[int]bool{}, make(map[string]*summary, len(values))
		for name, value := range values {
			s := known[name]
			if s == nil || s.value != value {
				s = summarize(name, value)
			}
			current[name] = s
			maps.Copy(fenced, s.fenced)
			for _, claim := range s.claims {
				merged.Learn(claim)
			}
		}
		known = current
		fn(merged, fenced)
	})
}

// slotsParser parses only the values that have changed since its last call.
type slotsParser struct{ known map[string]*migration.State }

func (p *slotsParser) parse(values map[string]string) (Slots, error) {
	slots, known := Slots{}, map[string]*migration.State{}
	var errs []error
	for name, value := range values {
		shard, err := strconv.Atoi(name)
		st := p.known[value]
		if err == nil && st == nil {
			st, err = migration.Parse([]byte(value))
		}
		if err == nil && st.Shard() != shard {
			err = fmt.Errorf("it describes shard %d", st.Shard())
		}
		if err != nil {
			errs = append(errs, fmt.Errorf("%w: etcd key slots/%s: %w", wal.ErrCorrupt, name, err))
			continue
		}
		slots[shard], known[value] = st, st
	}
	p.known = known
	return slots, errors.Join(errs...)
}

// SlotsPublisher publishes a shard's ownership during one term. It is for one goroutine.
type SlotsPublisher struct {
	t   *Term
	rev int64 // of the key, as last seen
}

// SlotsPublisher returns the term's publisher.
func (t *Term) SlotsPublisher() *SlotsPublisher { return &SlotsPublisher{t: t} }

// Publish stores a committed state, trying until ctx or the term ends. A request that arrives late
// replaces no later state. Error: wal.ErrFenced.
func (p *SlotsPublisher) Publish(ctx context.Context, st *migration.State) error {
	t, s := p.t, p.t.s
	ctx, release := t.bind(ctx)
	defer release()
	key, value := s.slotsKey(s.id), string(st.Encode())
	var b backoff.Backoff
	for {
		resp, err := s.do(ctx, "put", t.attemptTimeout(), clientv3.OpTxn(
			[]clientv3.Cmp{t.isLeader(), clientv3.Compare(clientv3.ModRevision(key), "=", p.rev)},
			[]clientv3.Op{clientv3.OpPut(key, value)},
			[]clientv3.Op{clientv3.OpGet(s.k.leader), clientv3.OpGet(key)}))
		switch {
		case err != nil && permanent(err):
			return fmt.Errorf("publish slots: %w", err)
		case err != nil:
			if cause := backoff.Sleep(ctx, b.Next()); cause != nil {
				return t.ended(cause, fmt.Sprintf("publish slots: %v", err))
			}
			continue
		case resp.Succeeded:
			p.rev = resp.Header.Revision
			return nil
		case !t.leads(kvOf(resp, 0)):
			return t.fenced("slots not published, leader key changed")
		}
		p.rev = 0
		if kv := kvOf(resp, 1); kv != nil {
			if p.rev = kv.ModRevision; string(kv.Value) == value {
				return nil
			}
		}
	}
}
