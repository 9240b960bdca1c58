package workload

import (
	"context"
	"encoding/base64"
	"math/rand/v2"
	"slices"
	"sync/atomic"
)

// Transfers is a Bank whose transfers are transactions of scripts and plain commands, sent through the
// primary port. A transaction that is committed in part changes the sum of the accounts, and shows as
// an error in the reply to EXEC.
type Transfers struct {
	bank      *Bank
	padded    atomic.Bool // the padding is stored
	transfers atomic.Int64
}

// NewTransfers is the workload of one round.
func NewTransfers(env *Env) *Transfers {
	return &Transfers{bank: &Bank{env: env, name: "transfers"}}
}

// Weight is how demanding a transaction of Transfers is.
type Weight int

// Weights. Slow and Large transactions stall the whole shard, so they run only on request.
const (
	light  Weight = iota
	medium        // its effects exceed the room that a script is admitted with
	Slow          // its last script runs for a second before it writes
	Large         // its effects exceed what etcd takes in one request
)

// RequestTransfer returns when a client of Transfers is about to send a transaction of this weight, or
// when ctx has ended.
func (e *Env) RequestTransfer(ctx context.Context, w Weight) {
	select {
	case e.requested <- w:
	case <-ctx.Done():
	}
}

// Name is "transfers".
func (w *Transfers) Name() string { return w.bank.Name() }

// Clients is one for each way to send a script.
func (w *Transfers) Clients() int { return int(scriptStyles) }

// Operations is how many transfers and audits were recorded.
func (w *Transfers) Operations() int { return w.bank.Operations() }

// Run opens and audits banks with c, and transfers on a connection of its own.
func (w *Transfers) Run(ctx context.Context, n int, c *Client) {
	env, style := w.bank.env, scriptStyle(n)
	var script *transferScript
	opened := int64(-1)
	c.eachSession(ctx, w.Name(), func(s *session) {
		if style != evalOnce || script == nil || env.Cluster != nil { // each shard has its own scripts
			script = newTransferScript(s.process)
		}
		for !s.closed && c.Connect(ctx) && c.Think(ctx) {
			g := env.generation()
			switch bank := w.bank.bank(g); {
			case n == 0 && !w.padded.Load() && env.Cluster == nil: // it would have to be in every bank's slot
				w.padded.Store(w.storePadding(s))
			case c.Rand.IntN(100) < 20 || w.bank.ops.crowded(bank):
				w.bank.audit(c, bank)
			case opened != g:
				if w.bank.open(c, bank) {
					opened = g
				}
			case style == loadPerConnection && !script.known:
				r := s.do("SCRIPT", "LOAD", script.source)
				script.known = !env.reportError(w.Name(), r, "SCRIPT LOAD") && r.Outcome == Done
			default:
				w.transfer(c, s, script, bank)
			}
		}
	})
}

// storePadding stores the string that scripts copy, so that a small request has large effects.
func (w *Transfers) storePadding(s *session) bool {
	const piece = 64 << 10
	random := make([]byte, piece/4*3)
	source := rand.NewChaCha8([32]byte{})
	var commands [][]any
	for at := 0; at < largeBytes; at += piece {
		_, _ = source.Read(random) // never fails
		commands = append(commands, Cmd("SETRANGE", w.paddingKey(), at, base64.StdEncoding.EncodeToString(random)))
	}
	r := s.pipeline(commands...)
	return r.Outcome == Done && !slices.ContainsFunc(r.Value.([]any), isError)
}

func (w *Transfers) paddingKey() string { return w.bank.env.key(w.Name(), "padding") }

// weight is that of the next transaction.
func (w *Transfers) weight(c *Client) Weight {
	if !w.padded.Load() {
		return light
	}
	select {
	case requested := <-c.env.requested:
		return requested
	default:
	}
	if w.transfers.Add(1)%300 == 0 {
		return medium
	}
	return light
}

func (w *Transfers) transfer(c *Client, s *session, script *transferScript, bank string) {
	op := choose(c)
	op.kind = "transfer"
	steps := planTransfer(c.Rand, w.weight(c), account(bank, op.from), account(bank, op.to), op.amount)
	padding := w.paddingKey()
	if s.env.Cluster != nil {
		padding = bank + ":padding" // declared, and never used by a light transaction
	}
	commands, sendsSource := script.transaction(steps, padding)
	r := s.pipeline(commands...)
	if r.Outcome == Done {
		r.Outcome, r.Value, r.Err = checkTransaction(r.Value.([]any))
	}
	s.env.Trace.note(r, Cmd("MULTI", steps[0], len(steps)-2, "more", steps[len(steps)-1], "EXEC"))
	switch {
	case r.Outcome == Done && r.Err != nil:
		s.report("a transfer of %d from account %d to %d of %s: %v", op.amount, op.from, op.to, bank, r.Err)
		script.known = false
		s.process = s.env.newProcess() // the outcome is unknown
	case r.Outcome == Done && sendsSource:
		script.known = true
	}
	w.bank.record(bank, r, op)
}

// Check is that of a Bank: the sum is conserved, and transfers and audits are linearizable.
func (w *Transfers) Check(ctx context.Context, c *Client) error { return w.bank.Check(ctx, c) }
