package server

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/internal/resp"
	"github.com/redoubtdb/redoubt/node/flow"
)

// closers close each gate at which a pop of testJob bytes waits, and return what opens it.
var closers = map[string]func(*served) (open func()){
	"memory": func(s *served) func() {
		var hog flow.Account
		hog.Open(s.memory)
		hog.AddUnsent(2 * testBudget)
		return hog.Close
	},
	"replies to writes": func(s *served) func() {
		var hog flow.Account
		hog.Open(s.memory)
		hog.SendsWrite(true)
		hog.AddUnsent(testBudget)
		return hog.Close
	},
	"stalled commits": func(s *served) func() {
		s.log.Stall()
		return s.log.Release
	},
	"append queue": func(s *served) func() {
		s.log.Filled.Store(true)
		return func() { s.log.Filled.Store(false) }
	},
	"log head": func(s *served) func() {
		s.log.Throttled.Store(true)
		return func() { s.log.Throttled.Store(false) }
	},
}

func atEachGate(t *testing.T, test func(t *testing.T, s *served, closeGate func() (open func()))) {
	for name, closer := range closers {
		t.Run(name, func(t *testing.T) {
			underBudget(t, func(t *testing.T, s *served) {
				test(t, s, func() func() { return closer(s) })
			})
		})
	}
}

// pushJobs adds jobs of 100001, 100002, ... bytes to the list q.
func (s *served) pushJobs(n int) {
	s.peer().do(eachElement(n, 0, "redis.call('RPUSH', 'q', string.rep('v', 100000+i))"), "$-1")
}

// wantSilence requires that no reply arrives for some time.
func (p *peer) wantSilence(d time.Duration) {
	p.t.Helper()
	noError(p.t, p.SetReadDeadline(time.Now().Add(d)))
	if got, err := p.r.Peek(1); err == nil {
		p.t.Errorf("got a reply that begins with %q", got)
	}
	noError(p.t, p.SetReadDeadline(time.Time{}))
}

func TestBlockingPopTimesOutOnlyWithoutElements(t *testing.T) {
	atEachGate(t, func(t *testing.T, s *served, closeGate func() func()) {
		s.pushJobs(2)
		open := closeGate()
		var workers []*peer
		for _, pop := range []string{"BLPOP q 0.2", "BLPOP q 0.1", "BLPOP other q 0.1", "BLPOP q 0"} {
			workers = append(workers, s.peer().sendAndSettle(pop))
		}
		s.peer().do("BLPOP other 0.1", "*-1")
		workers[2].wantSilence(time.Second)
		workers[0].Close()
		synctest.Wait()

		open()
		workers[1].want("q (100001)")
		workers[2].want("q (100002)")
		workers[3].wantSilence(time.Second)
	})
}

func TestBlockedClientsGetWhatArrivesWhileTheirKeyWaits(t *testing.T) {
	for pop, push := range map[string]string{
		"BRPOP q 0.5":                                "RPUSH q",
		"BLMOVE q taken LEFT LEFT 0.5":               "RPUSH q",
		"BZPOPMIN q 0.5":                             "ZADD q 1",
		"XREADGROUP GROUP g c BLOCK 500 STREAMS s >": "XADD s 1-0 f",
	} {
		request := fmt.Sprint("*", strings.Count(push, " ")+2)
		for _, word := range append(strings.Fields(push), strings.Repeat("v", 100000)) {
			request += fmt.Sprintf("\r\n$%d\r\n%s", len(word), word)
		}
		for _, gate := range []string{"memory", "replies to writes", "stalled commits"} {
			t.Run(pop+" at "+gate, func(t *testing.T) {
				underBudget(t, func(t *testing.T, s *served) {
					s.askAll("XGROUP CREATE s g 0 MKSTREAM")
					first, second := s.peer().sendAndSettle(pop), s.peer().sendAndSettle(pop)
					open := closers[gate](s)
					s.peer().sendAndSettle(request)
					first.wantSilence(time.Second)
					second.wantSilence(time.Second)

					open()
					if got := first.reply(); !strings.Contains(got, "(100000)") {
						t.Errorf("the first worker got %q", got)
					}
					second.want("*-1")
				})
			})
		}
	}
}

func TestLateClientsLearnThatTheirKeyIsGone(t *testing.T) {
	for _, change := range []string{"DEL q", "SET q text"} {
		underBudget(t, func(t *testing.T, s *served) {
			s.pushJobs(1)
			defer closers["replies to writes"](s)()
			worker := s.peer().sendAndSettle("BLPOP q 0.1")
			worker.wantSilence(time.Second)
			s.askAll(change)
			noError(t, worker.SetDeadline(time.Now().Add(time.Second)))
			worker.want("*-1")
		})
	}
}

