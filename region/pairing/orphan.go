package pairing

import "time"

// Orphan returns the record that makes a mirror a standby without a source, or nil if it has been one. It is outside
// any pair, so its promotion deposes no region. term is the mirror's.
func Orphan(own Side, term uint64, now time.Time) (*Record, error) {
	switch r := own.Record; {
	case r == nil:
		return (&Record{Generation: max(term, 1), Region: own.NewID, Peer: noPeer}).next(Left, now), nil
	case r.In(Left) || r.Peer == noPeer:
		return nil, nil
	case r.Role() == RoleStandby:
		return nil, Refuse("%s is still the standby of %s; name that store, which need not be reachable", own.Store, r.PeerStore)
	}
	return nil, Refuse("%s belongs to a primary region; if its etcd was lost, run `redoubt recover`", own.Store)
}

// Recovery returns the record with which a recovery takes a mirror of a positive term. It competes with a standby's
// first record, and lets a later pair continue after that term.
func Recovery(id string, term uint64, now time.Time) *Record {
	return (&Record{Generation: term, Region: id, Peer: noPeer}).next(Detached, now)
}

// IsRecovery reports whether the record is one of Recovery.
func (r *Record) IsRecovery() bool { return r.In(Detached) && r.Number == 1 }

// MirrorTaken reports whether the mirror of an unpaired region has become a cluster of its own.
func MirrorTaken(own, peer *Record) bool {
	if own.Role() != RoleNone || peer == nil || !peer.OwnsLog() {
		return false
	}
	return own == nil || peer.Generation > own.Generation || peer.IsRecovery()
}
