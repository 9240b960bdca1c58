package engine

import (
	"github.com/redoubtdb/redoubt/internal/broken"
	"github.com/redoubtdb/redoubt/internal/slot"
)

// Limits of a watch that moves with its connection. A larger one fails.
const (
	maxCarriedKeys  = 128
	maxCarriedBytes = 8 << 10 // of their names
)

// CarriedWatch is a WATCH that had not failed when Since was committed. Every change that could fail it is therefore
// in a later entry. An entry that is only executed would not do: it may take more units, or be replaced in a failover.
type CarriedWatch struct {
	Since LogPoint `json:"since"`
	// Executed is the primary's last unit at that time, if it was uncommitted. Nothing up to it has failed the watch.
	Executed UnitPoint    `json:"executed,omitzero"`
	Keys     []CarriedKey `json:"keys"`
}

// CarriedKey is a watched key, and what had expired of it when the watch began.
type CarriedKey struct {
	DB      int    `json:"db,omitempty"`
	Key     []byte `json:"key"`
	Expired bool   `json:"expired,omitempty"`
	Due     int    `json:"due,omitempty"` // fields
	// Generation is that of the key's slot; 0 if the shard has no ownership, which counts as the first.
	Generation uint32 `json:"generation,omitempty"`
}

// slotGeneration returns CarriedKey.Generation.
func (s *Session) slotGeneration(key []byte) uint32 {
	if ownership := s.e.ks.Ownership(); ownership != nil {
		return ownership.Map().Generation(slot.Of(key))
	}
	return 0
}

// slotStayed reports whether a key's slot has been on this shard all the time, so that its log has every change.
func (s *Session) slotStayed(k CarriedKey) bool {
	return s.e.ks.Ownership() == nil || s.e.Router.Owns(k.Key) && s.slotGeneration(k.Key) == max(k.Generation, 1)
}

// carriesWatch reports whether the client has a watch that can continue on another node.
func (s *Session) carriesWatch() bool {
	n := int64(len(s.watching))
	return n > 0 && !s.watchBroken && n <= maxCarriedKeys && s.watchMemory-n*watchedMemory <= maxCarriedBytes
}

// carriedWatch returns nil unless carriesWatch holds.
func (s *Session) carriedWatch() *CarriedWatch {
	if !s.carriesWatch() {
		return nil
	}
	e := s.e
	committed := e.applied.Seq
	if e.term != nil {
		committed = e.term.Committed()
	}
	c := &CarriedWatch{Since: e.recent.point(committed)}
	if last := e.recent.latest(); last.Seq > committed {
		c.Executed = last
	}
	for _, w := range s.watching {
		key := []byte(w.key.key)
		c.Keys = append(c.Keys, CarriedKey{DB: w.key.db, Key: key, Expired: w.expired, Due: w.due, Generation: s.slotGeneration(key)})
	}
	return c
}

// continueWatch watches the keys again, and reports whether none can have changed in between. c may be nil.
func (s *Session) continueWatch(c *CarriedWatch) bool {
	e := s.e
	if c == nil || len(c.Keys) > maxCarriedKeys {
		return false
	}
	var hashes []uint64
	now := s.e.Clock.Now().UnixMilli()
	for _, k := range c.Keys {
		if k.DB < 0 || k.DB >= e.ks.NumDBs() || !s.slotStayed(k) {
			return false
		}
		s.watch(k.DB, k.Key, now)
		w := e.watched[watchKey{k.DB, string(k.Key)}][s]
		w.InDoubt = true // a live restore's count of writes is not carried
		if (w.expired != k.Expired || w.due != k.Due) && !broken.Is(broken.WatchedExpiryIgnored) {
			return false
		}
		hashes = append(hashes, e.recent.hashKey(k.DB, k.Key), hashDB(k.DB))
	}
	return e.recent.unchanged(hashes, c.Since, c.Executed, e.Executed())
}
