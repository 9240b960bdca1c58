package snapshot

import (
	"context"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/wal"
)

// TallyOptions say what Reader.Tally rebuilds.
type TallyOptions struct {
	UpTo   uint64 // the last entry
	Limits keyspace.Config
	// Begin returns an empty Tally. It is called again if a snapshot turns out to be damaged.
	Begin func() keyspace.Tally
	// Progress is called a few times a second, and may sleep to slow the work down. In PhaseCheck, Entries counts keys.
	Progress func(Progress)
}

// Tally rebuilds the shard's data after an entry, and adds it to a keyspace.Tally. It returns the data's position, and
// the name of the snapshot that it started from, if any. It needs temporary disk space, and never loads the whole shard.
func (r Reader) Tally(ctx context.Context, o TallyOptions) (at wal.Position, from string, err error) {
	dir, done, err := tempDir("")
	if err != nil {
		return at, "", err
	}
	defer func() { _ = done() }() // the next tempDir removes what is left
	b := builder{repo: withLimits(r.Repo, o.Limits), dir: dir, meter: newMeter(o.Progress)}
	tally := func(st *replay) error {
		const keysPerReport = 64
		tallier, keys, total := keyspace.NewTallier(st.ks, o.Begin()), 0, st.keys.Total().Keys
		b.meter.phase(Progress{Phase: PhaseCheck, Shard: r.Source.Shard})
		return st.keys.ConsumePieces(func(db int, p keyspace.Piece) error {
			if tallier.AddPiece(db, p); !p.Last() {
				return ctx.Err()
			}
			if keys++; keys%keysPerReport == 0 {
				b.meter.steps(keys, total)
			}
			return ctx.Err()
		})
	}
	err = r.FromBase(ctx, o.UpTo, func(base *Base) error {
		var c *candidate
		if from = ""; base != nil {
			c, from = &base.candidate, base.manifest.Name
		}
		work := b.repo.workload(ctx, r.Source.Shard, c, o.UpTo)
		b.meter.expect(append(work.buildSteps(), work.checkStep()))
		st, err := b.buildFrom(ctx, c, order{Source: r.Source, target: target{upTo: o.UpTo}}, tally)
		if err == nil {
			at = st.pos
			st.close()
		}
		return err
	})
	return at, from, err
}
