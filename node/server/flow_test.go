package server

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redoubtdb/redoubt/internal/resp"
	"github.com/redoubtdb/redoubt/node/engine"
	"github.com/redoubtdb/redoubt/node/flow"
	"github.com/redoubtdb/redoubt/test/bubble"
)

// These tests run in virtual time, over pipes without a buffer: a reply takes memory until its client reads it.

const (
	testBudget = 4 << 20
	testJob    = 400_000
	// fillerSize is that of a reply whose buffer takes half of the budget.
	fillerSize = 1_900_000
)

// underBudget runs a test on a primary whose maxmemory-clients defaults to testBudget.
func underBudget(t *testing.T, test func(*testing.T, *served)) {
	bubble.Test(t, func(t *testing.T) {
		s := servePipes(t)
		s.defaultShare(testBudget)
		test(t, s)
		s.Close()
		if left := s.Memory(); left != 0 || s.memory.Replies() != 0 || !s.memory.PushesFit() {
			t.Errorf("%d bytes are counted without a client, %d of them for replies", left, s.memory.Replies())
		}
	})
}

// peer is a client that reads only when it is told to.
type peer struct {
	t *testing.T
	net.Conn
	r *bufio.Reader
}

func newPeer(t *testing.T, nc net.Conn) *peer {
	return &peer{t: t, Conn: nc, r: bufio.NewReader(nc)}
}

func (s *served) peer() *peer { return newPeer(s.t, s.pipe()) }

func (p *peer) send(requests string) {
	if _, err := io.WriteString(p, requests+"\r\n"); err != nil {
		p.t.Errorf("sending %.40q: %v", requests, err)
	}
}

// sendAndSettle returns when the server has done all that it can.
func (p *peer) sendAndSettle(requests string) *peer {
	p.send(requests)
	synctest.Wait()
	return p
}

// reply returns the next reply, with each long string replaced by its length in parentheses, or the read error.
func (p *peer) reply() string {
	line, err := p.r.ReadString('\n')
	if err != nil {
		return err.Error()
	}
	line = strings.TrimSpace(line)
	n, _ := strconv.Atoi(line[1:])
	switch {
	case line[0] == '*' && n >= 0:
		parts := make([]string, n)
		for i := range parts {
			parts[i] = p.reply()
		}
		return strings.Join(parts, " ")
	case line[0] != '$' || n < 0:
		return line
	case n > 64:
		if _, err := p.r.Discard(n + 2); err != nil {
			return err.Error()
		}
		return fmt.Sprintf("(%d)", n)
	}
	text, _ := p.r.ReadString('\n')
	return strings.TrimSpace(text)
}

func (p *peer) want(want string) {
	p.t.Helper()
	if got := p.reply(); got != want {
		p.t.Errorf("got %.200q, want %.200q", got, want)
	}
}

func (p *peer) do(request, want string) {
	p.t.Helper()
	p.send(request)
	p.want(want)
}

func setOfSize(key string, size int) string {
	return fmt.Sprintf("*3\r\n$3\r\nSET\r\n$%d\r\n%s\r\n$%d\r\n%s", len(key), key, size, strings.Repeat("v", size))
}

// eachElement runs a Lua statement for i from 1 to n, with a string v of so many bytes.
func eachElement(n, size int, statement string) string {
	return fmt.Sprintf(`EVAL "local v = string.rep('v', %d) for i = 1, %d do %s end" 0`, size, n, statement)
}

// fillBudget returns clients that have not read their replies, which use up the budget.
func (s *served) fillBudget() []*peer {
	s.peer().do(fmt.Sprint("SETRANGE filler ", fillerSize-1, " x"), fmt.Sprint(":", fillerSize))
	fillers := []*peer{s.peer().sendAndSettle("GET filler"), s.peer().sendAndSettle("GET filler")}
	if !s.memory.Tight() {
		s.t.Fatalf("the clients hold only %d bytes", s.Memory())
	}
	return fillers
}

func drainFillers(fillers []*peer) {
	for _, p := range fillers {
		p.want(fmt.Sprintf("(%d)", fillerSize))
	}
}

