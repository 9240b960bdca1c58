package recovery

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/internal/text/moment"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot"
)

// byImport names an import in the owner records that it writes.
const byImport = "redoubt snapshot import"

// Import creates a cluster with the data of o: a sharded one if o.Shards is above 1, and otherwise the standalone
// shard o.Shard. It ignores o.Slots.
//
// It publishes one snapshot of all shards, then creates any topology, and then initializes each shard. Until the
// snapshot is published, the cluster is still new. From then on no node begins an empty shard, because object
// storage has data of it. If an earlier call was interrupted after that point, Import finishes it instead.
//
// Errors: ErrKnown, etcdfence.ErrSharded, s3segments.ErrNotOwner, and those of snapshot.Repo.Import.
func (c Cluster) Import(ctx context.Context, o snapshot.ImportOptions) (*snapshot.Imported, error) {
	if err := c.CheckRegion(ctx); err != nil {
		return nil, err
	}
	shards := importTargets(o)
	found, err := c.inspect(ctx, shards)
	if err != nil {
		return nil, err
	}
	switch in, err := c.interruptedImport(ctx, found); {
	case err != nil:
		return nil, err
	case in != nil && len(in.Manifest.Shards) != len(shards):
		return nil, fmt.Errorf("an earlier import was interrupted: finish it with --shards %d, or name a new cluster", len(in.Manifest.Shards))
	case in != nil:
		return in, c.create(ctx, in, true)
	}
	if err := found.checkNew(shards); err != nil {
		return nil, err
	}
	for _, n := range shards {
		if err := c.claim(ctx, n, o); err != nil {
			return nil, fmt.Errorf("import into shard %d: %w", n, err)
		}
	}
	o.Slots = slot.All().String()
	in, err := c.Repo.Import(ctx, o)
	if err != nil {
		return nil, err
	}
	return in, c.create(ctx, in, false)
}

// FinishImport finishes an interrupted Import into several shards, which cannot start over because some of them
// may be serving. It returns nil if there is none.
func (c Cluster) FinishImport(ctx context.Context) (*snapshot.Imported, error) {
	found, err := c.inspect(ctx, []int{0})
	if err != nil {
		return nil, err
	}
	in, err := c.interruptedImport(ctx, found)
	if in == nil || len(in.Manifest.Shards) == 1 {
		return nil, err
	}
	return in, c.create(ctx, in, true)
}

// importTargets returns the shards that an import fills.
func importTargets(o snapshot.ImportOptions) (shards []int) {
	if o.Shards <= 1 {
		return []int{o.Shard}
	}
	for n := range o.Shards {
		shards = append(shards, n)
	}
	return shards
}

func shardsOf(m *snapshot.Manifest) []int {
	return importTargets(snapshot.ImportOptions{Shard: m.Shards[0].Shard, Shards: len(m.Shards)})
}

// existing is what etcd has of a cluster.
type existing struct {
	topology *etcdfence.Topology
	tails    map[int]uint64 // the last entry of each initialized shard
	missing  []int          // the other shards
}

// inspect reads the members of a sharded cluster, or else the given shards.
func (c Cluster) inspect(ctx context.Context, shards []int) (e existing, err error) {
	if e.topology, err = c.Fence.Topology(ctx); err != nil {
		return e, err
	}
	if e.topology != nil {
		shards = e.topology.Members()
	}
	e.tails = map[int]uint64{}
	for _, n := range shards {
		switch st, err := c.Shard(n).Fence.State(ctx); {
		case err != nil:
			return e, fmt.Errorf("read shard %d: %w", n, err)
		case st.Initialized:
			e.tails[n] = st.Tail
		default:
			e.missing = append(e.missing, n)
		}
	}
	return e, nil
}

// checkNew requires that etcd has nothing of the shards to fill. Errors: ErrKnown, etcdfence.ErrSharded.
func (e existing) checkNew(shards []int) error {
	switch one := len(shards) == 1; {
	case e.topology != nil && one:
		return fmt.Errorf("%w, and %s does not support sharded clusters", etcdfence.ErrSharded, byImport)
	case e.topology != nil:
		return fmt.Errorf("%w: the cluster exists, with the shards %v", ErrKnown, e.topology.Members())
	case len(e.tails) == 0:
		return nil
	case one:
		return fmt.Errorf("%w: the log of shard %d ends at entry %d", ErrKnown, shards[0], e.tails[shards[0]])
	}
	return fmt.Errorf("%w: the cluster has been used before", ErrKnown)
}

// claim makes a shard's prefix this etcd's before anything is stored there, because it may be another cluster's.
func (c Cluster) claim(ctx context.Context, shard int, o snapshot.ImportOptions) error {
	if o.Shards > 1 { // a standalone shard stays in the main etcd
		if _, err := c.Fence.PlaceShard(ctx, shard, ""); err != nil {
			return err
		}
	}
	_, err := owner(c.Repo, c.Shard(shard).Fence, shard, byImport).Begin(ctx, c.Repo, o.Alone)
	return err
}

