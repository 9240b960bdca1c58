package sim

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/slot/migration"
	"github.com/redoubtdb/redoubt/internal/telemetry/insight"
	"github.com/redoubtdb/redoubt/node"
	"github.com/redoubtdb/redoubt/test/bubble"
	"github.com/redoubtdb/redoubt/test/faults/workload"
)

func useTinyBudgets(c *node.Config) {
	c.MaxMemoryClients, c.StoredReplyBudget = strconv.Itoa(tinyClientMemory), tinyStoredReplies
}

func TestSimulationWithTinyBudgets(t *testing.T) {
	simulateRounds(t, 4, func(seed uint64) plan { return withTinyBudgets(newPlan(seed)) }, wantFullBudgets)
}

func TestShardedSimulationWithTinyBudgets(t *testing.T) {
	simulateRounds(t, 1, func(seed uint64) plan { return withTinyBudgets(newShardedPlan(seed)) }, func(t *testing.T, r *result) {
		wantFullBudgets(t, r)
		if r.moves == 0 {
			t.Error("no slot has moved")
		}
	})
}

func wantFullBudgets(t *testing.T, r *result) {
	if err := checkBusy(r.queue); err != nil {
		t.Error(err)
	}
	t.Logf("%d jobs were delivered, %d pushes and pops got no reply, and clients waited %d times at one node", r.queue.Delivered(), r.queue.Unanswered(), r.queue.Waits())
}

// checkBusy requires that the workload has tested something.
func checkBusy(jobs *workload.Jobs) error {
	if jobs.Delivered() < 30 || jobs.Waits() < 100 {
		return fmt.Errorf("too little has happened: %d jobs were delivered, and clients waited %d times", jobs.Delivered(), jobs.Waits())
	}
	if turns, departures, empties := jobs.Checked(); min(turns, departures, empties) == 0 {
		return fmt.Errorf("too little was checked: %d turns, %d clients that gave up and %d empty replies", turns, departures, empties)
	}
	return nil
}

// infoNumber returns a field of a node's INFO.
func infoNumber(t *testing.T, n *Node, field string) int {
	t.Helper()
	info, err := n.Do(t.Context(), "INFO")
	_, rest, _ := strings.Cut(fmt.Sprint(info), "\n"+field+":")
	digits, _, _ := strings.Cut(rest, "\r")
	number, malformed := strconv.Atoi(digits)
	if err := cmp.Or(err, malformed); err != nil {
		t.Fatalf("%s of %s: %v", field, n.ID, err)
	}
	return number
}

// runJobs runs workload.Jobs at some ports during a scenario. It returns the damage, which includes any worker or
// producer whose connection was closed. So no missing job is excused.
func runJobs(t *testing.T, s *Shard, ports []workload.Target, scenario func()) (_ *workload.Jobs, damage error) {
	env := workload.NewEnv(targets(s), "", 1)
	env.Ports, env.Dial = ports, s.Process(clientHost, Cluster).Network.DialContext
	jobs := workload.NewJobs(env, tinyClientMemory)
	defer s.Fabric.Add(slowCommits)()

	ctx, stop := context.WithCancel(t.Context())
	var clients sync.WaitGroup
	clients.Go(func() { env.Run(ctx, []workload.Workload{jobs}) })
	scenario()
	stop()
	clients.Wait()

	c := env.NewClient()
	defer c.Close()
	if err := bounded(t.Context(), func(ctx context.Context) error { return jobs.Check(ctx, c) }); err != nil {
		t.Fatal(err)
	}
	if violations, _ := env.List(); len(violations) > 0 {
		damage = fmt.Errorf("%v", violations[0])
	}
	if n := jobs.Unanswered(); n > 0 {
		damage = errors.Join(damage, fmt.Errorf("%d pushes and pops got no reply", n))
	}
	return jobs, errors.Join(damage, checkNoEviction(t, s))
}

func checkNoEviction(t *testing.T, s *Shard) (damage error) {
	for _, n := range s.Nodes {
		if !n.Running() {
			continue
		}
		evicted, dropped := infoNumber(t, n, "evicted_clients"), infoNumber(t, n, "dropped_write_replies")
		if evicted+dropped > 0 {
			damage = errors.Join(damage, fmt.Errorf("%s has evicted %d clients, and dropped %d replies to writes", n.ID, evicted, dropped))
		}
	}
	return damage
}

// busyQueue is the scene of broken.UnawaitedMemory.
func busyQueue(s *scene) error {
	s.must("CONFIG", "SET", "maxmemory-clients", tinyClientMemory)
	jobs, damage := runJobs(s.t, s.Shard, nil, func() { time.Sleep(2 * time.Second) })
	if damage == nil {
		s.ok(checkBusy(jobs))
	}
	return damage
}

