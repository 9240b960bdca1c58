package workload

import (
	"context"
	"fmt"
	"io"
	"math"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

// Jobs checks three properties of a command that waits for a budget. A fault can delay any request or reply for any
// time, so no check may rely on how long something took.
//
//   - It is served after a bounded number of others. countOvertakers reads a counter when a command arrives and when
//     it runs.
//   - It never runs once its client is known to have left. giveUp logs a departure in the list to which the abandoned
//     command would write.
//   - Its reply is right for the moment at which it runs. A pop must not answer nil while a job is surely queued.

// waitHistory is what those checks need after the round.
type waitHistory struct {
	historyMu sync.Mutex
	stays     map[string]map[string]*stay // by queue and job
	empties   map[string][]emptyReply     // by queue
	logs      map[string]bool             // the keys of giveUp

	turns, departures int
}

// A stay is when a job was surely in its queue.
type stay struct {
	from  int64 // its push was acknowledged; math.MaxInt64: it was not
	until int64 // the pop that got it was sent; 0: none did
}

// An emptyReply is a pop's claim that its queue was empty at some moment between earliest and its reply.
type emptyReply struct {
	Result
	earliest int64
}

// Checked counts the waits whose fairness was measured, the clients that gave up, and the pops that answered nil.
func (h *waitHistory) Checked() (turns, departures, empties int) {
	h.historyMu.Lock()
	defer h.historyMu.Unlock()
	for _, replies := range h.empties {
		empties += len(replies)
	}
	return h.turns, h.departures, empties
}

func newWaitHistory() *waitHistory {
	return &waitHistory{stays: map[string]map[string]*stay{}, empties: map[string][]emptyReply{}, logs: map[string]bool{}}
}

// stayOf creates a job's record, because its pop may be answered before its push. The caller has the lock.
func (h *waitHistory) stayOf(queue, id string) *stay {
	if h.stays[queue] == nil {
		h.stays[queue] = map[string]*stay{}
	}
	if h.stays[queue][id] == nil {
		h.stays[queue][id] = &stay{from: math.MaxInt64}
	}
	return h.stays[queue][id]
}

func (h *waitHistory) notePush(queue string, ids []string, r Result) {
	if r.Outcome != Done || r.Err != nil {
		return
	}
	h.historyMu.Lock()
	defer h.historyMu.Unlock()
	for _, id := range ids {
		h.stayOf(queue, id).from = r.Return
	}
}

// notePop takes the job that a pop has returned, or "" for none. timeout is 0 for a pop that does not block.
func (h *waitHistory) notePop(queue, id string, timeout time.Duration, r Result) {
	if r.Outcome != Done || r.Err != nil {
		return
	}
	h.historyMu.Lock()
	defer h.historyMu.Unlock()
	if id != "" {
		h.stayOf(queue, id).until = r.Call
		return
	}
	// Nodes round a deadline to milliseconds.
	earliest := r.Call + int64(max(timeout-time.Millisecond, 0))
	h.empties[queue] = append(h.empties[queue], emptyReply{r, min(earliest, r.Return)})
}

// checkEmptyReplies finds a pop that answered nil although one job was queued at every moment at which it may have
// run. left is the jobs that are still queued. A missing job proves nothing, because any unanswered pop may have it.
func (h *waitHistory) checkEmptyReplies(queue string, left []string) error {
	h.historyMu.Lock()
	defer h.historyMu.Unlock()
	for _, id := range left {
		h.stayOf(queue, id).until = math.MaxInt64
	}
	for _, e := range h.empties[queue] {
		for id, s := range h.stays[queue] {
			if s.from < e.earliest && e.Return < s.until {
				return fmt.Errorf("p%d %s: the pop from %v to %v answered nil, although job %s was queued since %v",
					e.Process, e.Node, time.Duration(e.Call), time.Duration(e.Return), id, time.Duration(s.from))
			}
		}
	}
	return nil
}

// mostOvertakers bounds the steps that readers begin while one read waits. In a fair queue, each of the six begins one
// or two. The rest is room for those that pass while half of the budget is free, or in the lane for small replies.
const mostOvertakers = 18

// countOvertakers measures the waits of large reads by the counter that each step of a reader increments. It connects
// to a node's own port, because a forwarded read would also wait for its link to be repaired.
func (w *Jobs) countOvertakers(ctx context.Context, c *Client, s *session) {
	target := Target{ID: s.node, Addr: s.addr}
	if w.env.Cluster == nil {
		target = w.env.Targets[c.Rand.IntN(len(w.env.Targets))]
	}
	w.exchange(s, Cmd("EXISTS", w.key("unused"))) // in a cluster, the key leads to the node with the other clients
	if s.closed {
		return
	}
	own := w.env.openSession(ctx, w.Name(), target)
	if own == nil {
		return
	}
	defer own.close()

	for !own.closed && c.Think(ctx) {
		count := Cmd("GET", w.key("reads"))
		replies, _ := own.pipeline(Cmd("ROLE"), count, Cmd("MULTI"), Cmd("GET", w.key("large")), count, Cmd("EXEC")).Value.([]any)
		if len(replies) == 0 || slices.ContainsFunc(replies, isError) || !slices.Contains(texts(replies[0]), "master") {
			return
		}
		ran, _ := replies[len(replies)-1].([]any)
		if len(ran) != 2 {
			own.report("a transaction of two reads was answered with %v", abridged(replies))
			return
		}

		// A counter that does not exist yet is 0.
		before, _ := strconv.Atoi(fmt.Sprint(replies[1]))
		after, _ := strconv.Atoi(fmt.Sprint(ran[1]))
		if after-before > mostOvertakers {
			own.report("readers have begun %d steps while one read waited", after-before)
		}
		w.historyMu.Lock()
		w.turns++
		w.historyMu.Unlock()
	}
}

// The entries of a log of giveUp start with these, and end with the ID of a client.
const (
	ranPrefix  = "ran "
	leftPrefix = "left "
)

// resumesWithin is more than a node takes to continue the pipeline of a closed connection after a planned failover or a
// slot's move has held it. That is no wait for a budget, and the commands still run.
const resumesWithin = 150 * time.Millisecond

// giveUp sends large reads and a write on a second connection, and closes that while they wait. Once the node must have
// noticed, it logs the departure. The write may precede that entry, but never follow it.
func (w *Jobs) giveUp(ctx context.Context, c *Client, s *session) {
	log, id := w.key("departures"), w.newID(s)
	w.historyMu.Lock()
	w.logs[log] = true
	w.historyMu.Unlock()

	quitter := w.env.openSession(ctx, w.Name(), Target{ID: s.node, Addr: s.addr})
	if quitter == nil {
		return
	}
	defer quitter.close()
	commands := [][]any{Cmd("PING")}
	commands = append(commands, slices.Repeat([][]any{Cmd("GET", w.key("large"))}, 12)...)
	commands = append(commands, Cmd("RPUSH", log, ranPrefix+id))
	if quitter.send(commands...) != nil {
		return
	}
	// The first reply shows that the pipeline has arrived.
	if _, err := quitter.receive(); err != nil {
		return
	}

	// After a half-close, only the node's own check stops the pipeline, and not a failure to send its replies.
	half, canHalfClose := quitter.nc.(interface{ CloseWrite() error })
	if canHalfClose && c.Rand.IntN(2) == 0 {
		if half.CloseWrite() != nil {
			return
		}
		go func() { _, _ = io.Copy(io.Discard, quitter.nc) }() // ends with the connection
	} else {
		quitter.close()
	}

	// This write takes the same way as the close, so its reply shows that the close has arrived too.
	if r := w.exchange(s, Cmd("INCR", w.key("witness")))[0]; r.Outcome != Done {
		return
	}
	time.Sleep(resumesWithin)
	if r := w.exchange(s, Cmd("RPUSH", log, leftPrefix+id))[0]; r.Outcome != Done {
		return
	}
	w.historyMu.Lock()
	w.departures++
	w.historyMu.Unlock()
	c.sleep(ctx, resumesWithin) // a write that is still to come gets its chance
}

// checkDepartures reads the logs of giveUp.
func (w *Jobs) checkDepartures(ctx context.Context, c *Client) error {
	for log := range w.logs {
		r, err := c.Ask(ctx, "LRANGE", log, 0, -1)
		if err != nil {
			return err
		}
		if id := ranAfterLeaving(texts(r.Value)); id != "" {
			w.env.Report(w.Name(), "%s: the write of client %s has run after that client had left", log, id)
		}
	}
	return nil
}

// ranAfterLeaving returns the first client in a log whose write follows its departure, or "".
func ranAfterLeaving(log []string) (id string) {
	for i, entry := range log {
		id, ran := strings.CutPrefix(entry, ranPrefix)
		if ran && slices.Contains(log[:i], leftPrefix+id) {
			return id
		}
	}
	return ""
}