func (s *served) wantNoLosses() {
	s.t.Helper()
	if s.Evicted() != 0 || s.DroppedWrites() != 0 {
		s.t.Errorf("%d clients were evicted, %d without a write's reply", s.Evicted(), s.DroppedWrites())
	}
}

// wantWithinBudget allows for one reply of some size, and for what the clients take while they are idle.
func (s *served) wantWithinBudget(reply int64) {
	s.t.Helper()
	if most := testBudget + testBudget/8 + 2*reply + int64(s.Clients())*(8<<10); s.Memory() > most {
		s.t.Errorf("the clients hold %d bytes, want at most %d", s.Memory(), most)
	}
}

// Together, the replies are ten times the budget, and the node itself holds them back for their commit.
func TestWorkersWaitAndLoseNoJob(t *testing.T) {
	const workers = 100
	const list, sorted = "redis.call('RPUSH', 'q', v)", "redis.call('ZADD', 'q', i, v..i)"
	for pop, c := range map[string]struct {
		push    string
		blocked bool
	}{
		"BRPOP q 0": {push: list}, "BLPOP q 0": {push: list, blocked: true},
		"BLMOVE q taken LEFT LEFT 0": {push: list}, "BLMPOP 0 1 q LEFT": {push: list},
		"BZPOPMIN q 0": {push: sorted}, "BZMPOP 0 1 q MIN": {push: sorted},
		"LPOP q": {push: list}, "RPOP q 1": {push: list}, "ZPOPMAX q": {push: sorted},
		"SPOP q":                                 {push: "redis.call('SADD', 'q', v..i)"},
		"GETDEL q%d":                             {push: "redis.call('SET', 'q'..i, v)"},
		"HGETDEL q FIELDS 1 f%d":                 {push: "redis.call('HSET', 'q', 'f'..i, v)"},
		`EVAL "return redis.call('LPOP','q')" 0`: {push: list},
		"MULTI\r\nLPOP q\r\nEXEC":                {push: list},
	} {
		t.Run(pop, func(t *testing.T) {
			underBudget(t, func(t *testing.T, s *served) {
				producer, push := s.peer(), eachElement(workers, testJob, c.push)
				if !c.blocked {
					producer.do(push, "$-1")
				}
				s.log.Hold()
				var delivered atomic.Int32
				var wg sync.WaitGroup
				for i := range workers {
					w := s.peer()
					wg.Go(func() {
						w.send(strings.Replace(pop, "%d", strconv.Itoa(i+1), 1))
						for range strings.Count(pop, "\n") {
							w.reply()
						}
						if got := w.reply(); strings.Contains(got, "(4000") {
							delivered.Add(1)
						} else {
							t.Errorf("a worker got %q", got)
						}
					})
				}
				synctest.Wait()
				if c.blocked {
					producer.send(push)
				}

				time.Sleep(time.Minute) // bytes that wait for a commit are no client's fault
				s.wantWithinBudget(testJob)
				s.log.Release()
				wg.Wait()
				if s.wantNoLosses(); delivered.Load() != workers {
					t.Errorf("%d of %d jobs were delivered", delivered.Load(), workers)
				}
				s.peer().do("EXISTS q q1", ":0")
			})
		})
	}
}

// sleeper is a client whose goroutine never runs after it has blocked.
type sleeper struct{ engine.Client }

func (sleeper) Sleep(time.Time) {}
func (sleeper) Wake()           {}
func (sleeper) Gone() bool      { return false }

// One push serves all blocked clients under one hold of the lock, before any of them can account for its reply.
func TestAnswersCountAtOnce(t *testing.T) {
	const workers = 50
	underBudget(t, func(t *testing.T, s *served) {
		e := s.engine
		for range workers {
			var account flow.Account
			account.Open(s.memory)
			session := e.NewSession(0, engine.Peer{}, &sleeper{})
			session.WaitIn(&account)
			defer session.StopWaiting()
			e.Lock()
			b := e.Begin(time.Now())
			_, err := e.Run(session, &resp.Writer{}, bytes.Fields([]byte("BLPOP q 0")))
			b.End(session)
			e.Unlock()
			b.Answered()
			noError(t, err)
		}
		s.peer().do(eachElement(workers, testJob, "redis.call('RPUSH', 'q', v)"), "$-1")
		p := s.peer()
		p.send("LLEN q")
		if left, _ := strconv.Atoi(p.reply()[1:]); left < workers-testBudget/testJob-1 || left == workers {
			t.Errorf("%d of %d jobs are left", left, workers)
		}
	})
}

