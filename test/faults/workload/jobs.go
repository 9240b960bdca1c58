package workload

import (
	"context"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"time"
)

// Jobs runs a job queue alongside clients that keep the nodes' maxmemory-clients full. It counts the jobs: each one that
// was pushed is delivered or still queued, unless a pop's connection was closed. All of its clients read promptly.
// It also checks that waiting is fair, ends with its client and changes no reply (jobs_waits.go).
//
// Replies take memory mostly while they wait for a commit, so commits must take some milliseconds. All omits this
// workload, because it needs nodes with such a small budget.
type Jobs struct {
	env    *Env
	budget int
	books
	*waitHistory

	operations, delivered, unanswered, waits atomic.Int64
}

// NewJobs returns the workload for nodes whose maxmemory-clients is budget bytes. Its values grow with that.
func NewJobs(env *Env, budget int) *Jobs {
	return &Jobs{env: env, budget: budget, waitHistory: newWaitHistory()}
}

// jobsClients has one step of each client.
var jobsClients = []func(*Jobs, context.Context, *Client, *session){
	(*Jobs).push, (*Jobs).push,
	(*Jobs).work, (*Jobs).work, (*Jobs).work, (*Jobs).work, (*Jobs).work, (*Jobs).work, (*Jobs).work, (*Jobs).work,
	(*Jobs).read, (*Jobs).read, (*Jobs).read, (*Jobs).read, (*Jobs).read, (*Jobs).read,
	(*Jobs).upload, (*Jobs).upload,
	(*Jobs).publish, (*Jobs).listen, (*Jobs).listen,
	(*Jobs).observe, (*Jobs).countOvertakers, (*Jobs).giveUp,
}

// Name is "jobs".
func (w *Jobs) Name() string { return "jobs" }

// Clients is enough to ask for several times the budget at once.
func (w *Jobs) Clients() int { return len(jobsClients) }

// Operations counts the replies and messages that were checked.
func (w *Jobs) Operations() int { return int(w.operations.Load()) }

// Delivered counts the jobs that workers have received.
func (w *Jobs) Delivered() int { return int(w.delivered.Load()) }

// Unanswered counts the pushes and pops whose connection was closed. Each of those pops excuses one missing job.
func (w *Jobs) Unanswered() int { return int(w.unanswered.Load()) }

// Waits is the highest total_client_waits that a node has reported.
func (w *Jobs) Waits() int { return int(w.waits.Load()) }

// Run is client number n.
func (w *Jobs) Run(ctx context.Context, n int, c *Client) {
	c.eachSession(ctx, w.Name(), func(s *session) {
		for !s.closed && c.Think(ctx) {
			jobsClients[n](w, ctx, c, s)
		}
	})
}

// key changes with the generation, so that a closed connection excuses a loss only in its own time. All keys of a
// generation are in one slot, so all clients meet on one node.
func (w *Jobs) key(name string) string {
	return w.env.key(w.Name(), "{", w.env.generation(), "}", name)
}

// largest is the size of the largest value.
func (w *Jobs) largest() int { return w.budget / 4 }

// padded returns a value of about size bytes, from which unpadded recovers the ID. It takes little room in the log.
func padded(id string, size int) string {
	return fmt.Sprintf("%s/%d/%s", id, size, strings.Repeat(id, size/len(id)))
}

// unpadded returns the ID in a value, or "" for none. It reports a damaged value.
func unpadded(s *session, reply any) (id string) {
	words := texts(reply)
	if len(words) == 0 {
		return ""
	}
	value := words[len(words)-1]
	id, rest, _ := strings.Cut(value, "/")
	digits, _, _ := strings.Cut(rest, "/")
	size, _ := strconv.Atoi(digits)
	if id == "" || value != padded(id, size) {
		s.report("a value of %d bytes is damaged: %.40q", len(value), value)
	}
	return id
}

// newID returns an ID that is unique in the round. Those of one connection ascend.
func (w *Jobs) newID(s *session) string {
	return fmt.Sprintf("%d.%09d", s.process, w.operations.Add(1))
}

// exchange sends a whole pipeline before it reads, and returns the result of each command. Unlike a transaction, a
// pipeline can be redirected or closed in its middle.
func (w *Jobs) exchange(s *session, commands ...[]any) []Result {
	results, call := make([]Result, len(commands)), w.env.Clock.Now()
	err := s.send(commands...)
	for i, command := range commands {
		r := &results[i]
		*r = Result{Process: s.process, Node: s.node, Call: call}
		if err == nil {
			r.Value, err = s.receive()
		}
		r.Return = w.env.Clock.Now()

		refusal, refused := r.Value.(errorReply)
		switch to, moved := w.env.redirect(string(refusal), anyNode); {
		case err != nil:
			r.Outcome, r.Err = Unknown, err
		case moved:
			r.Outcome, r.Value, r.Err, s.redirected = Refused, nil, refusal, &to
		case isLogFull(refusal):
			r.Outcome, r.Value, r.Err = Refused, nil, refusal
		case refused:
			r.Value, r.Err = nil, refusal
			s.report("%v was answered with %v", command[0], refusal)
		}

		brief := *r
		brief.Value = abridged(r.Value)
		w.env.Trace.note(brief, abridged(command).([]any))
		w.operations.Add(1)
	}
	if err != nil || s.redirected != nil {
		s.close()
	}
	return results
}

// abridged returns a command or a reply with its strings cut short, for the trace.
func abridged(v any) any {
	switch v := v.(type) {
	case string:
		return v[:min(len(v), 40)]
	case []any:
		parts := make([]any, len(v))
		for i := range v {
			parts[i] = abridged(v[i])
		}
		return parts
	}
	return v
}

