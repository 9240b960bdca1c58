package sentinel

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"net"
	"syscall"
	"time"
)

// Cluster is what a sentinel asks its node.
type Cluster interface {
	// View is what the node knows at this moment. It does not wait, and is the caller's to keep.
	View() View
	// Died tells whether nobody listens any more where a primary was. It takes a moment at most.
	Died(primary *Node) bool
}

// View is a cluster as a node knows it.
type View struct {
	Primary *Node  // nil: nobody leads, or the node cannot tell
	Vacant  bool   // nobody leads, and the next one is expected at any moment
	Epoch   int64  // of the primary's term
	Nodes   []Node // that are registered, by id, the one that is asked included
}

// Node is one of the cluster's.
type Node struct {
	ID         string
	Address    string // where clients reach it, host:port
	TLSAddress string // where they reach it over TLS; "": nowhere
	Sentinel   string // where it serves this protocol; "": nowhere
	Replica    bool   // it follows the primary and serves reads
	Applied    uint64 // how far it has come in the log
}

// address is where clients reach the node that go on as they have come here.
func (n *Node) address(overTLS bool) address {
	if overTLS && n.TLSAddress != "" {
		return splitAddress(n.TLSAddress)
	}
	return splitAddress(n.Address)
}

// address is one as Redis writes it, in two words.
type address struct{ host, port string }

func (a address) String() string { return net.JoinHostPort(a.host, a.port) }

func splitAddress(a string) address {
	host, port, err := net.SplitHostPort(a)
	if err != nil {
		return address{a, "0"}
	}
	return address{host, port}
}

// replicas are those that serve reads.
func (v *View) replicas() []Node {
	return v.those(func(n *Node) bool { return n.Replica && (v.Primary == nil || n.ID != v.Primary.ID) })
}

// sentinels are those that serve this protocol, but for the one that is asked.
func (v *View) sentinels(asked string) []Node {
	return v.those(func(n *Node) bool { return n.Sentinel != "" && n.ID != asked })
}

func (v *View) those(are func(*Node) bool) []Node {
	var found []Node
	for i := range v.Nodes {
		if are(&v.Nodes[i]) {
			found = append(found, v.Nodes[i])
		}
	}
	return found
}

// has tells whether a node is registered.
func (v *View) has(id string) bool {
	return len(v.those(func(n *Node) bool { return n.ID == id })) > 0
}

// runID is what stands for a node where Redis has the id of a process: the same on every node.
func runID(cluster, node string) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%s/%s", cluster, node))
	return hex.EncodeToString(sum[:20])
}

// refusesWithin bounds the look whether a primary is still there.
const refusesWithin = 200 * time.Millisecond

// Refuses tells whether nobody listens at an address any more: for implementations of Cluster.
func Refuses(address string) bool { return RefusesOn(new(net.Dialer).DialContext, address) }

// RefusesOn is Refuses on the network that dial connects to.
func RefusesOn(dial func(ctx context.Context, network, address string) (net.Conn, error), address string) bool {
	ctx, cancel := context.WithTimeout(context.Background(), refusesWithin)
	defer cancel()
	nc, err := dial(ctx, "tcp", address)
	if err == nil {
		nc.Close()
	}
	return errors.Is(err, syscall.ECONNREFUSED)
}