func TestOldestCommandRunsFirst(t *testing.T) {
	underBudget(t, func(t *testing.T, s *served) {
		s.peer().do(eachElement(4, 0, "redis.call('RPUSH', 'q', string.rep('v', 100000+i))"), "$-1")
		fillers := s.fillBudget()
		var workers []*peer
		for _, pop := range []string{"LPOP q", "LPOP q", "BLMOVE q taken LEFT LEFT 0", "LPOP q"} {
			workers = append(workers, s.peer().sendAndSettle(pop))
		}
		s.peer().do("LLEN q", ":4")
		drainFillers(fillers[:1]) // with half of the budget free, there would be no queue
		for i, w := range workers {
			w.want(fmt.Sprintf("(%d)", 100001+i))
		}
	})
}

func TestSmallCommandsDoNotWait(t *testing.T) {
	underBudget(t, func(t *testing.T, s *served) {
		small := s.peer()
		small.do(eachElement(10000, 40, "redis.call('RPUSH', 'q', v)"), "$-1")
		s.fillBudget()
		s.peer().sendAndSettle("GET filler")
		began := time.Now()
		job := strings.Repeat("v", 40)
		for _, step := range [][2]string{
			{"PING", "+PONG"}, {"SET k v", "+OK"}, {"GET k", "v"}, {"BRPOP q 0", "q " + job}, {"PUBLISH news x", ":0"},
			{"MULTI", "+OK"}, {"INCR n", "+QUEUED"}, {"EXEC", ":1"}, {"CLIENT SETNAME a", "+OK"},
			{`EVAL "return redis.call('LPOP','q')" 0`, job},
		} {
			small.do(step[0], step[1])
		}
		if s.Waiting() != 1 || time.Since(began) > 0 {
			t.Errorf("%d clients wait, and the small one has waited for %v", s.Waiting(), time.Since(began))
		}
	})
}

// Replies that are small one by one must not add up.
func TestAllowanceIsCumulative(t *testing.T) {
	underBudget(t, func(t *testing.T, s *served) {
		s.peer().do("SETRANGE k 999 x", ":1000")
		s.fillBudget()
		before := s.Memory()
		p := s.peer()
		for range 2000 {
			p.sendAndSettle("GET k")
		}
		if grown := s.Memory() - before; grown > 256<<10 {
			t.Errorf("a client took %d bytes of a full budget", grown)
		}
	})
}

// The requests alone take several reads, which must continue while the replies are unread.
func TestPipelineIsSentBeforeItIsRead(t *testing.T) {
	const gets = 1500
	for _, clients := range []int{1, 10} {
		underBudget(t, func(t *testing.T, s *served) {
			key := strings.Repeat("k", 500)
			s.peer().do("SETRANGE "+key+" 19999 x", ":20000")
			var wg sync.WaitGroup
			for range clients {
				p := s.peer()
				wg.Go(func() {
					p.send(strings.Repeat("GET "+key+"\r\n", gets))
					for range gets {
						if got := p.reply(); got != "(20000)" {
							t.Errorf("%d clients: got %q", clients, got)
							return
						}
					}
				})
			}
			wg.Wait()
			s.wantNoLosses()
		})
	}
}

