package workload

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
)

const (
	freshWriters = 1
	freshReaders = 4 // at each node
)

// Fresh writes a register at the primary and reads it at every node, whatever that is, after CLIENT
// FRESH ON. Those reads are judged like the primary's, in one history with the writes.
type Fresh struct {
	env      *Env
	ops      operations
	answered []atomic.Bool   // by target
	written  []chan struct{} // by target: tells a reader that waits that a write has ended
}

// NewFresh is the workload of one round.
func NewFresh(env *Env) *Fresh {
	w := &Fresh{env: env, answered: make([]atomic.Bool, len(env.Targets))}
	for range env.Targets {
		w.written = append(w.written, make(chan struct{}))
	}
	return w
}

// Name is "fresh".
func (w *Fresh) Name() string { return "fresh" }

// Clients are the writer and each node's readers.
func (w *Fresh) Clients() int { return freshWriters + freshReaders*len(w.env.Targets) }

// Operations is how many operations were recorded.
func (w *Fresh) Operations() int { return w.ops.count() }

func (w *Fresh) key() string { return w.env.key(w.Name(), w.env.generation()) }

// Run writes or reads.
func (w *Fresh) Run(ctx context.Context, n int, c *Client) {
	if reader := n - freshWriters; reader >= 0 {
		w.read(ctx, reader/freshReaders, reader%freshReaders > 0)
		return
	}
	for i := 0; c.Connect(ctx) && c.Think(ctx); i++ {
		if key, value := w.key(), fmt.Sprintf("%d.%d", n, i); !w.ops.crowded(key) {
			r := c.Write("SET", key, value)
			w.env.reportError(w.Name(), r, "SET", key, value)
			w.ops.addWrite(key, r, registerOp{kind: "set", value: value}, "")
			for _, node := range w.written {
				select {
				case node <- struct{}{}:
				default:
				}
			}
		}
	}
}

// read stays with one node. One reader keeps a request to etcd under way there. The others follow: each
// comes right after a write, which that request is most likely to have missed.
func (w *Fresh) read(ctx context.Context, target int, follows bool) {
	c := w.env.NewReplicaClient(w.env.Targets[target])
	c.fresh = true
	defer c.Close()
	for c.Connect(ctx) && c.Think(ctx) {
		if follows {
			select {
			case <-w.written[target]:
			case <-ctx.Done():
				return
			}
		}
		key, putBacks := w.key(), w.env.PutBacks.Load()
		r := getSomehow(c, key)
		w.env.reportError(w.Name(), r, "GET", key)
		// A node that starts on an older copy of etcd cannot know that there was more.
		if r.Outcome == Done && putBacks%2 == 0 && putBacks == w.env.PutBacks.Load() {
			w.ops.addRead(key, r, registerOp{kind: "get"}, r.String())
			w.answered[target].Store(true)
		}
	}
}

// getSomehow is GET by itself, in a script or in a transaction.
func getSomehow(c *Client, key string) Result {
	switch c.Rand.IntN(4) {
	case 0:
		return c.Read(slices.Concat(Cmd("EVAL_RO", runOne), c.scriptKeys(key), Cmd("GET", key))...)
	case 1:
		r := c.Exec(false, Cmd("GET", key))
		if replies, _ := r.Value.([]any); len(replies) == 1 {
			r.Value = replies[0]
		}
		return r
	}
	return c.Read("GET", key)
}

// Check judges every register on its own. A node that has refused all reads would pass that.
func (w *Fresh) Check(ctx context.Context, _ *Client) error {
	if err := w.ops.checkKeys(ctx, w.env, w.Name(), registerModel); err != nil {
		return err
	}
	for i, t := range w.env.Targets {
		if !w.answered[i].Load() {
			return fmt.Errorf("%s has answered no fresh read", t.ID)
		}
	}
	return nil
}