// push adds a few jobs at once, so that one command wakes several workers.
func (w *Jobs) push(_ context.Context, c *Client, s *session) {
	queue := w.key("queue")
	command := Cmd("LPUSH", queue)
	var ids []string
	for range 1 + c.Rand.IntN(3) {
		id, size := w.newID(s), []int{100, 100, 2000, w.largest() / 4, w.largest()}[c.Rand.IntN(5)]
		ids, command = append(ids, id), append(command, padded(id, size))
	}

	w.book(queue).push(ids)
	r := w.exchange(s, command)[0]
	w.book(queue).pushed(ids, r)
	w.notePush(queue, ids, r)
	if r.Outcome == Unknown {
		w.unanswered.Add(1)
	}
}

// work takes jobs in one of the ways that workers do.
func (w *Jobs) work(_ context.Context, c *Client, s *session) {
	queue := w.key("queue")
	pop := Cmd("RPOP", queue)
	ways := []struct {
		commands [][]any
		timeout  time.Duration
	}{
		{[][]any{Cmd("BRPOP", queue, 0.3)}, 300 * time.Millisecond},
		{[][]any{Cmd("BLMPOP", 0.05, 1, queue, "RIGHT")}, 50 * time.Millisecond},
		{[][]any{Cmd("BRPOP", queue, 0.01)}, 10 * time.Millisecond},
		{[][]any{Cmd("EVAL", "return redis.call('RPOP', KEYS[1])", 1, queue)}, 0},
		{[][]any{pop}, 0},
		{[][]any{pop, pop, pop}, 0},
	}
	way := ways[c.Rand.IntN(len(ways))]

	for _, r := range w.exchange(s, way.commands...) {
		id := unpadded(s, r.Value)
		w.notePop(queue, id, way.timeout, r)
		if err := w.book(queue).removed(r, id); err != nil {
			s.report("%s: %v", queue, err)
		}
		if id != "" {
			w.delivered.Add(1)
		}
		if r.Outcome == Unknown {
			w.unanswered.Add(1)
		}
	}
}

// read gets a large value, sometimes in a pipeline that is larger than the budget. The write keeps the replies in the
// node until its commit.
func (w *Jobs) read(_ context.Context, c *Client, s *session) {
	commands := [][]any{Cmd("INCR", w.key("reads"))}
	for range []int{1, 1, 2, 6}[c.Rand.IntN(4)] {
		commands = append(commands, Cmd("GET", w.key("large")))
	}
	for _, r := range w.exchange(s, commands...)[1:] {
		unpadded(s, r.Value)
	}
}

// upload replaces that value.
func (w *Jobs) upload(_ context.Context, _ *Client, s *session) {
	w.exchange(s, Cmd("SET", w.key("large"), padded(w.newID(s), w.largest()), "PX", 2*keyLife.Milliseconds()))
}

func (w *Jobs) channel() string { return w.env.key(w.Name(), "news") }

func (w *Jobs) publish(_ context.Context, _ *Client, s *session) {
	w.exchange(s, Cmd("PUBLISH", w.channel(), padded(w.newID(s), w.largest()/4)))
}

// listen requires that the messages of each connection arrive whole, in order and at most once.
func (w *Jobs) listen(ctx context.Context, _ *Client, s *session) {
	defer context.AfterFunc(ctx, func() { s.nc.Close() })()
	w.exchange(s, Cmd("SUBSCRIBE", w.channel()))
	last := map[string]string{} // by publisher
	for !s.closed {
		message, err := s.receive()
		if err != nil {
			return
		}
		publisher, number, _ := strings.Cut(unpadded(s, message), ".")
		if number <= last[publisher] {
			s.report("message %s of p%s follows its message %s", number, publisher, last[publisher])
		}
		last[publisher] = number
		w.operations.Add(1)
	}
}

var infoField = regexp.MustCompile(`(mem_clients_normal|total_client_waits):(\d+)`)

// observe samples the memory of the clients.
func (w *Jobs) observe(ctx context.Context, c *Client, s *session) {
	// The key leads to the node with the other clients.
	results := w.exchange(s, Cmd("EXISTS", w.key("unused")), Cmd("INFO", "memory", "stats"))
	for _, field := range infoField.FindAllStringSubmatch(results[1].String(), -1) {
		n, _ := strconv.ParseInt(field[2], 10, 64)
		if field[1] == "total_client_waits" {
			w.waits.Store(max(w.waits.Load(), n))
		} else if n > w.mostMemory() {
			s.report("the clients take %d bytes, with a budget of %d", n, w.budget)
		}
	}
	c.sleep(ctx, 30*time.Millisecond)
}

// mostMemory is what the clients may take. One request with its reply may overdraw the budget, and replies, scripts
// and small commands each have some room beyond it.
func (w *Jobs) mostMemory() int64 { return int64(3 * w.budget) }

// Check compares what is left in each queue with what was pushed and delivered, and checks the replies and the
// abandoned writes of clients that have waited.
func (w *Jobs) Check(ctx context.Context, c *Client) error {
	for queue, book := range w.byQueue {
		var left []string
		for { // one at a time, because the whole queue may not fit into a reply
			r, err := c.Ask(ctx, "LINDEX", queue, len(left))
			if err != nil {
				return err
			}
			id, _, found := strings.Cut(r.String(), "/")
			if !found {
				break
			}
			left = append(left, id)
		}
		if err := book.compare(left); err != nil {
			w.env.Report(w.Name(), "%s: %v", queue, err)
		}
		if err := w.checkEmptyReplies(queue, left); err != nil {
			w.env.Report(w.Name(), "%s: %v", queue, err)
		}
	}
	return w.checkDepartures(ctx, c)
}
