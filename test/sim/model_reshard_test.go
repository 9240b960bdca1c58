package sim

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/jobs/reshard"
)

// The model test's reshardings and failovers. A resharding continues during the operations after it.

const (
	maxModelShards = 3
	// slowRate copies the keys of one hash tag in about a second.
	slowRate = 20 << 10
)

// coordinatorRun is a running `redoubt reshard`.
type coordinatorRun struct {
	stop  context.CancelFunc
	ended chan struct{}
	err   error // set before ended is closed
}

func (m *model) coordinator() *reshard.Coordinator {
	return reshard.Open(reshard.Config{Etcd: m.Admin.Etcd, Cluster: Cluster, Dialer: m.Admin.Network})
}

func (m *model) resharding() bool {
	job, err := m.coordinator().Last(m.ctx)
	m.ok(err)
	return job.Unfinished()
}

func (m *model) members() []int { return m.client.topology().Members() }

func (m *model) runCoordinator(co *reshard.Coordinator) {
	ctx, stop := context.WithTimeout(m.ctx, 5*time.Minute)
	run := &coordinatorRun{stop: stop, ended: make(chan struct{})}
	m.running = run
	go func() {
		defer close(run.ended)
		_, run.err = co.Finish(ctx, nil)
	}()
}

// reshardTo begins a resharding, and returns when a target has some of its keys.
func (m *model) reshardTo(shards int, rate int64) {
	m.note("  to %d shards at %d bytes/s", shards, rate)
	t, spare := m.client.topology(), 0
	for n, s := range m.Shards {
		if n > 0 && t.Shard(n) == nil && s.Nodes[0].Running() {
			spare++
		}
	}
	for range shards - len(t.Members()) - spare {
		_, err := m.StartShard(m.ctx, len(m.Shards))
		m.ok(err)
	}
	m.configureNodes(m.oracle.search("CONFIG GET notify-keyspace-events").At(1).String())
	co := m.coordinator()
	var job *reshard.Job
	m.ok(await(m.ctx, "the nodes have registered their settings", func(ctx context.Context) (err error) {
		job, err = co.Plan(ctx, reshard.Goal{Shards: shards})
		return err
	}))
	m.ok(co.Start(m.ctx, job, rate))
	m.runCoordinator(co)
	m.ok(await(m.ctx, "keys are being copied", func(ctx context.Context) error {
		moves, err := m.Etcd.Moves(ctx)
		begun := func(move etcdfence.Move) bool { return move.Progress.Keys > 0 || move.Phase == etcdfence.MoveMoved }
		if err == nil && !slices.ContainsFunc(moves, begun) && m.resharding() {
			err = errors.New("no move reports progress")
		}
		return err
	}))
}

// configureNodes sets notify-keyspace-events on all nodes.
func (m *model) configureNodes(events string) {
	t := m.client.topology()
	for number, s := range m.Shards {
		for _, n := range s.Nodes {
			if n.Running() && (t.Shard(number) == nil || t.Has(number)) {
				_, err := n.Do(m.ctx, "CONFIG", "SET", "notify-keyspace-events", events, "maxmemory", "1gb") // with a limit, primaries decide about new indexes
				m.ok(err)
			}
		}
	}
}

func (m *model) reshard() {
	m.finishResharding()
	m.compare()
	m.reshardTo((len(m.members())+m.rand.IntN(maxModelShards-1))%maxModelShards+1, oneOf[int64](m, slowRate, slowRate, 0))
}

// interruptResharding kills the coordinator. The moves that it has requested continue.
func (m *model) interruptResharding() {
	if run := m.running; run != nil {
		m.running = nil
		run.stop()
		if <-run.ended; !errors.Is(run.err, context.Canceled) {
			m.ok(run.err)
		}
	}
}

func (m *model) takeOver(claim func(*reshard.Coordinator) error) {
	m.interruptResharding()
	co := m.coordinator()
	if err := claim(co); !errors.Is(err, reshard.ErrNone) {
		m.ok(err)
		m.runCoordinator(co)
	}
}

// resumeResharding may change the rate, which restarts the copies.
func (m *model) resumeResharding() {
	rate := oneOf(m, nil, new(int64(2*slowRate)))
	m.takeOver(func(co *reshard.Coordinator) error { return co.Resume(m.ctx, rate) })
}

func (m *model) cancelResharding() {
	m.takeOver(func(co *reshard.Coordinator) error { return co.Cancel(m.ctx) })
	m.finishResharding()
}

func (m *model) finishResharding() {
	if m.running == nil {
		m.takeOver(func(co *reshard.Coordinator) error { return co.Resume(m.ctx, nil) })
	}
	if m.running != nil {
		<-m.running.ended
		m.interruptResharding()
	}
	m.client.disconnect()
}

// writeThroughHandover writes until slots have changed their owner, or for two seconds.
func (m *model) writeThroughHandover() {
	before := m.client.owners()
	for i := 0; i < 10 && maps.Equal(before, m.client.owners()); i++ {
		m.writeEvery(7 * time.Millisecond)
	}
}

// disrupt passes a random shard to fail, and waits until it is healthy again.
func (m *model) disrupt(fail func(s *Shard, primary *Node, epoch int64)) {
	resume := m.running != nil
	m.interruptResharding() // or the shard could be removed meanwhile
	number := oneOf(m, m.members()...)
	m.note("  shard %d", number)
	s := m.Shards[number]
	old, epoch := primary(m.t, s, 0)
	fail(s, old, epoch)
	s.StartAll()
	primary(m.t, s, epoch)
	m.ok(m.AwaitHealthy(m.ctx))
	if resume {
		m.takeOver(func(co *reshard.Coordinator) error { return co.Resume(m.ctx, nil) })
	}
}

func (m *model) failOver() {
	m.disrupt(func(s *Shard, _ *Node, epoch int64) {
		m.ok(s.Fence.RequestHandover(m.ctx, etcdfence.Handover{Epoch: epoch}))
		m.write()
	})
}

func (m *model) crashPrimary() {
	m.disrupt(func(_ *Shard, primary *Node, _ int64) { primary.Kill() })
}

func (m *model) crashShard() {
	m.disrupt(func(s *Shard, _ *Node, _ int64) {
		for _, n := range s.Nodes {
			n.Kill()
		}
	})
}