// The forwarding node survives, so no connection may be closed, and the jobs must add up exactly.
func TestBusyQueueLosesNoJobInFailovers(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		f := startForwarding(t, useTinyBudgets)
		_, epoch := primary(t, f.Shard, 0)
		work := func(at *Node) {
			time.Sleep(time.Second)
			if waits := infoNumber(t, at, "total_client_waits"); waits < 20 {
				t.Errorf("clients have waited only %d times at %s", waits, at.ID)
			}
			if err := checkNoEviction(t, f.Shard); err != nil {
				t.Error(err)
			}
		}
		jobs, damage := runJobs(t, f.Shard, []workload.Target{{ID: "via", Addr: f.via.PrimaryAddr}}, func() {
			work(f.primary)
			if err := f.Fence.RequestHandover(t.Context(), etcdfence.Handover{To: f.other.ID}); err != nil {
				t.Error(err)
			}
			next, epoch := primary(t, f.Shard, epoch)
			work(next)
			next.Kill()
			next, _ = primary(t, f.Shard, epoch)
			work(next)
		})
		if err := errors.Join(damage, checkBusy(jobs)); err != nil {
			t.Error(err)
		}
	})
}

// waitingRequests are those of each kind that must wait, with the start of their replies. The keys are in movingSlot.
var waitingRequests = [][2]string{
	{"LPOP {b}plain", "job"},
	{"BLPOP {b}blocking 0", "[{b}blocking job"},
	{`EVAL "return redis.call('LPOP', KEYS[1])" 1 {b}script`, "job"},
	{strings.TrimSuffix(encodeCommand("RPUSH", "{b}upload", strings.Repeat("x", tinyClientMemory/2)), "\r\n"), ":1"},
}

// storeJobs stores two jobs for each of those pops.
func storeJobs(c *commandtest.Talker) {
	for _, key := range []string{"plain", "blocking", "script"} {
		c.Expect([2]string{"EVAL \"local job = string.rep('job', 20000) return redis.call('RPUSH', KEYS[1], job, job)\" 1 {b}" + key, ":2"})
	}
}

// makeWait fills a primary's budget with clients that stall, which are evicted only after two seconds. It
// then sends waitingRequests to addr, and returns their clients.
func makeWait(t *testing.T, s *Shard, primary *Node, addr string) (clients []*commandtest.Talker) {
	for range waitingRequests {
		c := commandtest.Dialer{Dial: s.Admin.Network.DialContext, Lifetime: time.Hour}.Talk(t, addr)
		c.Expect([2]string{"PING", "+PONG"})
		clients = append(clients, c)
	}
	stalled := direct(t, s, primary)
	stalled.Expect([2]string{"SETRANGE {c}large 119999 x", ":120000"})
	stalled.Send(strings.Repeat("GET {c}large\r\n", 20))
	time.Sleep(settle)
	for range 3 { // these take the room that the pipeline leaves to others
		direct(t, s, primary).Send(strings.Repeat("GET {c}large\r\n", 20))
	}
	time.Sleep(settle)
	direct(t, s, primary).Send(waitingRequests[3][0][:tinyClientMemory/4]) // half an upload, which takes the overdraft
	time.Sleep(settle)

	before := infoNumber(t, primary, "waiting_for_memory")
	for i, c := range clients {
		c.Send(waitingRequests[i][0])
	}
	time.Sleep(settle)
	if n := infoNumber(t, primary, "waiting_for_memory") - before; n != len(clients) {
		t.Fatalf("only %d of %d requests wait", n, len(clients))
	}
	return clients
}

func TestWaitingRequestsSurviveAFailover(t *testing.T) {
	for name, c := range map[string]struct{ planned, forwarded bool }{
		"planned, forwarded": {true, true}, "planned, at the primary's port": {true, false}, "crash": {false, true},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				f := startForwarding(t, useTinyBudgets)
				_, epoch := primary(t, f.Shard, 0)
				storeJobs(f.connect())
				addr := f.primary.PrimaryAddr
				if c.forwarded {
					addr = f.via.PrimaryAddr
				}
				clients := makeWait(t, f.Shard, f.primary, addr)

				began := time.Now()
				if !c.planned {
					f.primary.Kill()
				} else if err := f.Fence.RequestHandover(t.Context(), etcdfence.Handover{To: f.other.ID}); err != nil {
					t.Fatal(err)
				}
				primary(t, f.Shard, epoch)
				for i, client := range clients {
					if got := client.Reply(); !strings.HasPrefix(got, waitingRequests[i][1]) {
						t.Errorf("%.40q was answered with %.40q", waitingRequests[i][0], got)
					}
				}
				if took := time.Since(began); c.planned && took > 2*settle {
					t.Errorf("the requests were answered %v after the planned failover began", took)
				}
				for _, key := range []string{"plain", "blocking", "script", "upload"} {
					f.connect().Expect([2]string{"LLEN {b}" + key, ":1"})
				}
			})
		})
	}
}

