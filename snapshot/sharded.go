package snapshot

import (
	"context"
	"fmt"
	"regexp"
	"strings"

	"github.com/redoubtdb/redoubt/data/aof"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/slot"
)

// describeSlots sets the slots that the data says it owns, or else those that the caller has named.
func (s *Shard) describeSlots(ks *keyspace.Keyspace, named string) {
	s.Slots = named
	if o := ks.Ownership(); o != nil {
		s.Slots, s.Sharded = o.Owned().String(), true
	}
}

// RefusePartial returns an error that wraps etcdfence.ErrSharded if the snapshot holds only some of
// its cluster's slots.
func (m *Manifest) RefusePartial() error {
	if m.hasAllShards() {
		return nil
	}
	for i := range m.Shards {
		if s := &m.Shards[i]; s.Sharded && s.Slots != slot.All().String() {
			return fmt.Errorf("snapshot %s: %w", m.Name, partial(s.Shard))
		}
	}
	return nil
}

// hasAllShards reports whether the snapshot is of a whole sharded cluster: a cut, or an import.
func (m *Manifest) hasAllShards() bool { return m.Cut || m.isShardedImport() }

// isShardedImport reports whether Import has made the snapshot with ImportOptions.Shards.
func (m *Manifest) isShardedImport() bool {
	if m.Cut || len(m.Shards) < 2 {
		return false
	}
	for n, slots := range slot.Split(len(m.Shards)) {
		s := &m.Shards[n]
		if s.Shard != n || !s.Sharded || s.Slots != slots.String() || s.Position.Seq != 1 || s.Position.Epoch != ImportEpoch {
			return false
		}
	}
	return true
}

func partial(shard int) error {
	return fmt.Errorf("%w, and this is only the data of shard %d: importing and restoring need a snapshot of all shards", etcdfence.ErrSharded, shard)
}

// inputs lists the origin's data: every file of a snapshot of all shards, or else the data of one shard.
func (o *Origin) inputs(ctx context.Context, shard int, b builder, in *Imported) ([]input, error) {
	// Plain snapshots of an encrypted log take no key, and the copy's log would be plain by an oversight.
	if err := o.Repo.CheckKeys(ctx, shard); err != nil {
		return nil, err
	}
	if o.Snapshot == "" {
		return o.logInput(ctx, shard, b, in)
	}
	m, err := o.Repo.Show(ctx, o.Snapshot)
	if err != nil {
		return nil, err
	}
	if !m.hasAllShards() {
		return o.snapshotInput(ctx, m, shard, b, in)
	}
	inputs := make([]input, len(m.Shards))
	for i := range m.Shards {
		part := &m.Shards[i]
		if err := o.Repo.CheckKeys(ctx, part.Shard); err != nil { // as above
			return nil, err
		}
		inputs[i] = input{name: fmt.Sprintf("shard %d", part.Shard), effort: effortOfSnapshot(part), load: func(aof.Sink) (*replay, error) {
			st, err := b.loadSnapshot(ctx, candidate{m, part})
			if err != nil {
				return nil, err
			}
			st.ks.SetOwnership(nil)
			dropIndexCopies(st, part.Slots) // earlier versions stored them
			return st, nil
		}}
	}
	return inputs, nil
}

// cutInputs lists the shards of a sharded origin at one moment, read from their logs.
func (o *Origin) cutInputs(ctx context.Context, c Cluster, b builder, in *Imported) ([]input, error) {
	if o.UpTo != 0 {
		return nil, fmt.Errorf("%w, and each shard numbers its own entries: use --at in place of --at-seq", etcdfence.ErrSharded)
	}
	parts, err := b.repo.planCut(ctx, c, o.At, b.meter)
	if err != nil {
		return nil, err
	}
	orders := make([]order, len(parts))
	for i, part := range parts {
		orders[i] = part.order(func(st *replay) { dropIndexCopies(st, part.Slots) })
	}
	loads := b.repo.workloads(ctx, b.meter, orders...)
	inputs := make([]input, len(parts))
	for i, part := range parts {
		if err := b.repo.CheckKeys(ctx, part.Shard); err != nil { // as in inputs
			return nil, err
		}
		if part.target.note != "" {
			in.note(fmt.Sprintf("the timestamps of shard %d go backwards across that time; its log was read up to entry %d so that no write is missing", part.Shard, part.target.upTo))
		}
		inputs[i] = input{name: fmt.Sprintf("shard %d", part.Shard), effort: loads[i].ofOrigin(), load: func(aof.Sink) (*replay, error) {
			st, err := b.loadSeed(ctx, orders[i])
			if err != nil {
				return nil, part.explain(err)
			}
			return st, nil
		}}
	}
	return inputs, nil
}

// ShardedImport returns the snapshot that Import has made with ImportOptions.Shards, or nil if there is none.
func (r *Repo) ShardedImport(ctx context.Context) (*Imported, error) {
	all, err := RequireReadable(r.List(ctx))
	for _, s := range all {
		if s.Err == nil && s.Manifest.isShardedImport() {
			return &Imported{Manifest: s.Manifest}, nil
		}
	}
	return nil, err
}

// dropOwnership turns imported data into that of a new cluster, which must have all slots. Error: etcdfence.ErrSharded.
func dropOwnership(ks *keyspace.Keyspace) error {
	if o := ks.Ownership(); o != nil && o.Owned() != slot.All() {
		return partial(o.Shard())
	}
	ks.SetOwnership(nil)
	return nil
}

var automaticForm = regexp.MustCompile(`^` + automaticPrefix + `\d{4}-\d{8}T\d{6}\.\d{3}Z$`)

// listFor is List without the automatic snapshots of other shards. They are most of a sharded cluster's,
// and one that is damaged or of a newer version is no concern of this shard.
func (r *Repo) listFor(ctx context.Context, shard int) ([]Summary, error) {
	return r.listIn(ctx, prefix, func(name string) bool {
		return strings.HasPrefix(name, automaticOf(shard)) || !automaticForm.MatchString(name)
	})
}

// slotsReader is a Head that also knows the shards' moves, as *etcdfence.Shard does.
type slotsReader interface {
	OwnSlots(context.Context) (etcdfence.Slots, error)
}

var _ slotsReader = (*etcdfence.Shard)(nil)

// pinned returns what the targets of a shard's moves may still read: the log after an entry, and the last
// of the good snapshots up to that entry. It is nil if there is no such move.
//
// It must be called after the snapshots were listed. A move that is published later starts to read
// after all of them.
func pinned(ctx context.Context, shard int, head Head, good []Summary) (*retained, error) {
	reader, ok := head.(slotsReader)
	if !ok {
		return nil, nil
	}
	slots, err := reader.OwnSlots(ctx)
	if err != nil || slots[shard] == nil {
		return nil, err
	}
	after, needed := slots[shard].LogNeeded()
	if !needed {
		return nil, nil
	}
	pin := &retained{}
	for _, c := range partsOf(good, shard) {
		if seq := c.shard.Position.Seq; seq <= after {
			*pin = retained{after: seq, snapshots: []candidate{c}}
		}
	}
	return pin, nil
}