// Both its requests and its replies are several times the budget, so it cannot be served. But it loses no job.
func TestPipelineThatCanNeverFit(t *testing.T) {
	const rounds = 50
	underBudget(t, func(t *testing.T, s *served) {
		push := "*3\r\n$5\r\nLPUSH" + setOfSize("q", testJob)[len("*3\r\n$3\r\nSET"):]
		p := s.peer()
		p.send(strings.Repeat(push+"\r\nMULTI\r\nRPOP q\r\nEXEC\r\n", rounds) + "SELECT 1")
		count := map[string]int{}
		for range rounds {
			count["pushed"] += strings.Count(p.reply()[:1], ":")
			p.want("+OK")
			count[p.reply()]++
			count[p.reply()]++
		}
		p.want("+OK")

		other := s.peer()
		other.do("LLEN q", fmt.Sprint(":", count["pushed"]-count["(400000)"]))
		if count["(400000)"] == 0 || count["-ERR the pipeline exceeds maxmemory-clients; read its replies before sending more"] == 0 {
			t.Errorf("the replies are %v", count)
		}
		p.do("SET k v", "+OK")
		other.do("EXISTS k", ":0")
		s.wantNoLosses()
	})
}

// Each search loads its documents and makes its reply long after it was admitted.
func TestLargeSearchesTakeTurns(t *testing.T) {
	const documents, size, clients = 500, 2000, 40
	underBudget(t, func(t *testing.T, s *served) {
		p := s.peer()
		p.do("FT.CREATE i SCHEMA t TAG", "+OK")
		p.do(eachElement(documents, size, "redis.call('HSET', i, 't', 'a', 'text', v)"), "$-1")
		p.do("FT.SEARCH i * LIMIT 0 0", fmt.Sprint(":", documents))

		var wg sync.WaitGroup
		begin := make(chan struct{})
		for range clients {
			p := s.peer()
			wg.Go(func() {
				<-begin
				p.send(fmt.Sprint("FT.SEARCH i @t:{a} LIMIT 0 ", documents))
				time.Sleep(time.Second)
				if got := strings.Count(p.reply(), "(2000)"); got != documents {
					t.Errorf("a search has returned %d documents", got)
				}
			})
		}
		close(begin)
		time.Sleep(time.Second / 2)
		s.wantWithinBudget(3 * documents * size / 2)
		wg.Wait()

		p.do(eachElement(documents, 3*size, "redis.call('HSET', i, 'text', v)"), "$-1")
		p.do(fmt.Sprint("FT.SEARCH i @t:{a} LIMIT 0 ", documents), "-ERR the reply exceeds the 2097152 bytes that maxmemory-clients allows")
		s.wantNoLosses()
	})
}

func TestPipelineYieldsToOthers(t *testing.T) {
	underBudget(t, func(t *testing.T, s *served) {
		s.peer().do("SETRANGE k 99999 x", ":100000")
		pipeline := s.peer().sendAndSettle(strings.Repeat("GET k\r\n", 1000))
		var others []*peer
		for range 20 {
			others = append(others, s.peer().sendAndSettle("GET k"))
		}
		for range 25 { // what it frees goes to the others, although it has waited longer
			pipeline.want("(100000)")
		}
		synctest.Wait()
		if waiting := s.memory.Commands.Waiting(); waiting > 0 {
			t.Fatalf("%d others still wait", waiting)
		}
		for _, p := range others {
			p.want("(100000)")
		}
	})
}

func TestUploadsTakeTurns(t *testing.T) {
	const size = 3 << 20
	for name, c := range map[string]struct {
		request string
		replies int
	}{
		"values":       {setOfSize("k", size), 1},
		"options":      {"*5" + setOfSize("k", size)[2:] + "\r\n$2\r\nEX\r\n$4\r\n1000", 1},
		"transactions": {"MULTI\r\n" + strings.Repeat(setOfSize("k", 100)+"\r\n", 20000) + "EXEC", 20002},
	} {
		t.Run(name, func(t *testing.T) {
			underBudget(t, func(t *testing.T, s *served) {
				var most atomic.Int64
				var wg sync.WaitGroup
				for range 16 {
					p := s.peer()
					wg.Go(func() {
						for part := range slices.Chunk([]byte(c.request+"\r\n"), 64<<10) {
							_, _ = p.Write(part)
							most.Store(max(most.Load(), s.Memory()))
							time.Sleep(time.Millisecond) // so that all are half-read at the same time
						}
						for range c.replies {
							if got := p.reply(); !strings.HasPrefix(got, "+") {
								t.Errorf("got %.100q", got)
								return
							}
						}
					})
				}
				wg.Wait()
				if s.wantNoLosses(); most.Load() > 3*testBudget {
					t.Errorf("the clients held %d bytes", most.Load())
				}
			})
		})
	}
}

