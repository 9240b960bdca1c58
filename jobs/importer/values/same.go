package values

import "github.com/redoubtdb/redoubt/data/keyspace"

// ExpirySlack is how far two readings of an expiry may be apart, in milliseconds, unless both are exact.
const ExpirySlack = 2000

// Same tells whether two servers had the same under a key, as far as that can be read from them.
func Same(ks *keyspace.Keyspace, a, b Fetched, key []byte, nowMs int64) bool {
	x, inA := a.Lookup(key)
	y, inB := b.Lookup(key)
	if !inA || !inB {
		return !inA && !inB || inA && faded(x, nowMs)
	}
	slack := a.Slack + b.Slack
	if slack > 0 {
		slack += ExpirySlack
	}
	if apart := x.ExpireAt() - y.ExpireAt(); max(apart, -apart) > slack {
		return false
	}
	return digest(ks, a.DB, key, nowMs) == digest(ks, b.DB, key, nowMs)
}

func past(at, nowMs int64) bool { return at != keyspace.NoExpire && at <= nowMs }

// faded tells whether a value is a hash whose fields have all expired.
func faded(v keyspace.Ref, nowMs int64) (all bool) {
	if v.Type() == keyspace.TypeHash {
		v.Hash().EachWithExpiry(func(_, _ []byte, at int64) bool {
			all = past(at, nowMs)
			return all
		})
	}
	return all
}

// digest is that of a value without its expiry, without fields that have expired, and without what typed
// reads of a stream tell roughly or not at all: the times of deliveries, the order of releases, and idempotent producers.
func digest(ks *keyspace.Keyspace, db *keyspace.DB, key []byte, nowMs int64) keyspace.Digest {
	plain := ks.NewDB()
	db.CopyTo(plain, key, key)
	plain.Persist(key)
	switch v, _ := db.Lookup(key); v.Type() {
	case keyspace.TypeHash:
		h, _ := plain.HashForWrite(key)
		v.Hash().EachWithExpiry(func(field, _ []byte, at int64) bool {
			if past(at, nowMs) {
				h.Del(field)
			}
			return true
		})
	case keyspace.TypeStream:
		s, _ := plain.StreamForWrite(key)
		s.ForgetProducers()
		s.SetProducerLimits(keyspace.DefaultProducerLimits())
		v.Stream().EachGroup(func(g *keyspace.StreamGroup) bool {
			to := s.Group(g.Name())
			g.PendingFrom(keyspace.StreamID{}, func(id keyspace.StreamID, p keyspace.StreamPending, c *keyspace.StreamConsumer) bool {
				if c == nil {
					to.Release(id, p.Count)
				} else {
					to.Assign(id, to.Consumer(c.Name()), 0, p.Count)
				}
				return true
			})
			return true
		})
	}
	d, _ := plain.KeyDigest(key)
	return d
}
