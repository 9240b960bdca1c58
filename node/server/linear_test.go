package server

import (
	"bufio"
	"bytes"
	"fmt"
	"net"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redoubtdb/redoubt/internal/mem/iobuf"
	"github.com/redoubtdb/redoubt/internal/mem/large"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// Ten times the input must cost about ten times as much. The cost is the memory that the process has obtained, from the
// runtime or from a pool. That includes the copies of a buffer that grows, and does not depend on the machine's load.

// mostGrowth bounds the cost of ten times the input. A quadratic cost grows a hundredfold. A linear one can grow by
// more than ten, because buffers grow in steps, and long ones in smaller steps than short ones.
const mostGrowth = 30

// largeString is the size of a string that is shared instead of copied.
const largeString = large.From + 1000

// costOf returns the cost of f in bytes.
func costOf(f func()) int64 {
	obtained := func() int64 {
		var m runtime.MemStats
		runtime.ReadMemStats(&m)
		return int64(m.TotalAlloc) + iobuf.Reused()
	}
	// Two collections empty the pools. A pooled batch with room for its replies would make only the smaller input free.
	runtime.GC()
	runtime.GC()
	before := obtained()
	f()
	return obtained() - before
}

func wantLinear(t *testing.T, n int, cost func(n int) int64) {
	t.Helper()
	one, ten := cost(n), cost(10*n)
	if ten > mostGrowth*one {
		t.Errorf("an input of %d costs %d bytes, and ten times that costs %d times as much", n, one, ten/max(one, 1))
	}
}

func bulkOf(size int) string { return fmt.Sprintf("$%d\r\n%s\r\n", size, strings.Repeat("v", size)) }

// commandWith returns a command that begins with words, and continues with n times the arguments of those sizes.
func commandWith(words string, n int, sizes ...int) string {
	var head, group strings.Builder
	fields := strings.Fields(words)
	fmt.Fprintf(&head, "*%d\r\n", len(fields)+n*len(sizes))
	for _, f := range fields {
		fmt.Fprintf(&head, "$%d\r\n%s\r\n", len(f), f)
	}
	for _, size := range sizes {
		group.WriteString(bulkOf(size))
	}
	return head.String() + strings.Repeat(group.String(), n)
}

func inTransaction(commands string) string { return "MULTI\r\n" + commands + "EXEC\r\n" }

// exchange is a pipeline whose replies can be read without allocating.
type exchange struct {
	nc       net.Conn
	requests []byte
	replies  *bufio.Reader
}

func newExchange(nc net.Conn, requests string) *exchange {
	return &exchange{nc, []byte(requests + "ECHO end\r\n"), bufio.NewReaderSize(nc, 64<<10)}
}

// start sends the pipeline in the background. A failure shows in finish.
func (e *exchange) start() { go e.nc.Write(e.requests) }

// finish reads all replies, of which none may be an error, and returns their size.
func (e *exchange) finish(t *testing.T) (size int) {
	t.Helper()
	for {
		line, err := e.replies.ReadSlice('\n')
		size += len(line)
		switch {
		case err == bufio.ErrBufferFull:
		case err != nil:
			t.Fatal(err)
		case line[0] == '-':
			t.Fatalf("a reply is %q", line)
		case bytes.Equal(line, []byte("end\r\n")):
			return size
		}
	}
}

// run returns the cost of the exchange. It includes the traffic, because the rest can be close to nothing.
func (e *exchange) run(t *testing.T) int64 {
	t.Helper()
	received := 0
	cost := costOf(func() {
		e.start()
		received = e.finish(t)
	})
	return cost + int64(len(e.requests)+received)
}

// dimension is one way in which a client's input, or the reply to it, can be large.
type dimension struct {
	name string
	n    int // the smaller input
	// requests returns what prepares the data, and what is measured.
	requests func(n int) (setup, measured string)
}

func dimensions() []dimension {
	arguments := func(words string, sizes ...int) func(int) (string, string) {
		return func(n int) (string, string) { return "", commandWith(words, n, sizes...) }
	}
	pipeline := func(setup, command string) func(int) (string, string) {
		return func(n int) (string, string) { return setup, strings.Repeat(command, n) }
	}
	transaction := func(setup, command string) func(int) (string, string) {
		return func(n int) (string, string) { return setup, inTransaction(strings.Repeat(command, n)) }
	}
	elements := func(size int, request string) func(int) (string, string) {
		return func(n int) (string, string) { return commandWith("RPUSH l", n, size), request + "\r\n" }
	}
	set := func(size int) string { return commandWith("SET k", 1, size) }

	return []dimension{
		{"empty arguments", 5000, arguments("RPUSH l", 0)},
		{"tiny arguments", 4000, arguments("RPUSH l", 16)},
		{"short arguments", 2000, arguments("RPUSH l", 100)},
		{"fields and values", 300, arguments("HSET h", 8, 1024)},
		{"long arguments", 10, arguments("RPUSH l", 50_000)},
		{"large arguments", 2, arguments("RPUSH l", largeString)},
		{"length of a value", 400_000, func(n int) (string, string) { return "", set(n) }},
		{"length of a value with options", 400_000, func(n int) (string, string) { return "", commandWith("HSET h f", 1, n, 1, 1) }},
		{"inline arguments", 3000, func(n int) (string, string) { return "", "RPUSH l" + strings.Repeat(" v", n) + "\r\n" }},
		{"length of an inline argument", 6000, func(n int) (string, string) { return "", "SET k " + strings.Repeat("v", n) + "\r\n" }},

		{"pipeline of short writes", 1000, pipeline("", set(10))},
		{"pipeline of long writes", 20, pipeline("", set(20_000))},
		{"pipeline of short reads", 2000, pipeline(set(100), "GET k\r\n")},
		{"pipeline of long reads", 20, pipeline(set(20_000), "GET k\r\n")},

		{"transaction of short writes", 2000, transaction("", set(10))},
		{"transaction of long writes", 20, transaction("", set(20_000))},
		{"transaction of large writes", 2, transaction("", set(largeString))},
		{"transaction of reads and writes", 1000, transaction(set(100), "GET k\r\nINCR n\r\n")},
		{"transaction of large reads", 2, transaction(set(largeString), "GET k\r\n")},

		{"short elements", 10_000, elements(10, "LRANGE l 0 -1")},
		{"long elements", 30, elements(20_000, "LRANGE l 0 -1")},
		{"large elements", 2, elements(largeString, "LRANGE l 0 -1")},
		{"popped elements", 3000, elements(100, "LPOP l 1000000")},
		{"elements of a script", 3000, elements(100, `EVAL "return redis.call('LRANGE', 'l', 0, -1)" 0`)},
		{"length of a reply", 400_000, func(n int) (string, string) { return set(n), "GET k\r\n" }},
	}
}

func TestCostIsLinear(t *testing.T) {
	const budget = 64 << 20
	direct := func(t *testing.T) (*served, string) {
		s := serve(t)
		return s, s.addr
	}
	through := func(resumable bool) func(*testing.T) (*served, string) {
		return func(t *testing.T) (*served, string) {
			s := serveRelayed(t, resumable, false)
			return s.served, s.port
		}
	}
	for _, way := range []struct {
		name     string
		serve    func(*testing.T) (s *served, addr string)
		budget   int64
		extended bool
	}{
		{name: "no budget", serve: direct, extended: true},
		{name: "budget", serve: direct, budget: budget},
		{name: "plain relay", serve: through(false), budget: budget, extended: true},
		{name: "resumable relay", serve: through(true), budget: budget},
	} {
		for _, d := range dimensions() {
			t.Run(way.name+"/"+d.name, func(t *testing.T) {
				if way.extended {
					testenv.Extended(t)
				}
				s, addr := way.serve(t)
				s.defaultShare(way.budget)
				wantLinear(t, d.n, func(n int) int64 {
					nc, err := net.Dial("tcp", addr)
					noError(t, err)
					defer nc.Close()
					noError(t, nc.SetDeadline(time.Now().Add(testenv.Patience)))
					setup, measured := d.requests(n)
					prepare := newExchange(nc, "FLUSHALL\r\n"+setup)
					prepare.start()
					prepare.finish(t)
					return newExchange(nc, measured).run(t)
				})
			})
		}
	}
}

// The node reads on while a command waits, so the pipeline piles up in the connection's buffer.
func TestCostOfAWaitingPipelineIsLinear(t *testing.T) {
	for name, c := range map[string]struct {
		n       int
		command string
	}{
		"short commands": {3000, commandWith("EXISTS", 1, 20)},
		"short writes":   {1000, commandWith("SET w", 1, 20)},
		"long commands":  {10, commandWith("EXISTS", 1, 20_000)},
		"many arguments": {10, commandWith("EXISTS", 200, 100)},
	} {
		for wait, begin := range map[string]func(*served) (first string, end func()){
			"for memory": func(s *served) (string, func()) {
				s.peer().do(setOfSize("k", 100_000), "+OK")
				fillers := s.fillBudget()
				// Only a client with unread replies is read ahead without a limit.
				return "PING\r\nGET k\r\n", func() { drainFillers(fillers) }
			},
			"for a key": func(s *served) (string, func()) {
				return "BLPOP q 0\r\n", func() { s.peer().do("RPUSH q v", ":1") }
			},
			"for a commit": func(s *served) (string, func()) {
				s.log.Hold()
				return "SET k v\r\n", s.log.Release
			},
		} {
			t.Run(name+" "+wait, func(t *testing.T) {
				wantLinear(t, c.n, func(n int) (cost int64) {
					underBudget(t, func(t *testing.T, s *served) {
						first, end := begin(s)
						e := newExchange(s.pipe(), first+strings.Repeat(c.command, n))
						cost = costOf(func() {
							e.start()
							synctest.Wait()
							end()
							e.finish(t)
						})
						cost += int64(len(e.requests))
					})
					return cost
				})
			})
		}
	}
}

// The client sends faster than it reads. So its buffer stays full, and each batch that runs makes a little room.
func TestCostOfASaturatedPipelineIsLinear(t *testing.T) {
	const value, atOnce = 300, 50
	key := strings.Repeat("k", 200)
	wantLinear(t, leastClientMemory*2, func(budget int) (cost int64) {
		underBudget(t, func(t *testing.T, s *served) {
			s.defaultShare(int64(budget))
			s.peer().do(setOfSize(key, value), "+OK")
			reply := len(bulkOf(value))
			gets := 3 * budget / len(key)
			e := newExchange(s.pipe(), strings.Repeat("GET "+key+"\r\n", gets))
			cost = costOf(func() {
				e.start()
				for range gets / atOnce {
					synctest.Wait()
					_, err := e.replies.Discard(atOnce * reply)
					noError(t, err)
				}
				e.finish(t)
			})
		})
		return cost
	})
}

// Each of these replies takes a write of its own. Moving the others up allocates nothing, so their addresses tell.
func TestHeldRepliesAreMovedFewTimes(t *testing.T) {
	wantLinear(t, 1000, func(n int) (moved int64) {
		o := &output{held: make([]heldReply, n), ready: int32(n)}
		for len(o.held) > 1 {
			last := &o.held[len(o.held)-1]
			o.remove(1)
			if last != &o.held[len(o.held)-1] {
				moved += int64(len(o.held)) * heldMemory
			}
		}

		o.remove(1)
		if o.held != nil {
			t.Errorf("the list of %d replies is kept after the last has left", n)
		}
		return moved
	})
}