func TestLateClientWaitsForTheEndOfAPause(t *testing.T) {
	underBudget(t, func(t *testing.T, s *served) {
		s.pushJobs(1)
		open := closers["append queue"](s)
		first, second := s.peer().sendAndSettle("BLPOP q 1"), s.peer().sendAndSettle("BLPOP q 1")
		s.peer().do("CLIENT PAUSE 3000 WRITE", "+OK")
		open()
		first.wantSilence(2 * time.Second)
		first.want("q (100001)")
		second.want("*-1")
	})
}

func TestWritesRunInOrderUnlessTheirClientHasLeft(t *testing.T) {
	atEachGate(t, func(t *testing.T, s *served, closeGate func() func()) {
		s.pushJobs(5)
		open := closeGate()
		var workers []*peer
		for range 4 {
			workers = append(workers, s.peer().sendAndSettle("LPOP q"))
		}
		workers[1].Close()
		synctest.Wait()
		s.peer().do("EXISTS other", ":0")

		open()
		for i, w := range []*peer{workers[0], workers[2], workers[3]} {
			w.want(fmt.Sprintf("(%d)", 100001+i))
		}
		s.peer().do("LLEN q", ":2")
	})
}

// The node does not read a client that has too many replies waiting for a commit.
func TestPipelineStopsIfItsClientLeftDuringASlowCommit(t *testing.T) {
	underBudget(t, func(t *testing.T, s *served) {
		s.peer().do(eachElement(2, 2*maxHeld/3*2, "redis.call('RPUSH', 'q', v)"), "$-1")
		s.log.Hold()
		replies := s.sendAndEnd(Arrival{}, "LPOP q;LPOP q", io.EOF)
		time.Sleep(longWait)
		s.log.Release()
		if got := replies(); !strings.HasSuffix(got, errNotRun) {
			t.Errorf("the replies end with %q", got[len(got)-20:])
		}
		s.peer().do("LLEN q", ":1")
	})
}

func TestRefusalWaitsWhileTheLogIsAboutToHaveRoom(t *testing.T) {
	underBudget(t, func(t *testing.T, s *served) {
		s.log.Refuse(command.Error("LOGFULL no room"))
		open := closers["log head"](s)
		single, transaction := s.peer().sendAndSettle("SET k v"), s.peer()
		transaction.do("MULTI", "+OK")
		transaction.sendAndSettle("SET k v")
		s.log.Refuse(nil)
		open()
		single.want("+OK")
		transaction.want("+QUEUED")
	})
}

// keepBusy runs slow clients that repeat their requests until stop is called. served counts the last of those requests.
func (s *served) keepBusy(clients int, requests ...string) (served *atomic.Int64, stop func()) {
	var wg sync.WaitGroup
	var stopped atomic.Bool
	served = new(atomic.Int64)
	for n := range clients {
		// If all read at the same instant, the budget would be empty for a moment, and any newcomer could pass.
		p, pause := s.peer(), 100*time.Millisecond+time.Duration(n)*1013*time.Microsecond
		wg.Go(func() {
			for !stopped.Load() {
				for i, request := range requests {
					p.send(request)
					if i == len(requests)-1 {
						_, _ = p.r.Peek(1)
						served.Add(1)
						time.Sleep(pause)
					}
					p.reply()
				}
			}
		})
	}
	time.Sleep(time.Second)
	return served, func() {
		stopped.Store(true)
		wg.Wait()
	}
}

// The small replies make each large one look probably small.
func TestLightLaneDoesNotStarveOthers(t *testing.T) {
	const clients = 40
	underBudget(t, func(t *testing.T, s *served) {
		s.askAll(eachElement(1, testJob, "redis.call('HSET', 'h', 'f', v)"), "HSET small f v", "SETRANGE k 99999 x")
		requests := append(strings.Split(strings.Repeat("HGETALL small;", 8), ";")[:8], "HGETALL h")
		served, stop := s.keepBusy(clients, requests...)
		defer stop()

		p := s.peer()
		noError(t, p.SetDeadline(time.Now().Add(10*time.Second))) // in virtual time
		for range 5 {
			before := served.Load()
			p.do("GET k", "(100000)")
			if others := served.Load() - before; others > clients {
				t.Fatalf("%d others were served first", others)
			}
		}
	})
}

// Small GETs say nothing about a client's other replies, so these readers do not share the lane of scripts.
func TestScriptsStayQuickNextToLargeReaders(t *testing.T) {
	underBudget(t, func(t *testing.T, s *served) {
		s.askAll(eachElement(1, testJob, "redis.call('HSET', 'h', 'f', v)"))
		requests := append(strings.Split(strings.Repeat("GET small;", 8), ";")[:8], "HGETALL h")
		_, stop := s.keepBusy(40, requests...)
		defer stop()

		p, began := s.peer(), time.Now()
		for range 20 {
			p.do(`EVAL "return redis.call('INCR', 'n') > 0" 0`, ":1")
		}
		if waited := time.Since(began); waited > 200*time.Millisecond || s.Waiting() == 0 {
			t.Errorf("the scripts took %v, and %d readers wait", waited, s.Waiting())
		}
	})
}

