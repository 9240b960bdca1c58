package sim

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/jobs/switchover"
	"github.com/redoubtdb/redoubt/node"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
	"github.com/redoubtdb/redoubt/test/sim/fabric"
)

// modelPair gives the model's cluster a standby in a second world, with the real daemon in each.
type modelPair struct {
	*model
	standby *modelClient
	regions map[*Sharded]*switchover.Region
}

// pairedOperations are the model's operations that run between two changes of the roles.
var pairedOperations = []func(*model){
	(*model).write, (*model).expire, (*model).changeIndexes, (*model).changeLibraries, (*model).changeScripts,
	(*model).failOver, (*model).crashPrimary, (*model).snapshotShards,
}

func TestStandbyEqualsModel(t *testing.T) {
	forSeeds(t, 1, func(t *testing.T, seed uint64) {
		withModel(t, seed, 2, func(m *model) {
			p, stop := startPair(m)
			defer stop()
			for i, changeRoles := range []func(){p.switchOver, p.switchOver, p.promote, p.switchOver} {
				m.rand = rand.New(rand.NewPCG(seed, uint64(i+1)))
				m.note("operation %d: change the roles", i+1)
				if i < 2 {
					m.reshardTo(3-i, 0)
				}
				for range 2 {
					oneOf(m, pairedOperations...)(m)
					m.client.disconnect()
				}
				m.finishResharding()
				p.compareStandby()
				changeRoles()
				m.compare()
			}
			p.compareStandby()
		})
	})
}

func startPair(m *model) (p *modelPair, stop func()) {
	first, second := m.Sharded, newSharded(m.t, m.o)
	second.log = first.log.With("region", "second")
	p = &modelPair{model: m, standby: newModelClient(m.t, second), regions: map[*Sharded]*switchover.Region{}}
	ctx, cancel := context.WithCancel(m.ctx)
	var daemons sync.WaitGroup
	for own, other := range map[*Sharded]*Sharded{first: second, second: first} {
		other.Fabric.Add(fabric.Rule{From: "remote", Delay: 80 * time.Millisecond})
		host := own.Process("mirror", Cluster)
		r := switchover.Open(switchover.Config{Cluster: clusterlog.Open(host.Etcd, host.Store, nil, Cluster, own.log), Other: other.Process("remote", Cluster).Store})
		p.regions[own] = r
		daemons.Go(func() { _ = r.Run(ctx) }) // it retries until ctx ends
	}
	m.t.Cleanup(p.standby.shutDown)
	p.request(p.regions[second].CreateStandby)
	return p, func() { cancel(); daemons.Wait() }
}

func (p *modelPair) request(do func(context.Context, switchover.Options) (*switchover.Status, error)) {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(p.ctx, recoverWithin)
	defer cancel()
	_, err := do(ctx, switchover.Options{})
	p.ok(err)
}

// compareStandby starts the nodes that the standby lacks, and requires that it catches up and then equals the oracle.
func (p *modelPair) compareStandby() {
	p.t.Helper()
	c := p.standby.cluster
	for n := len(c.Shards); n < len(p.Shards); n++ {
		c.NewShard(n, nil).StartAll()
	}
	p.ok(await(p.ctx, "the standby has caught up", func(ctx context.Context) error {
		if got := p.standby.topology().Members(); !slices.Equal(got, p.members()) {
			return fmt.Errorf("it has the shards %v", got)
		}
		for _, n := range p.members() {
			st, err := p.Shards[n].Fence.State(ctx)
			for _, follower := range c.Shards[n].Nodes {
				err = errors.Join(err, follower.caughtUp(ctx, st.Tail))
			}
			if err != nil {
				return err
			}
		}
		return nil
	}))
	p.ok(c.AwaitHealthy(p.ctx))
	p.standby.disconnect()
	p.standby.readOnly = true
	got := p.standby.read()
	p.standby.readOnly = false
	p.standby.disconnect()
	if diff := got.diff(p.oracle.read()); diff != "" {
		p.t.Fatalf("the standby differs from the oracle:\n%s", diff)
	}
}

func (p *modelPair) exchange() {
	p.client, p.standby = p.standby, p.client
	p.Sharded = p.client.cluster
}

func (p *modelPair) switchOver() {
	p.write()
	p.request(p.regions[p.Sharded].Switchover)
	p.exchange()
}

// promote loses nothing, because the standby has caught up.
func (p *modelPair) promote() {
	p.exchange()
	p.request(p.regions[p.Sharded].Promote)
	old := shardedTest{p.standby.cluster, p.t}
	for _, shard := range p.members() {
		for _, n := range old.Shards[shard].Nodes {
			old.wantExit(n, node.ErrRestart.Error())
			n.Start()
		}
	}
}
