package spread

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/reconcile"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/test/bubble"
	"github.com/redoubtdb/redoubt/test/sim/world"
)

var one, ample = Room{1, 1}, Room{9, 9}

// machines run tasks that take a minute, and print their machine's name.
type machines struct {
	t      *testing.T
	world  *world.World
	leader *Pool
	fence  reconcile.Fence
	lease  clientv3.LeaseID
	unfit  atomic.Bool // for all helpers

	mu            sync.Mutex
	running, most map[string]int
	fences        []reconcile.Fence // of all executions
}

func withLeader(t *testing.T, free Room, test func(*testing.T, *machines)) {
	bubble.Test(t, func(t *testing.T) {
		m := &machines{t: t, world: world.New(t, 1), running: map[string]int{}, most: map[string]int{}}
		m.leader, _ = m.add("leader", "1", free)
		lease, err := m.leader.cfg.Etcd.Grant(t.Context(), 3600)
		if err != nil {
			t.Fatal(err)
		}
		put, err := m.leader.cfg.Etcd.Put(t.Context(), "elected", "", clientv3.WithLease(lease.ID))
		if err != nil {
			t.Fatal(err)
		}
		m.lease, m.fence = lease.ID, reconcile.Fence{Key: "elected", CreateRevision: put.Header.Revision}
		test(t, m)
	})
}

func (m *machines) add(name, version string, free Room) (*Pool, *world.Process) {
	process := m.world.Process(name, "any")
	p := New(Config{
		ID: name, Version: version, Etcd: process.Etcd, Logger: slog.New(slog.DiscardHandler), Free: func() Room { return free },
		Execute: func(ctx context.Context, f reconcile.Fence, task Task) ([]byte, error) {
			if name == "broken" {
				return nil, reconcile.ErrPermanent
			}
			m.count(name, 1, f)
			defer m.count(name, -1)
			if task.Progress != nil {
				task.Progress("halfway on " + name)
			}
			return []byte(name), backoff.Sleep(ctx, time.Minute)
		},
	})
	p.Fit = func() bool { return !m.unfit.Load() }
	go p.Help(m.t.Context()) // the bubble waits for it
	return p, process
}

func (m *machines) count(name string, n int, fences ...reconcile.Fence) (running int, all []reconcile.Fence) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.running[name] += n
	m.most[name], m.fences = max(m.most[name], m.running[name]), append(m.fences, fences...)
	return m.running[name], m.fences
}

func (m *machines) run(cluster string) (string, error) {
	out, err := m.leader.Run(m.t.Context(), m.fence, Task{Cluster: cluster, Needs: one})
	return string(out), err
}

// runMany checks that each of some tasks runs once, and how many ran on each machine at a time.
func (m *machines) runMany(tasks int, want map[string]int) {
	var all sync.WaitGroup
	for i := range tasks {
		all.Go(func() {
			if on, err := m.run(fmt.Sprint(i)); err != nil || want[on] == 0 {
				m.t.Errorf("task %d ran on %q: %v", i, on, err)
			}
		})
	}
	if all.Wait(); !maps.Equal(m.most, want) || len(m.fences) != tasks {
		m.t.Errorf("%d executions, at a time %v, want %d and %v", len(m.fences), m.most, tasks, want)
	}
	if left, err := m.leader.cfg.Etcd.Get(m.t.Context(), tasksPrefix, clientv3.WithPrefix()); err != nil || left.Count > 0 {
		m.t.Errorf("left in etcd: %v, %v", left, err)
	}
}

func TestProgressOfAHelperReachesTheLeader(t *testing.T) {
	withLeader(t, Room{}, func(t *testing.T, m *machines) {
		m.add("helper", "1", ample)
		var last string
		_, err := m.leader.Run(t.Context(), m.fence, Task{Cluster: "shop", Needs: one, Progress: func(text string) { last = text }})
		if err != nil || last != "halfway on helper" {
			t.Errorf("the last progress is %q: %v", last, err)
		}
	})
}

func TestTasksSpreadWithinMemoryAndDisk(t *testing.T) {
	withLeader(t, ample, func(_ *testing.T, m *machines) {
		for name, free := range map[string]Room{"large": ample, "small": {1, 9}, "no-memory": {0, 9}, "no-disk": {9, 0}} {
			m.add(name, "1", free)
		}
		m.add("newer", "2", ample)
		m.runMany(12, map[string]int{"leader": 2, "large": 2, "small": 1})
	})
}

