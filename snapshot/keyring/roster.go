package keyring

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"sync"
	"time"
)

// maxStored bounds the nodes in an encoded roster.
const maxStored = 256

// Roster lists the other nodes of a shard, including those whose registration has ended recently. A node that is
// stalled or partitioned must not return to a log that it cannot decrypt.
//
// A new master key takes a restart, which clears a node's memory. So the primary stores its roster, and each node
// starts from that. A Roster is safe for concurrent use.
type Roster struct {
	self   string
	memory time.Duration

	mu    sync.Mutex
	peers map[string]Peer // by ID, including self
	known bool            // Update was called
}

// NewRoster returns the roster of the node self, in which an offline node stays for memory.
func NewRoster(self string, memory time.Duration) *Roster {
	return &Roster{self: self, memory: memory, peers: map[string]Peer{}}
}

// Restore takes what Encode has returned on any node, before the first Update. A node that was registered then, and is
// missing from that Update, counts as having just gone offline.
func (r *Roster) Restore(encoded string) error {
	if encoded == "" {
		return nil
	}
	var peers []Peer
	if err := json.Unmarshal([]byte(encoded), &peers); err != nil {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, p := range peers {
		r.peers[p.ID] = p
	}
	return nil
}

// Update takes the shard's registered nodes, including this one.
func (r *Roster) Update(now time.Time, registered []Peer) {
	r.mu.Lock()
	defer r.mu.Unlock()
	next := map[string]Peer{}
	for _, p := range r.peers {
		if !p.offline() {
			p.OfflineUntil = now.Add(r.memory).UTC().Truncate(time.Second)
		}
		if p.OfflineUntil.After(now) {
			next[p.ID] = p
		}
	}
	for _, p := range registered {
		next[p.ID] = p
	}
	r.peers, r.known = next, true
}

// Forget drops nodes that can never return. One that is still registered stays.
func (r *Roster) Forget(ids []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	maps.DeleteFunc(r.peers, func(id string, p Peer) bool { return p.offline() && slices.Contains(ids, id) })
}

// Peers returns the other nodes that count, by ID. known is false before the first Update.
func (r *Roster) Peers(now time.Time) (peers []Peer, known bool) {
	peers, known = r.all()
	return slices.DeleteFunc(peers, func(p Peer) bool { return p.ID == r.self || p.offline() && !p.OfflineUntil.After(now) }), known
}

func (r *Roster) all() (peers []Peer, known bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.SortedFunc(maps.Values(r.peers), func(a, b Peer) int { return cmp.Compare(a.ID, b.ID) }), r.known
}

// Encode returns the registered nodes and those that went offline last, or "" before the first Update.
func (r *Roster) Encode() string {
	peers, known := r.all()
	if !known {
		return ""
	}
	slices.SortStableFunc(peers, func(a, b Peer) int {
		if a.offline() && b.offline() {
			a, b = b, a
		}
		return a.OfflineUntil.Compare(b.OfflineUntil)
	})
	b, _ := json.Marshal(peers[:min(len(peers), maxStored)]) // every field can be encoded
	return string(b)
}
