package workload

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"
)

// Blocked keeps clients of the primary port in blocking commands. A failover may close their
// connections. On one that stays open no command fails or times out early, and every element is
// delivered exactly once.
type Blocked struct {
	env *Env
	books
	operations atomic.Int64
}

// NewBlocked is the workload of one round.
func NewBlocked(env *Env) *Blocked { return &Blocked{env: env} }

const consumers = 3

// Name is "blocked".
func (w *Blocked) Name() string { return "blocked" }

// Clients is the consumers, one producer, and one client that waits without a timeout.
func (w *Blocked) Clients() int { return consumers + 2 }

// Operations is how many pushes and pops were checked.
func (w *Blocked) Operations() int { return int(w.operations.Load()) }

// Run is client number n.
func (w *Blocked) Run(ctx context.Context, n int, c *Client) {
	c.eachSession(ctx, w.Name(), func(s *session) {
		switch n {
		case consumers:
			w.produce(ctx, c, s)
		case consumers + 1:
			if w.env.Cluster != nil {
				w.idleUntilEnd(ctx, c, s)
			} else {
				w.idle(ctx, c, s)
			}
		default:
			for !s.closed && ctx.Err() == nil {
				w.consume(ctx, c, s)
			}
		}
	})
}

// queue changes with the generation, so that a closed connection excuses a loss only in its own time.
func (w *Blocked) queue() string { return w.env.key(w.Name(), "{", w.env.generation(), "}") }

// produce is slower than the consumers, so that they are blocked most of the time.
func (w *Blocked) produce(ctx context.Context, c *Client, s *session) {
	for i := 0; !s.closed && c.Think(ctx) && c.Think(ctx); i++ {
		queue, value := w.queue(), fmt.Sprintf("%d.%d", s.process, i)
		book := w.book(queue)
		book.push([]string{value})
		r := s.do("LPUSH", queue, value)
		w.env.reportError(w.Name(), r, "LPUSH", queue)
		book.pushed([]string{value}, r)
		w.operations.Add(1)
	}
}

var popTimeouts = []time.Duration{30 * time.Millisecond, 300 * time.Millisecond, time.Second}

// consume waits for one element.
func (w *Blocked) consume(ctx context.Context, c *Client, s *session) {
	queue, timeout := w.queue(), popTimeouts[c.Rand.IntN(len(popTimeouts))]
	command := [][]any{
		Cmd("BRPOP", queue, timeout.Seconds()),
		Cmd("BLMPOP", timeout.Seconds(), 1, queue, "RIGHT"),
		Cmd("BLMOVE", queue, taken(queue), "RIGHT", "LEFT", timeout.Seconds()),
	}[c.Rand.IntN(3)]
	r := s.do(command...)
	value, err := checkPop(r, timeout)
	if err == nil {
		err = w.book(queue).removed(r, value)
	}
	if err != nil {
		s.report("%v: %v", command, err)
	}
	if r.Outcome == Refused {
		c.sleep(ctx, c.pause)
	}
	w.operations.Add(1)
}

// timeoutRounding is how early a timeout may expire: servers count it in milliseconds, by a clock that
// they read once for many commands.
const timeoutRounding = 10 * time.Millisecond

// checkPop returns the element that a blocking pop delivered, if any.
func checkPop(r Result, timeout time.Duration) (value string, err error) {
	if r.Outcome != Done {
		return "", nil
	}
	if r.Err != nil {
		return "", fmt.Errorf("failed with %w", r.Err)
	}
	if words := texts(r.Value); len(words) > 0 {
		return words[len(words)-1], nil
	}
	if waited := time.Duration(r.Return - r.Call); waited < timeout-timeoutRounding {
		return "", fmt.Errorf("timed out after %v of %v", waited, timeout)
	}
	return "", nil
}

// idle waits without a timeout for a key that is never written, so it must get no reply.
func (w *Blocked) idle(ctx context.Context, c *Client, s *session) {
	key := w.env.key(w.Name(), "never")
	command := [][]any{
		Cmd("BLPOP", key, 0), Cmd("BZPOPMIN", key, 0), Cmd("XREAD", "BLOCK", 0, "STREAMS", key, "$"),
	}[c.Rand.IntN(3)]
	defer context.AfterFunc(ctx, func() { s.nc.Close() })()
	if r := s.do(command...); r.Outcome == Done {
		s.report("%v has nothing to wait for and was answered with %v (error: %v)", command, r.Value, r.Err)
	}
}

// idleUntilEnd waits without a timeout for a key that is written when ctx ends. A client that was left behind when
// its slot moved gets no reply then, which the session reports.
func (w *Blocked) idleUntilEnd(ctx context.Context, c *Client, s *session) {
	key, pushed := w.env.key(w.Name(), "{end}", s.process), make(chan error, 1)
	stop := context.AfterFunc(ctx, func() {
		ctx, cancel := context.WithTimeout(context.Background(), w.env.Patience)
		defer cancel()
		_, err := c.Ask(ctx, "LPUSH", key, "end")
		pushed <- err
	})
	r := s.do("BLPOP", key, 0)
	if r.Outcome == Done && !slices.Equal(texts(r.Value), []string{key, "end"}) {
		s.report("BLPOP %s without a timeout was answered with %v (error: %v)", key, r.Value, r.Err)
	}
	if !stop() {
		if err := <-pushed; err != nil {
			s.report("LPUSH %s: %v", key, err)
		}
	}
}

// Check compares what is left in each queue with what was pushed and popped.
func (w *Blocked) Check(ctx context.Context, c *Client) error {
	for queue, book := range w.byQueue {
		r, err := c.Ask(ctx, "LRANGE", queue, 0, -1)
		if err != nil {
			return err
		}
		if err := book.compare(texts(r.Value)); err != nil {
			w.env.Report(w.Name(), "%s: %v", queue, err)
		}
	}
	return nil
}
