package stores

import "github.com/redoubtdb/redoubt/test/testenv"

// PeerLink returns the proxy of the connections that member from makes to member
// to, for which the members must have been started with EtcdOptions.PeerLinks. What
// two members say to each other is on the connections of both: see DropPeer.
func (e *Etcd) PeerLink(from, to int) *testenv.Proxy { return e.peers.Link(from, to) }

// PeerLinks returns the proxies between all members; none without
// EtcdOptions.PeerLinks.
func (e *Etcd) PeerLinks() []*testenv.Proxy { return e.peers.All() }

// DropPeer drops all that member from says to member to, silently, and nothing
// that it hears from it. On from's connections these are requests; on to's they are
// answers, among them the streams in which Raft's messages come.
func (e *Etcd) DropPeer(from, to int) {
	e.PeerLink(from, to).Blackhole(testenv.Up)
	e.PeerLink(to, from).Blackhole(testenv.Down)
}
