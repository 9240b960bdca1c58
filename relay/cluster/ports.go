package cluster

import (
	"errors"
	"math"
	"strings"
)

// Ports says where the clients of a sidecar reach the shards: each at Base plus its number. A sidecar sends it with
// each connection, and it applies to that connection alone. Different versions must agree on its JSON form.
type Ports struct {
	Host string `json:"host"`
	Base int    `json:"base"`
	TLS  bool   `json:"tls,omitempty"`
}

const (
	maxHostLength  = 253
	hostCharacters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_:%"
)

// Check returns why the ports cannot appear in a reply.
func (p Ports) Check() error {
	switch {
	case p.Host == "" || len(p.Host) > maxHostLength || strings.Trim(p.Host, hostCharacters) != "":
		return errors.New("the shards' host is not a host name or an IP address")
	case p.Base < 1 || p.Base > math.MaxUint16:
		return errors.New("the first shard's port is not between 1 and 65535")
	}
	return nil
}

// Node returns the one node that stands for a shard.
func (p Ports) Node(s *Shard) *Node {
	n := &Node{ID: s.ID, Endpoint: Endpoint{IP: p.Host, Port: p.Base + s.Number}}
	if p.TLS {
		n.TLSPort = n.Port
	}
	return n
}

// View returns v as a sidecar's client of the shard own sees it. Each shard is one primary that is always online, so
// no failover changes the result.
func (p Ports) View(v *View, own int) *View {
	seen := &View{Slots: v.Slots, Shards: make([]Shard, len(v.Shards))}
	for i := range v.Shards {
		s := &v.Shards[i]
		seen.Shards[i] = Shard{Number: s.Number, ID: s.ID, Epoch: int64(s.Number) + 1, Primary: p.Node(s)}
		if s.Number == own {
			seen.Self = s.ID
		}
	}
	return seen
}
