package snapshot

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/redoubtdb/redoubt/data/aof"
	"github.com/redoubtdb/redoubt/internal/text/moment"
)

// Origin is another cluster, whose shard a new one of the same number begins with. It is only read.
type Origin struct {
	Repo *Repo
	// Snapshot names one of its snapshots. Without, the data is built as by Create, of the log that
	// ends in Head, with At and UpTo as in CreateOptions.
	Snapshot string
	Head     Head
	At       time.Time
	UpTo     uint64
}

// snapshotInput is one shard's file in a snapshot.
func (o *Origin) snapshotInput(ctx context.Context, m *Manifest, shard int, b builder, in *Imported) ([]input, error) {
	if err := m.RefusePartial(); err != nil {
		return nil, err
	}
	part, err := m.Find(shard)
	if err != nil {
		return nil, err
	}
	return o.inputOf(effortOfSnapshot(part), in, func() (*replay, error) { return b.loadSnapshot(ctx, candidate{m, part}) }), nil
}

// logInput is one shard's data at the origin's point in its log.
func (o *Origin) logInput(ctx context.Context, shard int, b builder, in *Imported) ([]input, error) {
	if o.Head == nil {
		return nil, errors.New("neither a snapshot nor a log was specified")
	}
	src := Source{Shard: shard, Head: o.Head}
	t, err := b.repo.locate(ctx, src, point{o.UpTo, o.At}, b.meter)
	if err != nil {
		return nil, err
	}
	if t.note != "" {
		in.Notes = append(in.Notes, t.note)
	}
	wanted := order{Source: src, target: t}
	work := b.repo.workloads(ctx, b.meter, wanted)[0]
	return o.inputOf(work.ofOrigin(), in, func() (*replay, error) { return b.loadSeed(ctx, wanted) }), nil
}

// loadSeed is load of the data that a new cluster begins with. Errors: those of load, and ErrSuperseded.
func (b builder) loadSeed(ctx context.Context, o order) (*replay, error) {
	o.onDisk = true // the keys go to disk next, so loading them into memory would not get around a full one
	st, err := b.load(ctx, o)
	if err != nil {
		return nil, err
	}
	if err := b.repo.checkNotSuperseded(ctx, o.Shard, st.base, o.target.upTo); err != nil {
		st.close()
		return nil, err
	}
	return st, nil
}

// inputOf makes the only input of a shard that has all slots, and notes in in what its data is.
func (o *Origin) inputOf(e effort, in *Imported, build func() (*replay, error)) []input {
	load := func(aof.Sink) (*replay, error) {
		st, err := build()
		if err == nil {
			err = dropOwnership(st.ks)
		}
		if err == nil && st.pos.Seq > 0 {
			in.Notes = append(in.Notes, fmt.Sprintf("this is the data after entry %d, with timestamp %s", st.pos.Seq, moment.Format(entryTime(st.entryTime))))
		}
		return st, err
	}
	return []input{{name: "cluster " + o.Repo.cluster, effort: e, load: load}}
}
