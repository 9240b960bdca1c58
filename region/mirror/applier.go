package mirror

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdkeys"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/s3segments/rolling"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
)

// Bounds of one transaction, below etcd's default limits.
const (
	maxOps   = 100
	maxBytes = 512 << 10
)

// Applier writes the catalog in a region's own bucket to its etcd. Each is used by one goroutine, and several may run.
type Applier struct {
	Local *clusterlog.Cluster
	// Create is called for each member that etcd lacks, before the topology lists it.
	Create func(ctx context.Context, shard int) error
	// Guards must hold in the main etcd for any change. Otherwise Apply fails with etcdfence.ErrGuard.
	Guards []clientv3.Cmp
	// Final also applies a closed catalog, and marks it as adopted so that it is never applied again.
	Final bool

	journal *journal
	applied uint64 // number of the last catalog that was applied completely
	heard   time.Time
	beats   rolling.Poller
}

// Apply applies the newest catalog if it is Filled, and returns it in any case. The result is nil if there is none.
func (a *Applier) Apply(ctx context.Context) (*Catalog, error) {
	if a.journal == nil {
		a.journal = openJournal(a.Local.Store)
	}
	for {
		if c, err := a.try(ctx); !errors.Is(err, errOvertaken) {
			return c, err
		}
	}
}

func (a *Applier) try(ctx context.Context) (*Catalog, error) {
	w, err := newWriter(ctx, a.Local, a.Guards)
	if err != nil {
		return nil, err
	}
	stored, err := a.journal.read(ctx, 0)
	if err != nil || stored.Number == 0 {
		return nil, err
	}
	if err := a.journal.unstage(ctx, stored); err != nil { // the copier may be gone
		return nil, err
	}
	c, err := stored.decrypted(ctx, a.Local.Keys)
	if err != nil || c.Adopted || c.Closed && !a.Final {
		return c, err
	}
	if w.number = c.Number; c.Filled && a.applied != c.Number {
		if err := a.apply(ctx, w, c); err != nil {
			return nil, err
		}
	}
	if !c.Closed {
		return c, a.relayHeartbeat(ctx, w, c.Term)
	}
	if err := w.commit(ctx, clientv3.OpDelete(statusKey(a.Local.Name, pairID))); err != nil {
		return nil, err
	}
	return c, adopt(ctx, a.journal, c.Term)
}

func adopt(ctx context.Context, j *journal, term uint64) error {
	return j.update(ctx, catalogAge, func(c *Catalog) error {
		c.Adopted = c.Adopted || c.Term == term
		return nil
	})
}

func (a *Applier) apply(ctx context.Context, w *writer, c *Catalog) error {
	if err := w.applySettings(ctx, c); err != nil {
		return err
	}
	for _, n := range c.Topology.Members() {
		if err := a.prepareShard(ctx, n); err != nil {
			return fmt.Errorf("shard %d: %w", n, err)
		}
	}
	have, err := a.Local.Fence.Topology(ctx)
	if err != nil {
		return err
	}
	busy, err := a.stillNeeded(ctx, have, c.Topology)
	if err != nil {
		return err
	}
	key, want := etcdkeys.Cluster(a.Local.Name)+etcdkeys.Topology, delayRemovals(c.Topology, func(n int) bool { return busy[n] })
	switch {
	case bytes.Equal(encode(have), encode(want)):
	case want == nil:
		err = w.commit(ctx, clientv3.OpDelete(key))
	default:
		err = w.commit(ctx, clientv3.OpPut(key, string(encode(want))))
	}
	if err == nil && len(busy) == 0 {
		a.applied = c.Number
	}
	return err
}

// prepareShard creates a shard if necessary, and tells its nodes of the newest data key.
func (a *Applier) prepareShard(ctx context.Context, n int) error {
	st, err := a.Local.Shard(n).Fence.State(ctx)
	if err == nil && !st.Initialized && a.Create != nil {
		err = a.Create(ctx, n)
	}
	if err != nil {
		return err
	}
	key, err := newestKey(ctx, a.Local.Store, n)
	if err != nil || key.Generation == 0 {
		return err
	}
	return a.Local.Shard(n).Fence.PublishDataKey(ctx, key.Generation, key.Encode())
}

// stillNeeded returns the shards that the source has removed, and whose leader here has yet to apply the end of the log.
func (a *Applier) stillNeeded(ctx context.Context, have, want *etcdfence.Topology) (map[int]bool, error) {
	busy := map[int]bool{}
	for _, n := range have.Members() {
		if want.Shard(n) == nil || want.Has(n) {
			continue
		}
		fence := a.Local.Shard(n).Fence
		st, err := fence.State(ctx)
		if err != nil {
			return nil, err
		}
		if st.Leader == nil {
			continue
		}
		end, err := extend(ctx, s3segments.NewShard(a.Local.Store, n), st.Sealed)
		if err != nil {
			return nil, err
		}
		slots, err := a.Local.Fence.Slots(ctx)
		if err != nil {
			return nil, err
		}
		if end.Seq > st.Sealed.Seq || slices.ContainsFunc(slots.Map().Claims(), func(c slot.Claim) bool { return c.Shard == n }) {
			busy[n] = true
		}
	}
	return busy, nil
}

// relayHeartbeat makes the copier's Status readable in this region's etcd.
func (a *Applier) relayHeartbeat(ctx context.Context, w *writer, term uint64) error {
	if time.Since(a.heard) < heartbeatEvery/2 {
		return nil
	}
	s, err := pollHeartbeat(ctx, a.Local.Store, &a.beats)
	if a.heard = time.Now(); s == nil || s.Term != term || term == 0 {
		return err
	}
	return w.commit(ctx, clientv3.OpPut(s.key(a.Local.Name), string(encode(s.Status))))
}
