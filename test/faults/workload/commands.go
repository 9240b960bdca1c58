package workload

import (
	"context"
	"errors"
	"fmt"
)

// Commands sends single commands to a few keys of one type; the command table tells
// what they should be answered.
type Commands struct {
	env  *Env
	ops  operations
	kind kind
}

// kind is what Commands does with values of one type.
type kind struct {
	name    string
	clients int // they share few keys, so that operations on one key overlap
	keys    int // at a time
	unknown int // operations of unknown outcome that a key may have; 0: maxUnknown
	reads   int // of 100 commands

	read, write func(d dice, key string) []any
	all         func(key string) []any // reads everything
}

// dice is where choices come from.
type dice interface{ IntN(n int) int }

func newCommands(env *Env, k kind) *Commands {
	return &Commands{env: env, kind: k, ops: operations{limit: k.unknown}}
}

// Name is one word.
func (w *Commands) Name() string { return w.kind.name }

// Clients is how many clients run it at once.
func (w *Commands) Clients() int { return w.kind.clients }

// Operations is how many operations were recorded.
func (w *Commands) Operations() int { return w.ops.count() }

// Run reads and writes keys at random.
func (w *Commands) Run(ctx context.Context, _ int, c *Client) {
	for c.Connect(ctx) && c.Think(ctx) {
		key := w.env.key(w.Name(), w.env.generation(), "-", c.Rand.IntN(w.kind.keys))
		if c.Rand.IntN(100) < w.kind.reads || w.ops.crowded(key) {
			w.ops.send(w, c, key, false, w.kind.read(c.Rand, key))
		} else {
			w.ops.send(w, c, key, true, w.kind.write(c.Rand, key))
		}
	}
}

// Check judges every key on its own.
func (w *Commands) Check(ctx context.Context, c *Client) error {
	err := w.ops.readBack(ctx, c, func(key string) Result { return w.ops.send(w, c, key, false, w.kind.all(key)) })
	return errors.Join(err, w.ops.checkKeys(ctx, w.env, w.Name(), tableModel))
}

// send sends a command, or several in one transaction, and notes the answer for
// tableModel in the history of key.
func (o *operations) send(w Workload, c *Client, key string, write bool, commands ...[]any) Result {
	var r Result
	switch {
	case len(commands) > 1:
		r = c.Exec(write, commands...)
	case write:
		r = c.Write(commands[0]...)
	default:
		r = c.Read(commands[0]...)
	}
	c.env.reportError(w.Name(), r, fmt.Sprint(commands))
	asked := &request{commands}
	if write {
		o.addWrite(key, r, asked, asked.answer(r.Value))
	} else {
		o.addRead(key, r, asked, asked.answer(r.Value))
	}
	return r
}
