package snapshot

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/redoubtdb/redoubt/internal/base/moment"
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

// load builds the data, and notes in in what it is.
func (o *Origin) load(ctx context.Context, shard int, b builder, in *Imported) (st *replay, err error) {
	// Plain snapshots of an encrypted log take no key, and the copy's log would be plain by an oversight.
	if err := o.Repo.CheckKeys(ctx, shard); err != nil {
		return nil, err
	}
	if o.Snapshot != "" {
		st, err = o.loadSnapshot(ctx, shard, b)
	} else {
		st, err = o.loadLog(ctx, shard, b, in)
	}
	if err == nil {
		err = dropOwnership(st.ks)
	}
	if err == nil && st.pos.Seq > 0 {
		in.Notes = append(in.Notes, fmt.Sprintf("this is the data after entry %d, with timestamp %s", st.pos.Seq, moment.Format(entryTime(st.entryTime))))
	}
	return st, err
}

func (o *Origin) loadSnapshot(ctx context.Context, shard int, b builder) (*replay, error) {
	m, err := o.Repo.Show(ctx, o.Snapshot)
	if err != nil {
		return nil, err
	}
	if err := m.RefusePartial(); err != nil {
		return nil, err
	}
	part, err := m.Find(shard)
	if err != nil {
		return nil, err
	}
	return b.loadSnapshot(ctx, candidate{m, part})
}

func (o *Origin) loadLog(ctx context.Context, shard int, b builder, in *Imported) (*replay, error) {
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
	return b.load(ctx, order{Source: src, target: t})
}