// Each request is large enough to overdraw the budget in its turn.
func TestOverdraftsDoNotAddUp(t *testing.T) {
	underBudget(t, func(t *testing.T, s *served) {
		key := strings.Repeat("k", 100_000)
		get := fmt.Sprintf("*2\r\n$3\r\nGET\r\n$%d\r\n%s", len(key), key)
		s.peer().do(setOfSize(key, 1_000_000), "+OK")
		s.fillBudget()
		var wg sync.WaitGroup
		for range 8 {
			p := s.peer()
			wg.Go(func() { _, _ = io.WriteString(p, get+"\r\n") })
		}
		time.Sleep(flow.Patience / 2)
		s.wantWithinBudget(1_000_000)
		s.Close()
		wg.Wait()
	})
}

func TestRequestThatCanNeverFit(t *testing.T) {
	underBudget(t, func(t *testing.T, s *served) {
		const refusal = "-ERR the request exceeds the 4194304 bytes that maxmemory-clients allows"
		p := s.peer()
		payload := strings.Repeat("DEL k\r\n", 1<<20)
		huge := fmt.Sprintf("*4\r\n$3\r\nSET\r\n$1\r\nk\r\n$%d\r\n%s\r\n$2\r\nXX", len(payload), payload)
		many := "*5002\r\n$5\r\nRPUSH\r\n$1\r\nl" + strings.Repeat("\r\n$1000\r\n"+strings.Repeat("v", 1000), 5000)
		p.send("SET k v\r\n" + huge + "\r\n" + many + "\r\nMULTI\r\n" + huge + "\r\nEXEC\r\nGET k")
		for _, want := range []string{"+OK", refusal, refusal, "+OK", refusal, "-EXECABORT Transaction discarded because of previous errors.", "v"} {
			p.want(want)
		}
		s.wantWithinBudget(0)

		for limit, queued := range map[string]string{
			"its arguments exceed the 4194304": strings.Repeat(setOfSize("k", 1<<20)+"\r\n", 5),
			"its queue exceeds the 6291456":    strings.Repeat("INCR n\r\n", 60000),
		} {
			p.send("MULTI\r\n" + queued + "EXEC")
			got := p.reply()
			for got[0] == '+' {
				got = p.reply()
			}
			wantPrefix(t, got, "-EXECABORT Transaction discarded because of: "+limit+" bytes that maxmemory-clients allows")
		}

		p.do("CLIENT NO-EVICT ON", "+OK")
		p.do(huge, "+OK")
		s.wantNoLosses()
	})
}

func TestMessageCountsOnce(t *testing.T) {
	underBudget(t, func(t *testing.T, s *served) {
		var subscribers []*peer
		for range 200 {
			p := s.peer()
			p.do("SUBSCRIBE c", "subscribe c :1")
			subscribers = append(subscribers, p)
		}
		publisher := s.peer()
		publish := "*3\r\n$7\r\nPUBLISH" + setOfSize("c", 1_000_000)[len("*3\r\n$3\r\nSET"):] + "\r\n"
		go publisher.send(strings.Repeat(publish, 20))
		time.Sleep(time.Second)
		s.wantWithinBudget(2_000_000) // and the next request

		var wg sync.WaitGroup
		for _, p := range subscribers {
			wg.Go(func() {
				for range 20 {
					p.want("message c (1000000)")
				}
			})
		}
		for range 20 {
			publisher.want(":200")
		}
		wg.Wait()
		s.wantNoLosses()
	})
}

func TestSmallMessagesWaitOnceTheyAddUp(t *testing.T) {
	underBudget(t, func(t *testing.T, s *served) {
		s.peer().do("SUBSCRIBE c", "subscribe c :1")
		publisher, published := s.peer(), atomic.Int32{}
		go func() {
			for publisher.send("PUBLISH c " + strings.Repeat("m", 1000)); publisher.reply() == ":1"; published.Add(1) {
				publisher.send("PUBLISH c " + strings.Repeat("m", 1000))
			}
		}()
		synctest.Wait()
		if s.wantWithinBudget(0); s.Waiting() != 1 || s.Evicted() != 0 {
			t.Errorf("after %d messages, %d clients wait and %d were evicted", published.Load(), s.Waiting(), s.Evicted())
		}
	})
}

