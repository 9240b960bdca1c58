package merge

import (
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/data/rdb"
	"github.com/redoubtdb/redoubt/snapshot/spool"
)

// Count is a number of keys, and of those among them that matter to a file's header or manifest.
type Count struct {
	Keys, Expires, ExpiringHashes, Documents, DeliveryStreams int
}

// Summary describes a set of keys. The zero value is that of none.
type Summary struct {
	Databases []Count // by number; the last one has keys

	decoded keyspace.Digester
	copied  keyspace.Digest // claimed for the keys that were only counted
}

// Digest is the keys' part of keyspace.Keyspace.Digest.
func (s *Summary) Digest() keyspace.Digest { return s.decoded.Digest().Plus(s.copied) }

// Total adds up all databases.
func (s *Summary) Total() (t Count) {
	for _, c := range s.Databases {
		t.Keys += c.Keys
		t.Expires += c.Expires
		t.ExpiringHashes += c.ExpiringHashes
		t.Documents += c.Documents
		t.DeliveryStreams += c.DeliveryStreams
	}
	return t
}

// read adds the keys of a Reader, and gives each to fn.
func (s *Summary) read(r *rdb.Reader, b *Bound, dir *spool.Dir, fn func(db int, p keyspace.Piece) error) (err error) {
	pages := b.newPages(dir)
	defer pages.end(&err)
	return pages.limit(r).WalkPieces(func(db int, p keyspace.Piece) error {
		defer pages.clear()
		if s.add(db, p); p.Total > 0 {
			b.Tick()
		}
		return fn(db, p)
	})
}

func (s *Summary) add(db int, p keyspace.Piece) {
	if s.decoded.AddPiece(db, p); p.Offset > 0 {
		return
	}
	s.count(describe(db, p))
}

// describe returns what is counted of a key, from its first piece.
func describe(db int, p keyspace.Piece) rdb.Record {
	ref, typ := p.Ref, p.Type()
	return rdb.Record{
		DB: db, Expires: ref.ExpireAt() != keyspace.NoExpire, JSON: typ == keyspace.TypeJSON,
		ExpiringFields: typ == keyspace.TypeHash && (p.FirstExpiry > 0 || ref.Hash().Expiring() > 0),
		Delivery:       typ == keyspace.TypeStream && ref.Stream().HasDeliveryState(),
	}
}

func (s *Summary) count(r rdb.Record) {
	for len(s.Databases) <= r.DB {
		s.Databases = append(s.Databases, Count{})
	}
	c := &s.Databases[r.DB]
	c.Keys++
	c.Expires += oneIf(r.Expires)
	c.ExpiringHashes += oneIf(r.ExpiringFields)
	c.Documents += oneIf(r.JSON)
	c.DeliveryStreams += oneIf(r.Delivery)
}

func oneIf(b bool) int {
	if b {
		return 1
	}
	return 0
}
