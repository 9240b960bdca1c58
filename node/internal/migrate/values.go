package migrate

import (
	"bytes"
	"fmt"
	"strconv"

	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/internal/slot/migration"
	"github.com/redoubtdb/redoubt/node/command"
	"github.com/redoubtdb/redoubt/node/internal/engine"
	"github.com/redoubtdb/redoubt/node/internal/moves"
	"github.com/redoubtdb/redoubt/node/keyspace"
	"github.com/redoubtdb/redoubt/node/resp"
	"github.com/redoubtdb/redoubt/snapshot/rdb"
)

// A value that fits a batch goes as one SET or RESTORE, and the engine compares its digest. A larger one goes in
// pieces, each in a unit of its own. Its digest would hold the engine's lock for too long, so it is compared with that of
// a second copy, which the same effects build outside the lock. A large value of a type without pieces goes as one
// RESTORE, which primary and replicas decode before they take the lock.

func number(n int64) []byte { return strconv.AppendInt(nil, n, 10) }

// copyKey adds a key to the batch, and sends what is full.
func (c *copier) copyKey(db *keyspace.DB, ref keyspace.Ref) {
	if c.err != nil {
		return
	}
	check := moves.KeyCheck{DB: db.Index()}
	check.Digest, _ = db.KeyDigest(ref.Key())
	if memory := ref.MemoryUsed(); memory <= c.batchSize {
		c.in.Memory += memory
		c.copyWhole(db.Index(), ref)
	} else {
		check.Length = moves.ValueLength(ref)
		c.copyAndCompare(db.Index(), ref, check.Digest)
	}
	check.Key = c.keep(ref.Key())
	c.in.Check = append(c.in.Check, check)
	c.keys++
	c.flushIfFull()
}

func (c *copier) copyWhole(db int, ref keyspace.Ref) {
	at := ref.ExpireAt()
	switch {
	case ref.Type() != keyspace.TypeString:
		dump, err := rdb.AppendDump(nil, ref, engine.MaxCommandSize)
		if err != nil {
			c.err = refusal{Reason: fmt.Sprintf("a %v of %d bytes cannot be copied: %v", ref.Type(), ref.MemoryUsed(), err)}
			return
		}
		c.add(db, []byte("RESTORE"), ref.Key(), number(max(at, 0)), dump, []byte("ABSTTL"), []byte("REPLACE"))
	case at == keyspace.NoExpire:
		c.add(db, []byte("SET"), ref.Key(), ref.Str())
	default:
		c.add(db, []byte("SET"), ref.Key(), ref.Str(), []byte("PXAT"), number(at))
	}
}

// copyAndCompare copies a large value, and fails unless its effects give a value with a digest.
func (c *copier) copyAndCompare(db int, ref keyspace.Ref, want keyspace.Digest) {
	second := keyspace.New(*c.from.Config())
	defer second.Close()
	c.mirror = command.NewReplayer(table(), second, nil)
	c.copyLarge(db, ref)
	if c.mirror = nil; c.err != nil {
		return
	}
	if got, _ := second.DB(db).KeyDigest(ref.Key()); got != want {
		c.err = refusal(migration.Mismatch(c.move, fmt.Sprintf("a large %v in slot %d of database %d", ref.Type(), slot.Of(ref.Key()), db)))
	}
}