func TestStalledClientsAreEvicted(t *testing.T) {
	const upload = 3 << 20
	get := func(p *peer) { p.do("GET k", "(1000000)") }
	set := func(p *peer) { p.do(setOfSize("x", upload), "+OK") }
	for name, c := range map[string]struct {
		stalled int
		stall   func(*peer)
		other   func(*peer)
	}{
		"deaf": {1, func(p *peer) { p.send(strings.Repeat("GET k\r\n", 100)) }, get},
		"slow": {1, func(p *peer) {
			p.send(strings.Repeat("GET k\r\n", 100))
			go func() {
				for err := error(nil); err == nil; time.Sleep(100 * time.Millisecond) {
					_, err = p.Read(make([]byte, 1000))
				}
			}()
		}, get},
		"upload":      {2, func(p *peer) { _, _ = io.WriteString(p, setOfSize("x", upload)[:upload/2]) }, set},
		"transaction": {2, func(p *peer) { p.send("MULTI\r\n" + setOfSize("x", upload)) }, set},
	} {
		t.Run(name, func(t *testing.T) {
			underBudget(t, func(t *testing.T, s *served) {
				other := s.peer()
				other.do("SETRANGE k 999999 x", ":1000000")
				for range c.stalled {
					c.stall(s.peer())
				}
				synctest.Wait()
				began := time.Now()
				c.other(other)
				if waited := time.Since(began); waited < flow.Patience || waited > 2*flow.Patience {
					t.Errorf("the other client waited for %v", waited)
				}
				if s.Evicted() == 0 || s.DroppedWrites() != 0 {
					t.Errorf("%d clients were evicted, %d without a write's reply", s.Evicted(), s.DroppedWrites())
				}
				s.Close()
				time.Sleep(time.Second)
			})
		})
	}
}

// Each stalled client is noticed only in its turn, so their waits would add up.
func TestManyClientsStallTogether(t *testing.T) {
	const stalled, size = 12, 1_300_000
	for name, request := range map[string][2]string{
		"readers": {"GET k", "GET k"},
		"uploads": {setOfSize("x", size)[:size-size/8], setOfSize("x", size)},
	} {
		t.Run(name, func(t *testing.T) {
			underBudget(t, func(t *testing.T, s *served) {
				other := s.peer()
				other.do(fmt.Sprint("SETRANGE k ", size-1, " x"), fmt.Sprint(":", size))
				for range stalled {
					go io.WriteString(s.peer(), request[0]+"\r\n")
					synctest.Wait()
				}

				began := time.Now()
				other.send(request[1])
				reply := other.reply()
				t.Log(time.Since(began))
				if waited := time.Since(began); waited > 7*time.Second || reply != "+OK" && reply != fmt.Sprintf("(%d)", size) {
					t.Errorf("the other client got %q after %v", reply, waited)
				}
				s.Close()
				time.Sleep(time.Second)
			})
		})
	}
}

func TestImpatientClientsGetThrough(t *testing.T) {
	underBudget(t, func(t *testing.T, s *served) {
		p := s.peer()
		p.do(eachElement(1, testJob, "redis.call('RPUSH', 'q', v)"), "$-1")
		s.fillBudget()
		began := time.Now()
		for got := ""; got != "(400000)"; {
			p := s.peer()
			noError(t, p.SetDeadline(time.Now().Add(flow.Patience/3)))
			p.send("LPOP q")
			got = p.reply()
			p.Close()
		}
		if waited := time.Since(began); waited > 2*flow.Patience {
			t.Errorf("the job took %v", waited)
		}
	})
}

func TestStuckClientIsEvictedWithoutOthers(t *testing.T) {
	underBudget(t, func(t *testing.T, s *served) {
		s.peer().do("SETRANGE k 999999 x", ":1000000")
		s.peer().send(strings.Repeat("GET k\r\n", 100))
		time.Sleep(flow.LonePatience - time.Second)
		s.wantNoLosses()
		time.Sleep(2 * time.Second)
		if s.Evicted() != 1 {
			t.Errorf("%d clients were evicted", s.Evicted())
		}
	})
}

