package node

import (
	"context"
	"errors"
	"net/http"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/test/sim/mems3"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// dialerOf connects to the network that a node is on.
func dialerOf(n *Node) commandtest.Dialer {
	if n.cfg.Network == nil {
		return commandtest.Dialer{}
	}
	return commandtest.Dialer{Dial: n.cfg.Network.DialContext, Lifetime: time.Hour}
}

// addReplica starts another process with the configuration of a running node, and waits until it follows.
func (s simulated) addReplica(like *Node, id string, change func(*Config)) *Node {
	s.t.Helper()
	cfg, own := like.cfg, s.config(id)
	cfg.NodeID, cfg.Network, cfg.Etcd, cfg.Store, cfg.Metrics = id, own.Network, own.Etcd, own.Store, nil
	if change != nil {
		change(&cfg)
	}
	n := runNode(s.t, cfg)
	waitRole(s.t, n, RoleReplica)
	awaitTrue(s.t, "the nodes to know each other", func() bool { return canTakeOver(like.replicas(), id) && len(n.replicas()) > 0 })
	return n
}

// storeBehind is a new object store whose requests pass through a transport, which gets the store's own as next.
func (s simulated) storeBehind(transport http.RoundTripper, next *http.RoundTripper) *s3segments.Store {
	s.t.Helper()
	cfg := new(mems3.Server).Config(s.world.Fabric.Host("store"), "c")
	*next, cfg.Transport = cfg.Transport, transport
	store, err := s3segments.OpenStore(s.t.Context(), cfg)
	if err != nil {
		s.t.Fatal(err)
	}
	return store
}

func awaitTrue(t *testing.T, what string, cond func() bool) {
	t.Helper()
	testenv.Eventually(t, testenv.Patience, what, func(context.Context) error {
		if !cond() {
			return errors.New("not yet")
		}
		return nil
	})
}
