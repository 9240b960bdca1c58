// Package cluster describes a cluster as Redis Cluster clients see it: its shards, their nodes and
// the owner of each slot. It renders that as redirects and as the replies of the CLUSTER command.
//
// The package does no I/O and keeps no state. A View is a routing hint that may be behind. Whether a
// shard serves a slot is decided by its own log.
//
// A view can only take a slot away, by a higher generation. A node builds it from the same watches, whatever
// the number of shards: topology and placement/, and slots/, primaries/ and nodes/ in each etcd.
//
// Nodes learn of a new primary or a release at different moments, and GLIDE stalls if their replies differ.
// So CLUSTER SLOTS is held during an election or a fence, for at most 200 ms.
package cluster

import (
	"crypto/sha1"
	"encoding/hex"
	"slices"
	"strconv"

	"github.com/redoubtdb/redoubt/internal/slot"
)

// Source provides the current view.
type Source interface {
	// View does not wait, and takes no lock that is held while the engine is called. It returns nil
	// while the node must not serve cluster clients yet; their requests are held.
	View() *View
}

// View is what a node knows of the cluster at one moment. It is immutable once shared.
type View struct {
	// Self is the ID of this node.
	Self string
	// Slots is the newest known claim on each slot; never nil. In a cluster that is not sharded it is
	// Unsharded. A new view should keep the pointer if the map has not changed.
	Slots *slot.Map
	// Shards are sorted by number.
	Shards []Shard
	// Unsettled is set for a short time after a shard has lost its primary or fenced slots. Nodes learn of the
	// outcome at different moments, so their descriptions of the cluster would differ.
	Unsettled bool
}

// Shard is a shard and those of its nodes that have a cluster port.
type Shard struct {
	Number int
	ID     string // see ShardID
	// Epoch is that of the primary's term.
	Epoch int64
	// Primary is the current primary. During a failover it is the last one, with health Failed, so that
	// clients still find all slots. It is nil if none is known.
	Primary *Node
	// PrimaryRegistered is set while the node in Primary is registered, even if it has lost the role.
	PrimaryRegistered bool
	// Replicas are the other nodes, sorted by ID.
	Replicas []Node
}

// Node is one node of a shard.
type Node struct {
	ID string // see NodeID
	Endpoint
	Health Health
	Offset uint64 // the last log entry that it has applied
}

// Endpoint is where cluster clients reach a node.
type Endpoint struct {
	IP       string // or the host name, if the node announces its address by name
	Port     int    // 0: only TLS is served
	TLSPort  int    // 0: TLS is not served
	Hostname string // cluster-announce-hostname
}

// Health is the state of a node, as CLUSTER SHARDS reports it.
type Health uint8

// The states. Requests are redirected only to a primary that is Online.
const (
	Online Health = iota
	Loading
	Failed
)

func (h Health) String() string { return [...]string{"online", "loading", "fail"}[h] }

// NodeID returns the 40-character ID of a node. It depends only on the names, so it survives restarts.
func NodeID(cluster, node string) string { return digest(cluster + "/node/" + node) }

// ShardID returns the 40-character ID of a shard.
func ShardID(cluster string, shard int) string {
	return digest(cluster + "/shard/" + strconv.Itoa(shard))
}

func digest(name string) string {
	sum := sha1.Sum([]byte(name))
	return hex.EncodeToString(sum[:])
}

// Unsharded returns the slot map of a cluster that has never been resharded: shard 0 owns all slots.
func Unsharded() *slot.Map {
	m := new(slot.Map)
	m.Learn(slot.Claim{Slots: slot.All(), Shard: 0, Generation: 1})
	return m
}

// Shard returns the shard with a number, or nil.
func (v *View) Shard(number int) *Shard {
	i, found := slices.BinarySearchFunc(v.Shards, number, func(s Shard, n int) int { return s.Number - n })
	if !found {
		return nil
	}
	return &v.Shards[i]
}

// RedirectTarget returns the node to which requests for a shard are redirected. It returns nil if the
// shard has no reachable primary, or if that is this node.
func (v *View) RedirectTarget(number int) *Node {
	if s := v.Shard(number); s != nil && s.available() && s.Primary.ID != v.Self {
		return s.Primary
	}
	return nil
}

func (s *Shard) available() bool { return s.Primary != nil && s.Primary.Health == Online }

// firstMemberHealth is the health that CLUSTER SHARDS gives the node that is presented as the primary. go-redis fails
// the commands for one that is not online, although a running node holds them until the shard has a primary.
func (s *Shard) firstMemberHealth() Health {
	if s.Primary == nil || s.PrimaryRegistered {
		return Online
	}
	return s.Primary.Health
}

// members returns the shard's nodes in the order in which clients are told them. The first is presented
// as the primary. If none is known, that is a replica: it holds requests until there is a primary.
func (s *Shard) members() []Node {
	if s.Primary == nil {
		return s.Replicas
	}
	return append([]Node{*s.Primary}, s.Replicas...)
}
