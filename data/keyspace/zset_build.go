package keyspace

// Scored is a member of a sorted set with its score.
type Scored struct {
	Member []byte
	Score  float64
}

// NewZSetOf returns a sorted set that is in no database yet, in linear time. The members must be distinct and
// in order, and no score may be NaN or negative zero. The set has the encoding that ZSet.Set would give it.
func (ks *Keyspace) NewZSetOf(members []Scored) *ZSet {
	z := ks.NewZSet()
	if packed, ok := zpackAll(&ks.cfg, members); ok {
		z.packed, z.n = packed, len(members)
	} else {
		z.convert()
		z.large.expect(len(members))
		var inOrder zRun
		for _, m := range members {
			inOrder.add(m.Score, z.large.add(z.large.hashOf(m.Member), m.Member, m.Score))
		}
		inOrder.build(&z.large.tree)
	}
	z.reckon()
	return z
}

// zpackAll returns the packed form of members that are in order, if the limits allow it.
func zpackAll(cfg *Config, members []Scored) (packed []byte, ok bool) {
	if len(members) > max(cfg.ZSetMaxListpackEntries, 0) {
		return nil, false
	}
	var entry []byte
	for _, m := range members {
		if !packs(len(m.Member), cfg.ZSetMaxListpackValue) || len(packed) >= packedMax {
			return nil, false
		}
		entry = zpackedInsert(entry[:0], m.Score, m.Member)
		packed = append(packed, entry...)
	}
	return exactly(packed), true
}
