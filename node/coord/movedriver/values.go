package movedriver

import (
	"fmt"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/datatype"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/internal/slot/migration"
	"github.com/redoubtdb/redoubt/node/engine"
	"github.com/redoubtdb/redoubt/node/engine/moves"
)

// A value that fits a batch goes as one SET or RESTORE, and the engine compares its digest. A larger one goes in
// pieces, each in a unit of its own. Its digest would hold the engine's lock for too long, so it is compared with that of
// a second copy, which the same effects build outside the lock. A large JSON document goes as one
// RESTORE, which primary and replicas decode before they take the lock.

// pieceArgs bounds the arguments of a piece, since each costs time under the lock.
const pieceArgs = 4096

// copyKey adds a key to the batch, and sends what is full.
func (c *copier) copyKey(db *keyspace.DB, ref keyspace.Ref) {
	if c.err != nil {
		return
	}
	check := moves.KeyCheck{DB: db.Index()}
	check.Digest, _ = db.KeyDigest(ref.Key())
	if ref.MemoryUsed() <= c.batchSize {
		c.copyWhole(db.Index(), ref)
	} else {
		check.Length = moves.ValueLength(ref)
		c.copyAndCompare(db.Index(), ref, check.Digest)
	}
	check.Key = c.keep(ref.Key())
	c.in.Check = append(c.in.Check, check)
	c.keys++
	if c.full() {
		c.flush()
	}
}

// copyAndCompare copies a large value, and fails unless its effects give a value with a digest.
func (c *copier) copyAndCompare(db int, ref keyspace.Ref, want keyspace.Digest) {
	second := keyspace.New(*c.from.Config())
	defer second.Close()
	c.mirror = command.NewReplayer(table(), second, nil)
	if ref.Type() == keyspace.TypeJSON {
		c.copyWhole(db, ref)
	} else {
		c.copyPieces(db, ref)
	}
	if c.mirror = nil; c.err != nil {
		return
	}
	if got, _ := second.DB(db).KeyDigest(ref.Key()); got != want {
		c.err = refusal(migration.Mismatch(c.move, fmt.Sprintf("a large %v in slot %d of database %d", ref.Type(), slot.Of(ref.Key()), db)))
	}
}

// copyWhole adds a value to the batch as one effect.
func (c *copier) copyWhole(db int, ref keyspace.Ref) {
	c.in.Memory += ref.MemoryUsed()
	c.writer.Emit = func(args ...[]byte) error {
		c.add(db, args...)
		return c.err
	}
	c.refuseOnError(ref, c.writer.WriteWhole(ref.Key(), ref, ref.ExpireAt()))
}

// copyPieces adds a value piece by piece, and sends each batch that it fills.
func (c *copier) copyPieces(db int, ref keyspace.Ref) {
	c.writer.Emit = func(args ...[]byte) error {
		if c.add(db, args...); c.full() || len(args) >= pieceArgs {
			c.flush()
		}
		return c.err
	}
	c.refuseOnError(ref, c.writer.WritePieces(ref.Key(), ref, ref.ExpireAt()))
}

// refuseOnError ends the move if the writer could not encode a value. A batch's own error takes precedence.
func (c *copier) refuseOnError(ref keyspace.Ref, err error) {
	if err != nil && c.err == nil {
		c.err = refusal{Reason: fmt.Sprintf("a %v of %d bytes cannot be copied: %v", ref.Type(), ref.MemoryUsed(), err)}
	}
}

// newWriter returns a writer whose pieces each fill a batch.
func newWriter(batchSize int64) datatype.Writer {
	return datatype.Writer{
		Replace: true, Preallocate: true, MaxDump: engine.MaxCommandSize,
		Limit: datatype.PieceLimit{Bytes: int(batchSize), Args: pieceArgs},
	}
}
