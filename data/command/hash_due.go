package command

import "github.com/redoubtdb/redoubt/data/keyspace"

// Fields that are past their expiry. No command sees one, and a hash that has no other is an expired key.
// A primary deletes those that a command names, so that its effects mean the same where time plays no
// part, and a bounded number of the others.

const (
	// dueFields and dueBytes, of their names, end one step of deleting them.
	dueFields = 128
	dueBytes  = 16 << 10
)

// FieldsExpired is the event by which the expiry of fields is notified.
const FieldsExpired = "hexpired"

// live is a hash, which may be nil, as the command sees it.
func (c *Ctx) live(h *keyspace.Hash) keyspace.HashView {
	if c.timeless() {
		return h.At(0)
	}
	return h.At(c.Now - c.ExpiryLag)
}

// readHash is LookupRead of a hash, nil when the key is absent; see readString. It is to be read
// through live and field.
func (c *Ctx) readHash(key []byte) (h *keyspace.Hash, ok bool) {
	if h, ok = readObject[*keyspace.Hash](c, key); c.deletesDue(h) {
		c.deleteSomeDue(c.DB, key, h)
	}
	return h, ok
}

// writeHash is readHash with LookupWrite.
func (c *Ctx) writeHash(key []byte) (h *keyspace.Hash, ok bool) {
	if h, ok = writeObject[*keyspace.Hash](c, key); c.deletesDue(h) {
		c.deleteSomeDue(c.DB, key, h)
	}
	return h, ok
}

func (c *Ctx) deletesDue(h *keyspace.Hash) bool { return c.live(h).Hides() && c.Mode == Primary }

// meet deletes those that are due among the fields that a command names, every step-th of names. h is
// the hash of its first argument, or nil.
func (c *Ctx) meet(h *keyspace.Hash, names [][]byte, step int) {
	if !c.deletesDue(h) {
		return
	}
	c.KS.WillChange(c.Args[1], h)
	effect := [][]byte{wordHDEL, c.Args[1]}
	for i := 0; i < len(names); i += step {
		if c.live(h).IsDue(names[i]) && h.Del(names[i]) {
			effect = append(effect, names[i])
		}
	}
	if n := len(effect) - 2; n > 0 {
		c.fieldsExpired(c.DB, n, effect...)
	}
}

// field meets the field that the second argument names, and returns its value.
func (c *Ctx) field(h *keyspace.Hash) ([]byte, bool) {
	c.meet(h, c.Args[2:3], 1)
	return c.live(h).Get(c.Args[2])
}

// deleteSomeDue is one step in a hash that has fields that are due, and others.
func (c *Ctx) deleteSomeDue(db int, key []byte, h *keyspace.Hash) {
	c.KS.WillChange(key, h)
	effect, size := [][]byte{wordHDEL, key}, 0
	c.live(h).EachDue(func(name []byte) bool {
		effect, size = append(effect, name), size+len(name)
		return len(effect)-2 < dueFields && size < dueBytes
	})
	for _, name := range effect[2:] {
		h.Del(name)
	}
	c.fieldsExpired(db, len(effect)-2, effect...)
}

// DeleteExpiredFields deletes, on a primary, some fields of one hash of a database because their time has
// come, with effect and notification; false: there are none. It is short however many are due.
func (c *Ctx) DeleteExpiredFields(db int) bool {
	ref, due := c.KS.DB(db).DueHash(c.Now)
	switch {
	case !due || !c.deletesDue(ref.Hash()):
		return false
	case c.expired(ref):
		c.DeleteExpired(db, ref.Key())
	default:
		c.deleteSomeDue(db, ref.Key(), ref.Hash())
	}
	return true
}

// deleteLapsedHash deletes an expired key if that is so only because all its fields are due.
func (c *Ctx) deleteLapsedHash(db int, key []byte) bool {
	in := c.KS.DB(db)
	if in.ExpiringHashes() == 0 {
		return false
	}
	ref, found := in.Lookup(key)
	if !found || ref.LivesUntil() == ref.ExpireAt() {
		return false
	}
	n := ref.Hash().Len()
	in.Delete(key)
	c.fieldsExpired(db, n, wordDEL, key)
	if c.Listener != nil {
		c.Listener.Event(EventGeneric, "del", db, key)
	}
	return true
}

// fieldsExpired records the effect by which n fields have gone.
func (c *Ctx) fieldsExpired(db, n int, effect ...[]byte) {
	c.expiryEffect(db, effect...)
	c.ChangedIn(db, EventHash, FieldsExpired, effect[1])
	if c.Stats != nil {
		c.Stats.ExpiredFields += uint64(n)
	}
}

// expiryEffect is EffectIn of a deletion that is nobody's doing.
func (c *Ctx) expiryEffect(db int, args ...[]byte) {
	if c.Mode == Primary {
		c.Unit.AddExpired(db, args...)
	} else {
		c.EffectIn(db, args...)
	}
}
