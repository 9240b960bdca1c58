package keyring

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"sync"
	"time"
)

// maxReported bounds the offline nodes in a report, which is part of a node's registration.
const maxReported = 16

// Roster lists the other nodes of a shard, including those whose registration has ended recently. A node that is
// stalled or partitioned must not return to a log that it cannot decrypt.
//
// A new master key takes a rolling restart, which clears every node's memory. So the nodes report their offline
// peers to each other. A Roster is safe for concurrent use.
type Roster struct {
	self   string
	memory time.Duration

	mu    sync.Mutex
	peers map[string]Peer // by ID; nil before the first Update
}

// NewRoster returns the roster of the node self, in which an offline node stays for memory.
func NewRoster(self string, memory time.Duration) *Roster { return &Roster{self: self, memory: memory} }

// Update takes the other nodes that are registered, and the Report of each.
func (r *Roster) Update(now time.Time, registered []Peer, reports []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	next := map[string]Peer{}
	remember := func(p Peer) {
		if p.ID != r.self && p.OfflineUntil.After(now) && p.OfflineUntil.After(next[p.ID].OfflineUntil) {
			next[p.ID] = p
		}
	}
	for _, p := range r.peers {
		if !p.offline() {
			p.OfflineUntil = now.Add(r.memory).UTC().Truncate(time.Second)
		}
		remember(p)
	}
	for _, report := range reports {
		var offline []Peer
		if report != "" && json.Unmarshal([]byte(report), &offline) == nil {
			for _, p := range offline {
				remember(p)
			}
		}
	}
	for _, p := range registered {
		next[p.ID] = p
	}
	r.peers = next
}

// Peers returns the nodes that count, by ID. known is false before the first Update.
func (r *Roster) Peers(now time.Time) (peers []Peer, known bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	peers = slices.SortedFunc(maps.Values(r.peers), func(a, b Peer) int { return cmp.Compare(a.ID, b.ID) })
	return slices.DeleteFunc(peers, func(p Peer) bool { return p.offline() && !p.OfflineUntil.After(now) }), r.peers != nil
}

// Report encodes the nodes that went offline last, or returns "" if there are none.
func (r *Roster) Report(now time.Time) string {
	peers, _ := r.Peers(now)
	if peers = slices.DeleteFunc(peers, func(p Peer) bool { return !p.offline() }); len(peers) == 0 {
		return ""
	}
	slices.SortStableFunc(peers, func(a, b Peer) int { return b.OfflineUntil.Compare(a.OfflineUntil) })
	b, _ := json.Marshal(peers[:min(len(peers), maxReported)]) // every field can be encoded
	return string(b)
}