// Others wait for a minute, but the budget keeps moving, and what is stalled is not the reason.
func TestSteadyReadersAreNotEvicted(t *testing.T) {
	underBudget(t, func(t *testing.T, s *served) {
		s.peer().do("SETRANGE k 999999 x", ":1000000")
		paused := s.peer().sendAndSettle("GET k")
		var wg sync.WaitGroup
		for range 40 {
			p := s.peer().sendAndSettle("GET k")
			wg.Go(func() {
				for range 100 {
					if _, err := p.r.Discard(10000); err != nil {
						t.Error(err)
						return
					}
					time.Sleep(50 * time.Millisecond)
				}
				_, _ = p.r.ReadString('\n')
			})
		}
		wg.Wait()
		paused.want("(1000000)")
		s.wantNoLosses()
	})
}

// Behind a socket's buffers, a slow worker's progress shows only now and then.
func TestSlowWorkersLoseNoJob(t *testing.T) {
	const workers, size = 6, 1_500_000
	underBudget(t, func(t *testing.T, s *served) {
		s.peer().do(eachElement(workers, size, "redis.call('RPUSH', 'q', v)"), "$-1")
		var wg sync.WaitGroup
		for range workers {
			p := s.peer().sendAndSettle("LPOP q")
			wg.Go(func() {
				for range 3 {
					if _, err := p.r.Discard(size / 3); err != nil {
						t.Error(err)
						return
					}
					time.Sleep(3 * time.Second)
				}
				_, _ = p.r.ReadString('\n')
			})
		}
		wg.Wait()
		s.wantNoLosses()
	})
}

// The requests pile up only because the node makes the client wait.
func TestWaitingPipelineStaysBelowItsQueryLimit(t *testing.T) {
	const jobs = 30
	underBudget(t, func(t *testing.T, s *served) {
		s.engine.Limits.Query.Store(1 << 20)
		s.peer().do(eachElement(jobs, testJob, "redis.call('RPUSH', 'q', v)"), "$-1")
		p := s.peer()
		p.send(strings.Repeat("LPOP q\r\n"+setOfSize("k", 100_000)+"\r\n", jobs) + "PING")
		delivered := 0
		for range 2 * jobs {
			delivered += strings.Count(p.reply(), "(400000)")
		}
		s.peer().do("LLEN q", fmt.Sprint(":", jobs-delivered))
		s.wantNoLosses()
	})
}

func TestWriteThatIsDroppedAtTheQueryLimitIsCounted(t *testing.T) {
	underBudget(t, func(t *testing.T, s *served) {
		s.engine.Limits.Query.Store(1 << 20)
		p := s.peer().sendAndSettle("INCR n")
		_, _ = io.WriteString(p, setOfSize("k", 2<<20))
		synctest.Wait()
		if s.DroppedWrites() != 1 {
			t.Errorf("%d dropped writes are counted", s.DroppedWrites())
		}
	})
}

// A finished request must pass the overdraft on, and leave no buffer behind, although other input still fills the budget.
func TestOverdraftEndsWithItsRequest(t *testing.T) {
	underBudget(t, func(t *testing.T, s *served) {
		var peers []*peer
		for s.Memory() < testBudget {
			p := s.peer()
			p.do("PING", "+PONG")
			peers = append(peers, p)
		}

		began, before := time.Now(), s.Memory()
		for _, p := range peers[:20] {
			p.do(setOfSize("k", 20_000), "+OK")
		}
		synctest.Wait()
		if waited, grown := time.Since(began), s.Memory()-before; waited > 0 || grown > 20_000 {
			t.Errorf("the clients have waited for %v, and take %d bytes more", waited, grown)
		}
		s.wantNoLosses()
	})
}