func TestKeyKeepsItsTurnWhileWorkersReconnect(t *testing.T) {
	for _, away := range []time.Duration{0, 300 * time.Millisecond} {
		underBudget(t, func(t *testing.T, s *served) {
			s.askAll(fmt.Sprint("SETRANGE k ", testJob, " x"))
			s.pushJobs(3)
			_, stop := s.keepBusy(60, "GET k")
			defer stop()

			attempts := 0
			for jobs := 0; jobs < 3 && attempts < 100; attempts++ {
				p := s.peer()
				noError(t, p.SetDeadline(time.Now().Add(130*time.Millisecond)))
				p.send("BLPOP q 1")
				jobs += strings.Count(p.reply(), "q (1000")
				p.Close()
				time.Sleep(away)
			}
			if attempts <= 3 || attempts == 100 {
				t.Errorf("three jobs took %d attempts, %v apart", attempts, away)
			}
		})
	}
}

// Otherwise a busy key would stay ahead of all other clients.
func TestKeyHasOneTurnForEachClient(t *testing.T) {
	underBudget(t, func(t *testing.T, s *served) {
		s.pushJobs(4)
		open := closers["log head"](s)
		var workers []*peer
		for _, pop := range []string{"BLMOVE q taken LEFT LEFT 0", "LPOP q", "BLMOVE q taken LEFT LEFT 0", "LPOP q"} {
			workers = append(workers, s.peer().sendAndSettle(pop))
		}
		open()
		for i, w := range workers {
			w.want(fmt.Sprintf("(%d)", 100001+i))
		}
	})
}

// pauseWorkers has each of so many workers ask for a job, which it does not read.
func (s *served) pauseWorkers(n, size int, pop string) (workers []*peer) {
	s.peer().do(eachElement(n, size, "redis.call('RPUSH', 'q', v)"), "$-1")
	for range n {
		workers = append(workers, s.peer().sendAndSettle(pop))
	}
	return workers
}

func TestPausedWorkersLoseNoJobAndStopNoReader(t *testing.T) {
	for _, size := range []int{testBudget / 5, testBudget - testBudget/16} {
		for _, pop := range []string{"LPOP q", "BLPOP q 1", `EVAL "return redis.call('LPOP', 'q')" 0`} {
			underBudget(t, func(t *testing.T, s *served) {
				other := s.peer()
				other.do("SETRANGE k 999999 x", ":1000000")
				workers := s.pauseWorkers(8, size, pop)

				for began := time.Now(); time.Since(began) < flow.WritePatience-flow.Patience; time.Sleep(time.Second) {
					asked := time.Now()
					other.do("GET k", "(1000000)")
					other.do("SET small v", "+OK")
					if waited := time.Since(asked); waited > flow.Patience {
						t.Fatalf("%s of %d bytes: a reader waited for %v", pop, size, waited)
					}
					s.wantWithinBudget(int64(size))
				}

				var wg sync.WaitGroup
				for _, w := range workers {
					wg.Go(func() {
						if got := w.reply(); !strings.HasSuffix(got, fmt.Sprintf("(%d)", size)) {
							t.Errorf("%s of %d bytes got %q", pop, size, got)
						}
					})
				}
				wg.Wait()
				s.wantNoLosses()
			})
		}
	}
}

func TestPausedWorkersStopNoSmallScriptAndNoMixedClient(t *testing.T) {
	underBudget(t, func(t *testing.T, s *served) {
		s.askAll("SETRANGE k 999999 x", "SETRANGE once 599999 x")
		s.pauseWorkers(4, testBudget/5, "LPOP q")
		began, p := time.Now(), s.peer()

		p.do(`EVAL "return redis.call('GETDEL', 'once')" 0`, "(600000)") // it uses up the share of the light lane
		s.peer().do(`EVAL "return redis.call('INCR', 'n')" 0`, ":1")
		p.sendAndSettle("GET k\r\nSET a b\r\nGET k")
		for _, want := range []string{"(1000000)", "+OK", "(1000000)"} {
			p.want(want)
		}
		if waited := time.Since(began); waited > flow.Patience {
			t.Errorf("they have waited for %v", waited)
		}
	})
}

func TestPausedScriptsStopNoOtherScript(t *testing.T) {
	underBudget(t, func(t *testing.T, s *served) {
		s.pauseWorkers(4, fillerSize, `EVAL "return redis.call('LPOP', 'q')" 0`)
		began := time.Now()
		s.peer().do(`EVAL "return redis.call('INCR', 'n')" 0`, ":1")
		if waited := time.Since(began); waited > flow.Patience {
			t.Errorf("the script has waited for %v", waited)
		}
	})
}