// interruptedImport returns this etcd's import if some of its shards have nothing but that snapshot, or else nil.
func (c Cluster) interruptedImport(ctx context.Context, found existing) (*snapshot.Imported, error) {
	if len(found.missing) == 0 {
		return nil, nil
	}
	m, err := c.publishedImport(ctx, found.missing[0])
	if m == nil || found.topology != nil && len(m.Shards) == 1 {
		return nil, err
	}
	shards := shardsOf(m)
	if found, err = c.inspect(ctx, shards); err != nil {
		return nil, err
	}
	for _, n := range found.missing {
		if !slices.Contains(shards, n) {
			continue
		}
		// With no claim, or with later data, it is a cluster whose etcd was lost.
		fence := c.Shard(n).Fence
		if began, err := claimedForImport(ctx, fence); err != nil || !began {
			return nil, err
		}
		if left, err := c.Repo.DataLeft(ctx, n); err != nil || left != "snapshot "+m.Name {
			return nil, err
		}
		if err := owner(c.Repo, fence, n, "").Check(ctx); err != nil {
			return nil, err
		}
	}
	note := fmt.Sprintf("this finished the interrupted import of %s, whose data was stored already; no source was read now", moment.Format(m.CreatedAt))
	return &snapshot.Imported{Manifest: m, Notes: []string{note}}, nil
}

// publishedImport returns the snapshot that an import has made for a shard which this etcd has claimed, or nil.
func (c Cluster) publishedImport(ctx context.Context, shard int) (*snapshot.Manifest, error) {
	if began, err := claimedForImport(ctx, c.Shard(shard).Fence); err != nil || !began {
		return nil, err
	}
	all, err := snapshot.RequireReadable(c.Repo.List(ctx))
	for _, s := range all {
		if s.Err == nil && isImport(s.Manifest) && slices.Contains(shardsOf(s.Manifest), shard) {
			return s.Manifest, nil
		}
	}
	return nil, err
}

// isImport reports whether a snapshot is of a whole cluster, and has only the entry that stands for imported data.
func isImport(m *snapshot.Manifest) bool {
	return !m.Cut && m.RefusePartial() == nil && !slices.ContainsFunc(m.Shards, func(s snapshot.Shard) bool {
		return s.Position.Seq != 1 || s.Position.Epoch != snapshot.ImportEpoch || s.Sharded != (len(m.Shards) > 1)
	})
}

// create creates the topology and the shards for a published snapshot, and skips what exists. resumed means that an
// earlier run has published it.
func (c Cluster) create(ctx context.Context, in *snapshot.Imported, resumed bool) error {
	m := in.Manifest
	err := c.createTopology(ctx, m)
	foreign := errors.Is(err, ErrKnown) // the cluster has another history, and no shard depends on the snapshot
	for i := 0; i < len(m.Shards) && err == nil; i++ {
		err = c.createShard(ctx, in, i, resumed)
		foreign = errors.Is(err, ErrKnown) && i == 0 && !resumed
	}
	switch {
	case foreign:
		return errors.Join(err, c.Repo.Remove(ctx, m.Name))
	case err != nil && !errors.Is(err, ErrKnown):
		return fmt.Errorf("the data is stored as snapshot %s, but not all shards were created; run the import again to finish it: %w", m.Name, err)
	}
	return err
}

// createTopology creates the topology for a snapshot of several shards, unless another run has. Error: ErrKnown.
func (c Cluster) createTopology(ctx context.Context, m *snapshot.Manifest) error {
	if len(m.Shards) == 1 {
		return nil
	}
	found, err := c.inspect(ctx, shardsOf(m))
	if err != nil {
		return err
	}
	if found.checkNew(shardsOf(m)) == nil {
		if _, err := c.Shard(0).Fence.SeedTopology(ctx, len(m.Shards)); err != nil && !errors.Is(err, etcdfence.ErrHasData) {
			return err
		}
	}
	// Read it again: a topology that fits may be that of a second run, which needs the snapshot.
	if t, err := c.Fence.Topology(ctx); err != nil || startsWith(t, m) {
		return err
	}
	return fmt.Errorf("%w: the cluster was created during the import", ErrKnown)
}

// startsWith reports whether the topology's shards begin with the slots that they have in a snapshot.
func startsWith(t *etcdfence.Topology, m *snapshot.Manifest) bool {
	for i := range m.Shards {
		if entry := t.Shard(m.Shards[i].Shard); entry == nil || entry.Initial.String() != m.Shards[i].Slots {
			return false
		}
	}
	return true
}

// createShard initializes the i-th shard of a snapshot, unless another run has. Error: ErrKnown.
func (c Cluster) createShard(ctx context.Context, in *snapshot.Imported, i int, resumed bool) error {
	shard, first := c.Shard(in.Manifest.Shards[i].Shard), in.SealedOf(i, time.Now())
	if err := shard.Fence.BeginLevel(ctx, in.Level()); err != nil {
		return err
	}
	if err := shard.Fence.Initialize(ctx, first); !errors.Is(err, etcdfence.ErrInitialized) {
		return err
	}
	st, err := shard.Fence.State(ctx)
	if err != nil {
		return err
	}
	start := st.Sealed.Position()
	if start.Seq > first.Seq {
		start, err = shard.StoredLog().Position(ctx, first.Seq)
	}
	switch {
	case err != nil && !errors.Is(err, s3segments.ErrMissing):
		return err
	case st.Sealed.EpochBase < first.EpochBase:
	case err == nil && start == first.Position():
		return nil
	case err != nil && resumed: // the shard has been serving since, and has cleaned up the start of its log
		return nil
	}
	return fmt.Errorf("%w: shard %d was created with other data during the import", ErrKnown, shard.Number)
}
