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
