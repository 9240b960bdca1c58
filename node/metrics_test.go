package node

import (
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/redoubtdb/redoubt/test/testenv"
)

// TestHealthWhileACommandRuns: who asks how a node fares does not wait for the command
// that it is running.
func TestHealthWhileACommandRuns(t *testing.T) {
	registry := prometheus.NewRegistry()
	n := startNode(t, func(c *Config) { c.Metrics = registry })
	n.engine.Lock() // as a command does
	defer n.engine.Unlock()
	answered := make(chan error, 1)
	go func() {
		if got := n.describe(); n.Role() != RolePrimary || got.Role != "primary" || got.Applied == 0 {
			t.Errorf("the node is %v and says of itself %+v", n.Role(), got)
		}
		_, err := registry.Gather()
		answered <- err
	}()
	select {
	case err := <-answered:
		if err != nil {
			t.Error(err)
		}
	case <-time.After(testenv.Patience):
		t.Error("no answer before the command ends")
	}
}