func TestLeaderWithoutRoomIsTheLastResort(t *testing.T) {
	withLeader(t, Room{}, func(_ *testing.T, m *machines) { m.runMany(3, map[string]int{"leader": 1}) })
	withLeader(t, Room{}, func(_ *testing.T, m *machines) {
		m.add("helper", "1", one)
		m.runMany(3, map[string]int{"helper": 1})
	})
}

func TestHelpersFailureIsRetriedOnTheLeader(t *testing.T) {
	withLeader(t, Room{}, func(t *testing.T, m *machines) {
		m.add("broken", "1", ample)
		if _, err := m.run("shop"); err == nil || errors.Is(err, reconcile.ErrPermanent) || !strings.Contains(err.Error(), "broken") {
			t.Errorf("got %v", err)
		}
		for _, cluster := range []string{"while it rests", "shop"} {
			if on, err := m.run(cluster); on != "leader" || err != nil {
				t.Errorf("%s: ran on %q: %v", cluster, on, err)
			}
		}
	})
}

func TestLeadersFailureIsRetriedOnAHelper(t *testing.T) {
	withLeader(t, ample, func(t *testing.T, m *machines) {
		m.leader.cfg.Execute = func(context.Context, reconcile.Fence, Task) ([]byte, error) { return nil, errors.New("bad disk") }
		for range 2 { // no helper takes the retry
			if _, err := m.run("shop"); fmt.Sprint(err) != "on control plane leader: bad disk" {
				t.Errorf("got %v", err)
			}
		}
		m.add("helper", "1", ample)
		if on, err := m.run("shop"); on != "helper" || err != nil {
			t.Errorf("ran on %q: %v", on, err)
		}
	})
}

func TestOnlyTheFailedPartIsKeptOnTheLeader(t *testing.T) {
	withLeader(t, Room{}, func(t *testing.T, m *machines) {
		run := func(part, want string) {
			if on, err := m.leader.Run(t.Context(), m.fence, Task{Cluster: "shop", Part: part, Needs: one}); string(on) != want {
				t.Errorf("part %s ran on %q, want %q: %v", part, on, want, err)
			}
		}
		m.add("broken", "1", ample)
		run("0", "")
		m.add("helper", "1", ample)
		run("1", "helper")
		run("0", "leader")
	})
}

func TestHelperIsFencedAndStops(t *testing.T) {
	for name, fault := range map[string]func(*machines, *world.Process){
		"it is cut off": func(_ *machines, helper *world.Process) { helper.Kill() },
		"the term ends": func(m *machines, _ *world.Process) { _, _ = m.leader.cfg.Etcd.Revoke(m.t.Context(), m.lease) },
	} {
		withLeader(t, Room{}, func(t *testing.T, m *machines) {
			_, helper := m.add("helper", "1", ample)
			time.AfterFunc(5*time.Second, func() { fault(m, helper) })
			_, err := m.run("shop")
			_, fences := m.count("helper", 0)
			if fenced := fences[0].Check(t.Context(), m.leader.cfg.Etcd); !errors.Is(err, ErrLost) || !errors.Is(fenced, reconcile.ErrDeposed) {
				t.Errorf("%s: got %v, and from the fence %v", name, err, fenced)
			}
			time.Sleep(claimSeconds * time.Second)
			if running, _ := m.count("helper", 0); running > 0 {
				t.Errorf("%s: the task still runs", name)
			}
		})
	}
}

func TestUnfitHelperRunsNothing(t *testing.T) {
	withLeader(t, Room{}, func(t *testing.T, m *machines) {
		m.add("helper", "1", ample)
		time.AfterFunc(5*time.Second, func() { m.unfit.Store(true) })
		if _, err := m.run("shop"); !strings.Contains(fmt.Sprint(err), "unfit") {
			t.Errorf("the running task: %v", err)
		}
		time.Sleep(2 * restFor)
		if on, err := m.run("another"); on != "leader" || err != nil {
			t.Errorf("ran on %q: %v", on, err)
		}
	})
}