func TestLargeJobInAnotherKeyStopsNoWorker(t *testing.T) {
	underBudget(t, func(t *testing.T, s *served) {
		both, single := s.peer().sendAndSettle("BLPOP q small 0"), s.peer().sendAndSettle("BLPOP small 1")
		open := closers["replies to writes"](s)
		s.askAll("*3\r\n$5\r\nRPUSH"+setOfSize("q", testJob)[len("*3\r\n$3\r\nSET"):], "RPUSH small a b")
		synctest.Wait()
		s.peer().do("LLEN small", ":1")
		single.want("small a")
		open()
		both.want("q (400000)")
	})
}

func TestPausedWorkerIsClosedOnceOthersHaveWaitedLong(t *testing.T) {
	underBudget(t, func(t *testing.T, s *served) {
		s.pauseWorkers(2, testBudget/3, "LPOP q")
		s.pushJobs(1)
		s.peer().sendAndSettle("BLPOP q 0").Close()
		time.Sleep(10 * flow.WritePatience)
		s.wantNoLosses()

		// Only the time counts in which a client waits. Its timeout does not divide WritePatience, because a client
		// that leaves at the very instant of its turn may lose the job.
		const timeout = 7 * time.Second
		var waited time.Duration
		for range 2 * flow.WritePatience / timeout {
			p, began := s.peer(), time.Now()
			noError(t, p.SetDeadline(began.Add(timeout)))
			p.send("LPOP q")
			got := p.reply()
			waited += time.Since(began)
			p.Close()
			if got == "(100001)" {
				break
			}
			time.Sleep(timeout)
		}
		synctest.Wait() // the evicted connection counts its loss as it closes
		if (waited-flow.WritePatience).Abs() > 5*time.Second || s.Evicted() != 1 || s.DroppedWrites() != 1 {
			t.Errorf("after waits of %v, %d clients were evicted, %d without a write's reply", waited, s.Evicted(), s.DroppedWrites())
		}
	})
}

// An operator, or a gate, may look at the budget at any moment.
func TestReplyCountsOnceWithTheSizeOfItsBuffer(t *testing.T) {
	for _, pop := range []string{"LPOP q", "BLPOP q 0"} {
		for _, size := range []int{100_000, 1_100_000} {
			underBudget(t, func(t *testing.T, s *served) {
				// The budget asks for its limit after each increase.
				var mu sync.Mutex
				var counted []int64
				s.memory = flow.NewBudget(func() int64 {
					mu.Lock()
					defer mu.Unlock()
					if n := s.memory.Replies(); n > int64(size)/2 {
						counted = append(counted, n)
					}
					return testBudget
				}, func() {})
				s.engine.Flow.Memory = s.memory
				var hog flow.Account // while half is free, a connection also keeps its empty buffer
				hog.Open(s.memory)
				hog.Weigh(testBudget/2, 0)
				defer hog.Close()

				push := eachElement(1, size, "redis.call('RPUSH', 'q', v)")
				producer, worker := s.peer(), s.peer()
				if pop == "LPOP q" {
					producer.do(push, "$-1")
				}
				worker.sendAndSettle(pop)
				if pop != "LPOP q" {
					producer.do(push, "$-1")
				}
				synctest.Wait()
				if least, most := slices.Min(counted), slices.Max(counted); least < int64(size) || most > least+least/8 {
					t.Errorf("%s of %d bytes has counted as %d to %d", pop, size, least, most)
				}
			})
		}
	}
}

func TestPooledBufferIsDroppedWhileMemoryIsShort(t *testing.T) {
	underBudget(t, func(t *testing.T, s *served) {
		s.peer().sendAndSettle("")
		var idle *conn
		s.each(func(c *conn) { idle = c })
		defer closers["memory"](s)()

		idle.batch = &batch{w: &resp.Writer{B: make([]byte, 0, maxBatchReply)}}
		idle.weigh()
		idle.batch = nil
		if n := idle.mem.Making(); n > 0 {
			t.Errorf("a client that has passed no gate holds a buffer of %d bytes", n)
		}
	})
}

func TestBatchMakesNoMoreThanItsShare(t *testing.T) {
	const budget, size = 256 << 10, 20_000
	underBudget(t, func(t *testing.T, s *served) {
		s.askAll(fmt.Sprint("SETRANGE k ", size, " x"))
		s.defaultShare(budget)
		var hog flow.Account
		hog.Open(s.memory)
		defer hog.Close()
		hog.AddUnsent(budget - size)

		s.peer().sendAndSettle(strings.Repeat("GET k\r\n", 10))
		if over := s.Memory() - budget; over > size {
			t.Errorf("the budget is exceeded by %d bytes", over)
		}
	})
}