func TestProtectedClientBlocksNoOther(t *testing.T) {
	underBudget(t, func(t *testing.T, s *served) {
		protected := s.peer()
		protected.do("SETRANGE k 999999 x", ":1000000")
		protected.do("CLIENT NO-EVICT ON", "+OK")
		protected.sendAndSettle(strings.Repeat("GET k\r\n", 100))
		s.peer().do("GET k", "(1000000)")
		time.Sleep(time.Minute)
		s.wantWithinBudget(1_000_000)
		s.wantNoLosses()
	})
}

// No publisher waits for the subscribers of a replica.
func TestPushesThatDoNotWaitAreBounded(t *testing.T) {
	underBudget(t, func(t *testing.T, s *served) {
		p := s.peer()
		p.do("SUBSCRIBE c", "subscribe c :1")
		s.each(func(c *conn) {
			go func() {
				for range 11 {
					c.PushMessage(&flow.Message{Data: make([]byte, 1<<20)}, 0, 0)
				}
			}()
		})
		synctest.Wait()
		if s.Evicted() != 1 {
			t.Errorf("%d clients were evicted at %d bytes", s.Evicted(), s.Memory())
		}
	})
}

func TestInputEndsWhileWaiting(t *testing.T) {
	underBudget(t, func(t *testing.T, s *served) {
		other := s.peer()
		other.do(eachElement(2, 100_000, "redis.call('RPUSH', 'q', v)"), "$-1")
		fillers := s.fillBudget()
		gone := s.sendAndEnd(Arrival{}, "LPOP q;INCR n", io.EOF)
		reader := s.sendAndEnd(Arrival{}, "GET filler;LLEN q;LPOP q;INCR n", io.EOF)
		small := s.sendAndEnd(Arrival{}, "INCR m;INCR m", io.EOF)
		if got := small(); got != ":1 :2" {
			t.Errorf("a client that never waited got %q", got)
		}
		synctest.Wait()

		drainFillers(fillers)
		if got := gone(); got != "-"+errNotRun {
			t.Errorf("a write that had waited got %.40q", got)
		}
		if got := reader(); !strings.HasSuffix(got, "x :2 -"+errNotRun) {
			t.Errorf("reads that had waited got %d bytes", len(got))
		}
		other.do("LLEN q", ":2")
		other.do("EXISTS n", ":0")
	})
}

// The node does not read a request that waits, so it learns that the client has left only after the whole of it.
func TestAbandonedUploadDoesNotRun(t *testing.T) {
	underBudget(t, func(t *testing.T, s *served) {
		var hog flow.Account
		hog.Open(s.memory)
		hog.Reserve(&flow.Ticket{}, testBudget)
		gone := s.sendAndEnd(Arrival{}, setOfSize("k", testJob), io.EOF)
		patient := s.peer()
		go patient.send(setOfSize("other", testJob))
		time.Sleep(time.Second)
		s.peer().do("SET k newer", "+OK")

		hog.Close()
		if got := gone(); got != "-"+errNotRun {
			t.Errorf("the abandoned write got %q", got)
		}
		patient.want("+OK")
		patient.do("GET k", "newer")
	})
}

// Each write of the client ends within a command, so its read buffer is never empty.
func TestOverdraftEndsWithinAStream(t *testing.T) {
	underBudget(t, func(t *testing.T, s *served) {
		var hog flow.Account
		hog.Open(s.memory)
		hog.Weigh(testBudget, 0)
		defer hog.Close()
		for range 500 { // an ordinary read buffer now exceeds the allowance
			new(flow.Account).Open(s.memory)
		}
		stream := s.peer()
		go func() { _, _ = io.Copy(io.Discard, stream) }()
		_, _ = io.WriteString(stream, "*4"+setOfSize("k", 1_000_000)[2:]+"\r\n$2\r\nNX\r\nPI")
		go func() {
			for err := error(nil); err == nil; time.Sleep(time.Millisecond) {
				_, err = io.WriteString(stream, "NG\r\n"+strings.Repeat("PING\r\n", 1000)+"PI")
			}
		}()

		began := time.Now()
		s.peer().do(setOfSize("other", testJob), "+OK")
		if waited := time.Since(began); waited > time.Second {
			t.Errorf("another upload waited for %v", waited)
		}
		s.Close()
		time.Sleep(time.Second)
	})
}
