package restore

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"path"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/test/sim"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// A client writes at random while the cluster is sharded, grows, and loses shard 0. After each change, restores to
// random earlier moments run in all modes and through faults. The model knows only what the client has written.
func TestShardedRestoreEqualsModel(t *testing.T) {
	testenv.Extended(t)
	runClusterModel(t, 0, 1)
}

func TestShardedRestoreEqualsModelAtLength(t *testing.T) {
	testenv.Exhaustive(t)
	runClusterModel(t, 1, 4)
}

func runClusterModel(t *testing.T, from, to uint64) {
	seen := map[string]int{}
	for seed := from; seed < to; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			inCluster(t, sim.ShardedOptions{Seed: seed, Etcds: []string{"second"}[:seed%2]}, func(_ *testing.T, c *cluster) {
				(&clusterModel{cluster: c, rand: rand.New(rand.NewPCG(seed, 0)), now: sets{}, seen: seen}).run()
			})
		})
	}
	wantAllSeen(t, seen)
}

type pastState struct {
	at   time.Time
	data sets
}

type clusterModel struct {
	*cluster
	rand *rand.Rand
	seen map[string]int

	// While the writer runs, these belong to it.
	now     sets
	written map[string]bool // since the plan; nil: there is none
	past    []pastState
	writes  int
}

func (m *clusterModel) run() {
	m.batchKeys = 3
	grow := func(to int, added ...int) {
		for _, shard := range added {
			_, err := m.StartShard(m.ctx, shard)
			m.must(err)
		}
		m.must(m.reshardTo(to))
	}
	m.writing(func() { time.Sleep(time.Second) })
	unsharded := m.past[len(m.past)-1]
	for round, change := range []func(){func() { grow(3, 1, 2) }, func() { m.remove(0, 2) }, func() { grow(3, 3); m.must(m.reshardTo(2)) }} {
		before := len(m.past)
		m.writing(change)
		for i, to := range []pastState{m.past[before+m.rand.IntN(len(m.past)-before)], unsharded, m.past[m.rand.IntN(len(m.past))]} {
			m.snapshot(m.members()[m.rand.IntN(2)], 0)
			m.Hold = int64(m.rand.IntN(2)) * defaultHold
			m.budget = []int64{tinyBudget, defaultBudget}[(round+i)%2]
			req := Request{At: to.at, Mode: []Mode{Missing, Overwrite, Exact}[(round+i)%3], Match: []string{[]string{"*", "k*[0-6]"}[m.rand.IntN(2)]}}
			m.restoreThrough(req, to.data, []string{"crash", "failover", "interruption"}[(2*round+i)%3])
		}
	}
}

// writing runs the writer during some work.
func (m *clusterModel) writing(work func()) {
	ctx, stop := context.WithCancel(m.ctx)
	var writer sync.WaitGroup
	defer writer.Wait()
	defer stop()
	r := rand.New(rand.NewPCG(m.rand.Uint64(), 0))
	writer.Go(func() {
		for ctx.Err() == nil {
			if m.write(r); m.written == nil {
				m.past = append(m.past, pastState{m.moment(), maps.Clone(m.now)})
			}
			time.Sleep(time.Duration(r.IntN(20)) * time.Millisecond)
		}
	})
	work()
}

// write repeats an idempotent write until a shard takes it. After a plan it replaces whole keys, so that the outcome does
// not depend on whether the restore came first.
func (m *clusterModel) write(r *rand.Rand) {
	m.writes++
	key, member := fmt.Sprint("k", r.IntN(80)), fmt.Sprintf("%05d", m.writes)
	commands := []string{"SADD " + key + " " + member}
	switch {
	case r.IntN(3) == 0:
		commands = []string{"MULTI", commands[0], "DEL " + key, "EXEC"}
		delete(m.now, key)
	case m.written != nil:
		commands, m.now[key] = []string{"MULTI", "DEL " + key, commands[0], "EXEC"}, member
	default:
		m.now[key] = strings.TrimSpace(m.now[key] + " " + member)
	}
	if m.written != nil {
		m.written[key] = true
	}
	for {
		top, _ := m.Etcd.Topology(m.ctx) // it fails only with the context
		for _, shard := range top.Members() {
			if _, err := m.send(shard, commands...); err == nil {
				return
			}
		}
		if backoff.Sleep(m.ctx, 50*time.Millisecond) != nil {
			return
		}
	}
}

// changesTo returns what each key is to become; "" means deleted.
func changesTo(then, now sets, req Request) sets {
	want := sets{}
	for key, was := range then {
		if is := now[key]; is == "" || is != was && req.Mode != Missing {
			want[key] = was
		}
	}
	for key := range now {
		if then[key] == "" && req.Mode == Exact {
			want[key] = ""
		}
	}
	maps.DeleteFunc(want, func(key, _ string) bool { ok, _ := path.Match(req.Match[0], key); return !ok })
	return want
}

func (m *clusterModel) restoreThrough(req Request, then sets, fault string) {
	p, want := m.plan(req), changesTo(then, m.now, req)
	if p.Summary.Steps() != len(want) {
		m.t.Fatalf("planned %+v, want %q", p.Summary, want)
	}
	var result Result
	m.written = map[string]bool{}
	m.writing(func() {
		time.Sleep(200 * time.Millisecond)
		result = m.applyThrough(p, fault)
	})
	m.must(m.AwaitHealthy(m.ctx))
	for key, value := range want {
		if !m.written[key] {
			m.now[key] = value
		}
	}
	maps.DeleteFunc(m.now, func(_, value string) bool { return value == "" })
	m.written = nil
	m.expect(m.now)
	if stored, err := m.Status(m.ctx); result.State != Finished || result.Done() != len(want) || len(want) > 0 && fmt.Sprint(stored) != fmt.Sprint(&result.Status) {
		m.t.Fatalf("the shards have stored %+v, %v; Apply returned %+v", stored, err, result.Status)
	}
	countOutcomes(m.seen, result.Status)
}

// applyThrough applies a plan, with a fault soon after a random shard's first batch has started.
func (m *clusterModel) applyThrough(p *Plan, fault string) Result {
	ctx, interrupt := context.WithCancel(m.ctx)
	defer interrupt()
	var faults sync.WaitGroup
	step, inject := 0, func() {}
	if len(p.parts) > 0 {
		victim := m.rand.IntN(len(p.parts))
		for _, pt := range p.parts[:victim] {
			step += pt.count
		}
		shard := m.Shards[p.parts[victim].now.Shard]
		defer shard.StartAll()
		primary, _, err := shard.AwaitPrimary(m.ctx, 0)
		m.must(err)
		inject = injector(&faults, time.Duration(m.rand.IntN(2000))*time.Microsecond, fault, primary, interrupt)
	}
	result, err := p.Apply(ctx, injectAt(int64(step), inject, func() { m.seen[fault]++ }))
	if faults.Wait(); errors.Is(err, context.Canceled) {
		m.seen[fault]++
		if result, err = m.resume(); errors.Is(err, ErrNone) { // only the last reply was lost
			result, err = p.Apply(m.ctx, nil)
		}
	}
	m.must(err)
	return result
}
