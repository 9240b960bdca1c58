package workload

import (
	"context"
	"errors"
	"fmt"
)

// Queues uses lists as queues: producers LPUSH, consumers RPOP and BRPOP, or LMOVE
// to a list of what is in hand, from where they give it back by LMOVE or are done
// with it by LREM. LRANGE and LLEN look on.
type Queues struct {
	env *Env
	ops operations
	books
}

// NewQueues is the workload of one round.
func NewQueues(env *Env) *Queues {
	return &Queues{env: env, ops: operations{limit: fewUnknown}}
}

// blockSeconds is how long BRPOP and BLMOVE wait: far less than replyTimeout.
const blockSeconds = "0.1"

// Name is "queue".
func (w *Queues) Name() string { return "queue" }

// Clients share few keys, so that operations on one key overlap.
func (w *Queues) Clients() int { return 4 }

// Operations is how many operations were recorded.
func (w *Queues) Operations() int { return w.ops.count() }

// Run pushes and takes out at random, a little more of the latter, so that queues
// are short and now and then somebody waits.
func (w *Queues) Run(ctx context.Context, n int, c *Client) {
	inHand := map[string]string{} // one value a queue
	for i := 0; c.Connect(ctx) && c.Think(ctx); i++ {
		queue := w.env.key(w.Name(), "{", w.env.generation(), "-", c.Rand.IntN(3), "}")
		if c.Rand.IntN(100) < 20 || w.ops.crowded(queue) {
			w.ops.send(w, c, queue, false, queueRead(c.Rand, queue)...)
		} else {
			w.write(c, queue, queueWrite(c.Rand, queue, fmt.Sprintf("%d.%d", n, i), inHand[queue]), inHand)
		}
	}
}

// The two lists of a queue. Its name has a hash tag, so that both are in one slot.
func waiting(queue string) string { return queue + ":waiting" }
func taken(queue string) string   { return queue + ":taken" }

// queueWrite pushes value, or two made of it, or takes something out. inHand may be what
// the client has in hand.
func queueWrite(d dice, queue, value, inHand string) []any {
	switch p := d.IntN(80); {
	case p < 19:
		return Cmd("LPUSH", waiting(queue), value)
	case p < 28:
		return Cmd("LPUSH", waiting(queue), value+"a", value+"b")
	case inHand != "" && d.IntN(2) == 0:
		return Cmd("LREM", taken(queue), 1, inHand)
	}
	switch p := d.IntN(100); {
	case p < 40:
		return Cmd("RPOP", waiting(queue))
	case p < 60:
		return Cmd("BRPOP", waiting(queue), blockSeconds)
	case p < 65:
		return Cmd("LMOVE", taken(queue), waiting(queue), "LEFT", "RIGHT")
	case p < 85:
		return Cmd("LMOVE", waiting(queue), taken(queue), "RIGHT", "LEFT")
	}
	return Cmd("BLMOVE", waiting(queue), taken(queue), "RIGHT", "LEFT", blockSeconds)
}

func queueRead(d dice, queue string) [][]any {
	switch d.IntN(3) {
	case 0:
		return [][]any{Cmd("LLEN", waiting(queue))}
	case 1:
		return [][]any{Cmd("LRANGE", waiting(queue), 0, -1)}
	}
	return wholeQueue(queue)
}

// wholeQueue reads both lists at once.
func wholeQueue(queue string) [][]any {
	return [][]any{Cmd("LRANGE", waiting(queue), 0, -1), Cmd("LRANGE", taken(queue), 0, -1)}
}

// write sends a command and notes what it tells of single values.
func (w *Queues) write(c *Client, queue string, command []any, inHand map[string]string) {
	book := w.book(queue)
	if command[0] == "LPUSH" {
		book.push(texts(command[2:])) // somebody may pop it before the answer has come
	}
	r := w.ops.send(w, c, queue, true, command)
	value := r.String()
	switch command[0] {
	case "LPUSH":
		book.pushed(texts(command[2:]), r)
		return
	case "LMOVE", "BLMOVE":
		if command[1] == waiting(queue) {
			inHand[queue] = value
		}
		return
	case "LREM":
		delete(inHand, queue)
		if r.Int() == 1 {
			value = command[3].(string)
		}
	case "BRPOP":
		if reply := texts(r.Value); len(reply) == 2 { // the key, and the value
			value = reply[1]
		}
	}
	if err := book.removed(r, value); err != nil {
		w.env.Report(w.Name(), "%s: %v", queue, err)
	}
}

// texts are all strings in a reply, or in a part of a command.
func texts(reply any) (all []string) {
	switch reply := reply.(type) {
	case string:
		return []string{reply}
	case []any:
		for _, v := range reply {
			all = append(all, texts(v)...)
		}
	}
	return all
}

// Check judges every queue on its own, value by value and as a whole.
func (w *Queues) Check(ctx context.Context, c *Client) error {
	err := w.ops.readBack(ctx, c, func(queue string) Result {
		r := w.ops.send(w, c, queue, false, wholeQueue(queue)...)
		if r.Outcome == Done && r.Err == nil {
			if err := w.book(queue).compare(texts(r.Value)); err != nil {
				w.env.Report(w.Name(), "%s: %v", queue, err)
			}
		}
		return r
	})
	return errors.Join(err, w.ops.checkKeys(ctx, w.env, w.Name(), tableModel))
}
