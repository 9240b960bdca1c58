package node

import (
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/snapshot/keyring"
	"github.com/redoubtdb/redoubt/test/keytest"
	"github.com/redoubtdb/redoubt/test/sim/fabric"
	"github.com/redoubtdb/redoubt/wal/level"
)

// keyedShard is a simulated shard whose nodes restart with other master keys.
type keyedShard struct {
	simulated
	nodes map[string]*Node
	stops map[string]func()
}

func (s keyedShard) restart(keys []string, ids ...string) {
	for _, id := range ids {
		if stop := s.stops[id]; stop != nil {
			stop()
		}
		cfg := s.config(id)
		cfg.EncryptionKeys, cfg.LeaseTTL = keys, 5*time.Second
		s.nodes[id], s.stops[id] = beginNode(s.t, cfg)
		time.Sleep(5 * time.Second)
	}
}

// expect writes to the primary, and checks its data key and the node that it waits for.
func (s keyedShard) expect(generation uint32, waitsFor string) {
	s.t.Helper()
	for _, n := range s.nodes {
		if n.Role() != RolePrimary {
			continue
		}
		if e := n.describeEncryption(); s.ask(n, "SET k v") != "+OK" || e.Holds != generation || e.Writes != generation || !strings.Contains(e.Waits, waitsFor) {
			s.t.Fatalf("%+v, want data key %d and to wait for %q", e, generation, waitsFor)
		}
		return
	}
	s.t.Fatal("no primary")
}

// The other nodes restart after the stalled one's registration has expired, so none of them has seen it.
func TestNewMasterKeyWaitsForAStalledNode(t *testing.T) {
	old, next := keytest.File(t), keytest.File(t)
	for name, c := range map[string]struct {
		before     []string
		generation uint32
		returns    bool
	}{
		"first key":     {nil, 0, true},
		"rotation":      {[]string{old}, 1, true},
		"never returns": {nil, 0, false},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t *testing.T, sim simulated) {
				s, after := keyedShard{sim, map[string]*Node{}, map[string]func(){}}, append([]string{next}, c.before...)
				s.restart(c.before, "n1", "n2", "n3")
				resume := s.world.Fabric.Add(fabric.Rule{From: "n3", Effect: fabric.Hold}, fabric.Rule{To: "n3", Effect: fabric.Hold})
				defer resume()
				time.Sleep(15 * time.Second)
				s.restart(after, "n2", "n1")
				s.expect(c.generation, "n3")
				if c.returns {
					resume()
					time.Sleep(15 * time.Second)
					expectPipeline(t, talk(t, s.nodes["n3"]), "READONLY; GET k", "+OK; v")
					s.restart(after, "n3")
				} else {
					s.stops["n3"]()
					time.Sleep(level.Memory)
				}
				s.expect(c.generation+1, "")
			})
		})
	}
}

// No running node has seen the stalled one.
func TestNewMasterKeyWaitsForTheOtherOfTwoNodes(t *testing.T) {
	old, next := keytest.File(t), keytest.File(t)
	for name, c := range map[string]struct {
		before             []string
		stalled, restarted string
	}{
		"replica stalls": {nil, "n2", "n1"},
		"primary stalls": {nil, "n1", "n2"},
		"rotation":       {[]string{old}, "n2", "n1"},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t *testing.T, sim simulated) {
				s, after := keyedShard{sim, map[string]*Node{}, map[string]func(){}}, append([]string{next}, c.before...)
				generation := uint32(len(c.before))
				s.restart(c.before, "n1", "n2")
				s.stops[c.restarted]()
				resume := s.world.Fabric.Add(fabric.Rule{From: c.stalled, Effect: fabric.Hold}, fabric.Rule{To: c.stalled, Effect: fabric.Hold})
				defer resume()
				time.Sleep(15 * time.Second)
				for range 2 { // the second process depends on what the first has stored
					s.restart(after, c.restarted)
					time.Sleep(time.Minute)
				}
				s.expect(generation, c.stalled)
				resume()
				time.Sleep(15 * time.Second)
				expectPipeline(t, talk(t, s.nodes[c.stalled]), "READONLY; GET k", "+OK; v")
				s.restart(after, c.stalled)
				s.expect(generation+1, "")
			})
		})
	}
}

func TestNewMasterKeyIsUsedAtOnceIfAllNodesHaveIt(t *testing.T) {
	keys := []string{keytest.File(t)}
	for _, ids := range [][]string{{"n1"}, {"n1", "n2"}} {
		t.Run(strings.Join(ids, ","), func(t *testing.T) {
			simulate(t, func(t *testing.T, sim simulated) {
				s := keyedShard{sim, map[string]*Node{}, map[string]func(){}}
				s.restart(nil, ids...)
				for _, id := range ids {
					s.stops[id]()
				}
				s.restart(keys, ids...)
				s.expect(1, "")
			})
		})
	}
}

// A standby's mirror, and a primary that crashes, store a new data key some time before etcd has it.
func TestStartWhileEtcdHasTheFormerDataKey(t *testing.T) {
	old, next := keytest.File(t), keytest.File(t)
	simulate(t, func(t *testing.T, sim simulated) {
		s := keyedShard{sim, map[string]*Node{}, map[string]func(){}}
		s.restart([]string{old}, "n1")
		s.expect(1, "")
		s.stops["n1"]()
		cfg := s.config("rotator")
		if err := keyring.New(keytest.Open(t, next, old), cfg.Store, cfg.Cluster).Shard(0).Advance(t.Context(), 1); err != nil {
			t.Fatal(err)
		}
		s.restart([]string{next}, "n1")
		time.Sleep(5 * time.Second)
		expectPipeline(t, talk(t, s.nodes["n1"]), "GET k", "v")
		s.expect(2, "")
	})
}
