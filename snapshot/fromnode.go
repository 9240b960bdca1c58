package snapshot

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/wal"
	"github.com/redoubtdb/redoubt/wal/level"
)

// ErrEtcdLacks: the snapshot was made, and etcd does not have what it holds, because it was
// lost or put back to an earlier state. The shard is to be recovered from it.
var ErrEtcdLacks = errors.New("snapshot: etcd lacks entries that were saved from memory")

// NodeOptions say what snapshot to make of a node's memory.
type NodeOptions struct {
	Name   string // see CheckName; "" is DefaultName
	Source string // see Manifest
	Shard  Source
	// TempDir is where the file is written before it is uploaded; "" is the system's.
	TempDir string
	// Progress is told how far it has come, a few times a second. May be nil.
	Progress func(Progress)
	// Read gets the node's data: what WriteMemory writes goes to w, what it returns is
	// returned.
	Read func(ctx context.Context, w io.Writer) (Shard, error)
}

// CreateFromNode makes a snapshot of what a node has in memory. It is for when the log
// or the snapshots in object storage are lost or damaged, so that Create cannot build the
// data, and for when etcd is: all that a node applies was committed. The file is loaded back and compared with what the node says of its data,
// uploaded, read back, and the manifest is published last, as by Create.
//
// A node that starts begins with it, and goes on with the log behind it. When that is not
// whole either CreateFromNode publishes the snapshot all the same, and returns it with a
// *s3segments.MissingError; or with ErrEtcdLacks.
//
// Errors: ErrBadName, ErrNameTaken, ErrNotRestorable, ErrOtherHistory, those of Read.
func (r *Repo) CreateFromNode(ctx context.Context, o NodeOptions) (*Manifest, error) {
	created := r.now().UTC()
	if o.Name == "" {
		o.Name = DefaultName(created)
	}
	m := &Manifest{
		Format: ManifestFormat, Name: o.Name, Cluster: r.cluster, Engine: level.Engine(level.First),
		WrittenBy: "redoubt " + r.o.Version, CreatedAt: created, Source: o.Source, FromNode: true,
	}
	state, err := r.createFromNode(ctx, o, m)
	switch {
	case err != nil:
		return nil, fmt.Errorf("create snapshot %s: %w", o.Name, err)
	case !state.Initialized:
		return m, fmt.Errorf("%w: the shard does not exist in etcd", ErrEtcdLacks)
	case m.Shards[0].Position.Seq > state.Tail:
		return m, fmt.Errorf("%w: the log in etcd ends with entry %d", ErrEtcdLacks, state.Tail)
	}
	if err := r.goesOn(ctx, o.Shard, m.Shards[0].Position.Seq); err != nil {
		return m, fmt.Errorf("snapshot %s is published, but the log after it is incomplete: %w", o.Name, err)
	}
	return m, nil
}

// createFromNode makes and publishes the snapshot, and returns what etcd knows of the shard.
func (r *Repo) createFromNode(ctx context.Context, o NodeOptions, m *Manifest) (state etcdfence.State, err error) {
	if err := r.checkCreate(ctx, CreateOptions{Name: o.Name, Shards: []Source{o.Shard}}); err != nil {
		return state, err
	}
	dir, done, err := tempDir(o.TempDir)
	if err != nil {
		return state, err
	}
	defer func() { err = errors.Join(err, done()) }()
	p := newMeter(o.Progress)
	p.phase(Progress{Phase: PhaseFetch, Shard: o.Shard.Shard})
	file, err := r.newScratch(ctx, dir, o.Shard.Shard)
	if err != nil {
		return state, err
	}
	s, err := readMemory(ctx, o, file, p)
	if err != nil {
		return state, err
	}
	// Asked after: the node may have applied what was committed meanwhile.
	if state, err = o.Shard.Head.State(ctx); err != nil {
		return state, err
	}
	if state.Initialized && s.Position.Seq <= state.Tail {
		if err := r.shardLog(o.Shard.Shard, nil).onLog(wal.Position(s.Position), state); err != nil {
			return state, err
		}
		// A node's memory is saved whatever else is wrong; starts then compare all segments.
		if c, err := r.compareHistory(ctx, o.Shard.Shard, o.Shard.Head); err == nil {
			s.LogFrom = c.logFrom(s.Position.Seq)
		}
	}
	p.expect(storeSteps(s.Shard, s.RDB.Size)[1:]) // the size was not known until the node had sent its data
	if err := r.checkFile(ctx, file, &s, p); err != nil {
		return state, err
	}
	if err := r.storeFile(ctx, s, file, m, p); err != nil {
		return state, errors.Join(err, r.takeBack(ctx, m))
	}
	p.end()
	m.VerifiedAt = r.now().UTC()
	return state, r.publish(ctx, m)
}

// readMemory writes a node's data to a file and describes that.
func readMemory(ctx context.Context, o NodeOptions, file *scratch, p *meter) (Shard, error) {
	var s Shard
	content, err := file.write(func(w io.Writer) (err error) {
		s, err = o.Read(ctx, watched{ctx: ctx, w: w, p: p})
		return err
	})
	if s.RDB, s.Shard = content, o.Shard.Shard; !s.Sharded {
		s.Slots = o.Shard.Slots
	}
	return s, err
}

// goesOn checks that all that was sealed behind an entry is there. Error:
// *s3segments.MissingError.
func (r *Repo) goesOn(ctx context.Context, src Source, after uint64) error {
	state, err := src.Head.State(ctx)
	if err != nil {
		return err
	}
	infos, err := r.shardLog(src.Shard, src.Head).segments.ListRange(ctx, after+1, state.Sealed.Seq)
	if err != nil {
		return err
	}
	_, err = s3segments.Chain(infos, after+1, state.Sealed.Seq)
	return err
}
