package movedriver

import (
	"context"
	"math"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/datatype"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/internal/slot/migration"
	"github.com/redoubtdb/redoubt/node/engine/moves"
	"github.com/redoubtdb/redoubt/wal"
)

// copier logs the keys of a loaded keyspace at the target, in batches.
type copier struct {
	*job
	ctx  context.Context
	from *keyspace.Keyspace
	in   moves.Incoming
	keys int64 // that are complete with this batch
	err  error // of the first batch that has failed

	writer datatype.Writer
	mirror *command.Replayer // also gets the effects, unless it is nil

	text  []byte   // of the batch's arguments, which must outlive the values that they come from
	words [][]byte // its arguments
}

// copy copies the move's slots as of one source position, which it returns.
func (j *job) copy(ctx context.Context, source Source) (migration.Position, error) {
	j.progressed(func(p *etcdfence.MoveProgress) { *p = etcdfence.MoveProgress{Waiting: p.Waiting} })
	ks, loaded, err := source.load(ctx, j.move.Slots)
	if err != nil {
		return migration.Position{}, err
	}
	defer ks.Close()
	var total etcdfence.MoveProgress
	for n := range j.move.Slots.Slots() {
		total.TotalBytes += ks.SlotMemory(n)
		for db := range ks.NumDBs() {
			total.TotalKeys += int64(ks.DB(db).SlotLen(n))
		}
	}
	j.progressed(func(p *etcdfence.MoveProgress) { *p = total })
	if err := j.send(ctx, &moves.Incoming{Memory: total.TotalBytes}); err != nil { // refuse before anything is copied
		return migration.Position{}, err
	}
	j.shared = keepShared(ks, loaded.Seq)
	if err := j.share(ctx, migration.Copying); err != nil {
		return migration.Position{}, err
	}
	c := &copier{job: j, ctx: ctx, from: ks, writer: newWriter(j.batchSize)}
	for _, slots := range j.move.Slots.Ranges() {
		for db := range ks.NumDBs() {
			c.copySlots(ks.DB(db), slots)
		}
	}
	at := migration.Position(loaded)
	c.in.Then = func(st *migration.State, _ migration.Keys) *migration.State { return st.Copied(j.move, at) }
	if c.flush(); c.err == nil {
		j.progressed(func(p *etcdfence.MoveProgress) { p.Keys, p.Bytes = p.TotalKeys, p.TotalBytes })
	}
	return at, c.err
}

// copySlots copies the keys of a range of slots. It deletes each key that it has copied, which frees its
// memory and keeps the scan from returning it again.
func (c *copier) copySlots(db *keyspace.DB, slots slot.Range) {
	const page = 256
	var refs []keyspace.Ref
	for cursor := uint64(0); c.err == nil; {
		refs = refs[:0]
		cursor = db.ScanSlots(slots, cursor, page, func(_ []byte, ref keyspace.Ref) { refs = append(refs, ref) })
		for _, ref := range refs {
			c.copyKey(db, ref)
			db.Delete(ref.Key())
		}
		if len(refs) > 0 {
			c.from.Reclaim()
			c.from.Surplus(math.MaxInt64).Release()
		}
		if cursor == 0 {
			return
		}
	}
}

// keep returns a copy of an argument that is valid until the batch is sent.
func (c *copier) keep(word []byte) []byte {
	c.text = append(c.text, word...)
	return c.text[len(c.text)-len(word) : len(c.text) : len(c.text)]
}

// add adds an effect to the batch. It copies the arguments, except for large ones, which never change.
func (c *copier) add(db int, args ...[]byte) {
	first := len(c.words)
	for _, a := range args {
		if c.in.Size += int64(len(a)) + 2; len(a) < datatype.StableBytes {
			a = c.keep(a)
		}
		c.words = append(c.words, a)
	}
	c.in.Effects = append(c.in.Effects, wal.Effect{DB: db, Args: c.words[first:len(c.words):len(c.words)]})
	if c.mirror != nil && c.err == nil {
		c.err = c.mirror.Apply(c.in.Effects[len(c.in.Effects)-1:])
	}
}

// batchEffects bounds the effects of a batch, since each costs time under the lock however small it is.
const batchEffects = 1024

// full reports whether the batch is due to be sent.
func (c *copier) full() bool { return c.in.Size >= c.batchSize || len(c.in.Effects) >= batchEffects }

// flush sends the batch.
func (c *copier) flush() {
	bytes := max(c.in.Memory, c.in.Size)
	if c.in.Memory = bytes; c.err == nil {
		c.err = c.throttle(c.ctx, bytes)
	}
	if c.err == nil {
		c.err = c.yieldHead(c.ctx)
	}
	if c.err == nil {
		c.err = c.send(c.ctx, &c.in)
	}
	if c.err == nil {
		c.progressed(func(p *etcdfence.MoveProgress) { p.Keys, p.Bytes = p.Keys+c.keys, min(p.Bytes+bytes, p.TotalBytes) })
	}
	c.in = moves.Incoming{Effects: c.in.Effects[:0], Check: c.in.Check[:0]}
	c.text, c.words, c.keys = c.text[:0], c.words[:0], 0
}