func (c *copier) copyLarge(db int, ref keyspace.Ref) {
	p := &pieces{c: c, db: db, key: ref.Key()}
	c.add(db, []byte("DEL"), p.key)
	switch ref.Type() {
	case keyspace.TypeString:
		p.string(ref.Str())
	case keyspace.TypeList:
		it := ref.List().Iterate(true)
		for element, ok := it.Next(); ok && p.add("RPUSH", element); {
			element, ok = it.Next()
		}
	case keyspace.TypeSet:
		ref.Set().Each(func(member []byte) bool { return p.add("SADD", member) })
	case keyspace.TypeZSet:
		ref.ZSet().Each(func(member []byte, score float64) bool { return p.add("ZADD", resp.AppendDouble(nil, score), member) })
	case keyspace.TypeHash:
		p.hash(ref.Hash())
	case keyspace.TypeStream:
		p.stream(ref.Stream())
	default:
		c.in.Memory += ref.MemoryUsed()
		c.copyWhole(db, ref)
		return
	}
	p.end()
	if at := ref.ExpireAt(); at != keyspace.NoExpire {
		c.add(db, []byte("PEXPIREAT"), p.key, number(at))
	}
}

// pieces builds a large value by commands that each add a part of it.
type pieces struct {
	c    *copier
	db   int
	key  []byte
	args [][]byte // of the command being built
	size int64
}

// pieceElements bounds the arguments of a piece, since each costs time under the lock.
const pieceElements = 4096

// add adds an element to the command being built, and reports whether the copy goes on.
func (p *pieces) add(name string, words ...[]byte) bool {
	if len(p.args) == 0 {
		p.args = append(p.args, []byte(name), p.key)
	}
	for _, w := range words {
		p.args, p.size = append(p.args, own(w)), p.size+int64(len(w))
	}
	if p.size >= p.c.batchSize || len(p.args) >= pieceElements {
		p.end()
		p.c.flush()
	}
	return p.c.err == nil
}

// end adds the command being built to the batch.
func (p *pieces) end() {
	if len(p.args) > 0 {
		p.c.add(p.db, p.args...)
	}
	p.args, p.size = p.args[:0], 0
}

// string writes the last piece first, so that the string is allocated once.
func (p *pieces) string(s []byte) {
	if len(s) == 0 { // it is the key that is large
		p.c.add(p.db, []byte("SET"), p.key, s)
	}
	for end := len(s); end > 0 && p.c.err == nil; {
		start := max(0, end-int(p.c.batchSize))
		p.c.add(p.db, []byte("SETRANGE"), p.key, number(int64(start)), s[start:end])
		p.c.flush()
		end = start
	}
}

func (p *pieces) hash(h *keyspace.Hash) {
	h.Each(func(field, value []byte) bool { return p.add("HSET", field, value) })
	if p.end(); h.Expiring() == 0 {
		return
	}
	h.EachWithExpiry(func(field, _ []byte, at int64) bool {
		if at != keyspace.NoExpire {
			p.c.add(p.db, []byte("HPEXPIREAT"), p.key, number(at), []byte("FIELDS"), []byte("1"), field)
		}
		return p.c.flushIfFull()
	})
}

// stream restores the groups and producers first, as a stream without entries.
func (p *pieces) stream(s *keyspace.Stream) {
	c := p.c
	aside, bare := c.from.NewDB(), c.from.NewStream()
	s.CopyGroupsAndProducers(bare)
	aside.SetObject(p.key, bare)
	ref, _ := aside.Lookup(p.key)
	c.copyWhole(p.db, ref)
	var id []byte
	s.Range(keyspace.StreamID{}, keyspace.MaxStreamID, func(e *keyspace.StreamEntry) bool {
		id = e.ID.Append(id[:0])
		p.args = append(p.args, []byte("XADD"), p.key, id)
		e.Each(func(field, value []byte) { p.args = append(p.args, own(field), own(value)) })
		p.end()
		return c.flushIfFull()
	})
	c.add(p.db, []byte("XSETID"), p.key, s.LastID().Append(nil),
		[]byte("ENTRIESADDED"), strconv.AppendUint(nil, s.EntriesAdded(), 10), []byte("MAXDELETEDID"), s.MaxDeletedID().Append(nil))
}

// own returns a word that stays valid while an iterator goes on, which may use its memory again for a short one.
func own(word []byte) []byte {
	if len(word) < maxBatch {
		return bytes.Clone(word)
	}
	return word
}
