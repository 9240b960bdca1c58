package keyspace

// Plus is the digest of two parts of a state that have no key in common.
func (d Digest) Plus(other Digest) Digest {
	var s sum
	s.add(d)
	s.add(other)
	return s.digest()
}

// Minus is the digest of a state without one of its parts.
func (d Digest) Minus(part Digest) Digest {
	var s sum
	s.add(part)
	for i := range s {
		s[i] = -s[i]
	}
	s.add(d)
	return s.digest()
}

// Digester computes the Digest of keys that are never in memory together. The zero value has no keys.
type Digester struct {
	d        *digester
	sum      sum
	elements sum // of the pieces of an incomplete value
}

// Add adds a key of a database. It keeps no reference to it.
func (g *Digester) Add(db int, ref Ref) { g.AddPiece(db, Piece{Ref: ref}) }

// Digest is that of the keys so far.
func (g *Digester) Digest() Digest { return g.sum.digest() }