func TestWaitingRequestsHoldNoMove(t *testing.T) {
	withMoves(t, ShardedOptions{Shards: 2, Configure: useTinyBudgets}, func(c *moveTest) {
		source := c.primary(0)
		storeJobs(direct(c.t, c.Shards[0], source))
		clients := makeWait(c.t, c.Shards[0], source, source.Addr)

		released := c.when(0, migration.Released)
		id := c.request(0, 1, 0)
		c.wait(released)
		if evicted := infoNumber(c.t, source, "evicted_clients"); evicted > 0 {
			c.t.Errorf("the slot has moved only after %d clients were evicted", evicted)
		}

		for i, key := range []string{"plain", "blocking", "script", "upload"} {
			request, want := waitingRequests[i][0], waitingRequests[i][1]
			if got := clients[i].Reply(); !strings.HasPrefix(got, "-MOVED") {
				c.t.Errorf("%.40q was answered with %.40q at the source", request, got)
			}
			if got := direct(c.t, c.Shards[1], c.primary(1)).Get(request); !strings.HasPrefix(got, want) {
				c.t.Errorf("%.40q was answered with %.40q at the target", request, got)
			}
			c.want(1, "LLEN {b}"+key, "1")
		}
		if m := c.finish(id, etcdfence.MoveDone); m.Reason != "" {
			c.t.Errorf("an attempt was aborted: %s", m.Reason)
		}
	})
}

// The job is too large for the next primary to repeat its reply.
func TestPlannedFailoverWaitsForAPausedWorker(t *testing.T) {
	const size = 12 << 20
	for name, c := range map[string]struct {
		forwarded bool
		pause     time.Duration
		dropped   int
	}{
		"at the primary's port": {pause: 20 * time.Second}, "forwarded": {forwarded: true, pause: 20 * time.Second},
		"for over a minute": {pause: 70 * time.Second, dropped: 1},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				f := startForwarding(t, func(*node.Config) {})
				_, epoch := primary(t, f.Shard, 0)
				f.connect().Expect([2]string{fmt.Sprintf(`EVAL "return redis.call('RPUSH', 'jobs', string.rep('j', %d))" 0`, size), ":1"})
				addr := f.primary.PrimaryAddr
				if c.forwarded {
					addr = f.via.PrimaryAddr
				}
				worker := commandtest.Dialer{Dial: f.Admin.Network.DialContext, Lifetime: time.Hour}.Talk(t, addr)
				worker.Send("RPOP jobs")
				time.Sleep(settle)

				if err := f.Fence.RequestHandover(t.Context(), etcdfence.Handover{To: f.other.ID}); err != nil {
					t.Fatal(err)
				}
				primary(t, f.Shard, epoch)
				time.Sleep(c.pause)
				if dropped := infoNumber(t, f.primary, "dropped_write_replies"); dropped != c.dropped {
					t.Fatalf("%d replies were dropped", dropped)
				}
				if c.dropped > 0 {
					return
				}
				if got := worker.Reply(); len(got) != size {
					t.Errorf("the worker got %.40q", got)
				}
				worker.Expect([2]string{"RPUSH jobs next", ":1"})
			})
		})
	}
}

// A rolling restart stops the former primary right after the failover.
func TestShutdownWaitsForAPausedWorker(t *testing.T) {
	const size = 12 << 20
	for name, c := range map[string]struct{ forwarded, reads bool }{
		"at the primary's port": {reads: true}, "forwarded": {forwarded: true, reads: true}, "that never reads": {},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				f := startForwarding(t, func(*node.Config) {})
				f.connect().Expect([2]string{fmt.Sprintf(`EVAL "return redis.call('RPUSH', 'jobs', string.rep('j', %d))" 0`, size), ":1"})
				addr := f.primary.PrimaryAddr
				if c.forwarded {
					addr = f.via.PrimaryAddr
				}
				worker := commandtest.Dialer{Dial: f.Admin.Network.DialContext, Lifetime: time.Hour}.Talk(t, addr)
				worker.Send("RPOP jobs")
				time.Sleep(settle)

				began, limit := time.Now(), 30*time.Second // after which an agent kills the node
				var stopping sync.WaitGroup
				stopping.Go(f.primary.Stop)
				time.Sleep(15 * time.Second)
				if c.reads {
					if got := worker.Reply(); len(got) != size {
						t.Errorf("the worker got %.40q", got)
					}
					limit = 18 * time.Second
				}
				stopping.Wait()
				if took := time.Since(began); took > limit {
					t.Errorf("the node exited after %v", took)
				}
				err := f.primary.last.node.Close() // returns the first call's result
				if reported := err != nil && strings.HasPrefix(err.Error(), insight.DroppedAtShutdown); reported == c.reads {
					t.Errorf("the node exited with the error %v", err)
				}
			})
		})
	}
}
