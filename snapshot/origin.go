package snapshot

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/redoubtdb/redoubt/internal/base/moment"
	"github.com/redoubtdb/redoubt/node/keyspace"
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
func (o *Origin) load(ctx context.Context, shard int, limits keyspace.Config, in *Imported, p *meter) (st *replay, err error) {
	// Plain snapshots of an encrypted log take no key, and the copy's log would be plain by an oversight.
	if err := o.Repo.CheckKeys(ctx, shard); err != nil {
		return nil, err
	}
	if o.Snapshot != "" {
		st, err = o.loadSnapshot(ctx, shard, limits, p)
	} else {
		st, err = o.loadLog(ctx, shard, limits, in, p)
	}
	if err == nil {
		err = dropOwnership(st.ks)
	}
	if err == nil && st.pos.Seq > 0 {
		in.Notes = append(in.Notes, fmt.Sprintf("this is the data after entry %d, with timestamp %s", st.pos.Seq, moment.Format(entryTime(st.entryTime))))
	}
	return st, err
}

func (o *Origin) loadSnapshot(ctx context.Context, shard int, limits keyspace.Config, p *meter) (*replay, error) {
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
	return o.Repo.restore(ctx, candidate{m, part}, limits, p)
}

func (o *Origin) loadLog(ctx context.Context, shard int, limits keyspace.Config, in *Imported, p *meter) (*replay, error) {
	if o.Head == nil {
		return nil, errors.New("neither a snapshot nor a log was specified")
	}
	repo, src := *o.Repo, Source{Shard: shard, Head: o.Head}
	repo.o.Keyspace = limits
	t, err := repo.locate(ctx, src, point{o.UpTo, o.At}, p)
	if err != nil {
		return nil, err
	}
	if t.note != "" {
		in.Notes = append(in.Notes, t.note)
	}
	return repo.replayTarget(ctx, src, t, p)
}
