// Package kept lets a primary that has lost its lease keep its memory, although that has uncommitted writes.
//
// The node then serves nothing, and applies no entry. It compares the log with the entries that it has sent:
//
//   - If the log has all of them, memory equals the log, and the node is an ordinary replica.
//   - If the log ends within them, the node may campaign. When it wins, it appends the rest after its opening entry,
//     and serves once they are committed. It may lose the lease again at any point.
//   - Anything else discards the memory: an entry of another node, a log that lacks a known commit, a recovery, or a
//     change of the region's role.
//
// The writes' clients were told no outcome, so either is allowed. No primary serves between the loss of the lease and
// the commit, so clients cannot tell this from a slow append.
//
// But a pop that commits after its client has left loses its element. So the node gives way to a replica if a remaining
// write is overdue (wal.Unit.Deadline), and it can reload. It decides before each campaign, because only then does
// it know how long the outage was, what the log has, and whether the bucket works.
package kept

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/wal"
)

var (
	// ErrOvertaken means that the log has continued without the kept writes.
	ErrOvertaken = errors.New("the log has continued without this node's uncommitted writes")
	// ErrSlow means that the node should resign, because a replica could serve sooner.
	ErrSlow = errors.New("the previous term's writes did not commit within a lease")

	errBound = errors.New("a unit belongs to its term")
)

// GiveWayFor is how long a node stands back after each GiveWay.
const GiveWayFor = 500 * time.Millisecond

// maxGiveWays ends the wait for a replica that seems ready and does not take over. It outlasts the head start that a
// replica of an older version grants in any case.
const maxGiveWays = 16

// unregisteredGiveWays ends the wait for a replica that was ready before the outage, and no longer seems so. When a hung
// etcd continues, it expires all registrations at once, and a replica can register again seconds after this node.
const unregisteredGiveWays = 8

// Env is the node's memory and surroundings.
type Env struct {
	Logger *slog.Logger
	// Open applies an opening entry.
	Open func(*wal.Entry) error
	// Confirm advances the position to a committed entry whose effects are in memory. No entry since the
	// last call has more than largest bytes.
	Confirm func(at wal.Position, timeMs int64, largest int)
	// Release is called when memory equals the log.
	Release func()
	// ReplicaReady reports whether the registrations show a replica that can take over. It does no I/O.
	ReplicaReady func() bool
	// MayReload reports whether the node can read the bucket.
	MayReload func(context.Context) bool
}

// Writes are the kept writes, if there are any. They belong to the goroutine that runs the node's roles.
type Writes struct {
	env     Env
	entries *wal.Unfinished  // nil: nothing is kept
	sealed  etcdfence.Sealed // of the term that executed them
	largest int

	hadReplica bool // at the time of Keep
	gaveWay    int  // times since Keep
	givingWay  atomic.Bool
}

// New returns Writes that hold nothing.
func New(env Env) *Writes { return &Writes{env: env} }

// Eligible reports whether a later term may append the entries of a term with that sealed pointer.
func Eligible(entries *wal.Unfinished, sealed etcdfence.Sealed) bool {
	return entries.Len() > 0 && sealed.Mode.Phase == etcdfence.Writing && !slices.ContainsFunc(entries.Payloads(), boundToTerm)
}

func boundToTerm(payload []byte) bool {
	return wal.EachUnitBy(payload, func(by wal.Origin, effects []wal.Effect) error {
		if by.Cause == wal.ByMigration || slices.ContainsFunc(effects, func(e wal.Effect) bool { return command.BoundToTerm(e.Args) }) {
			return errBound
		}
		return nil
	}) != nil
}

// Keep takes Eligible entries, whose effects are in memory.
func (w *Writes) Keep(entries *wal.Unfinished, sealed etcdfence.Sealed) {
	w.entries, w.sealed, w.largest = entries, sealed, 0
	w.hadReplica = w.env.ReplicaReady()
	w.gaveWay = 0
	w.givingWay.Store(false)
	for _, p := range entries.Payloads() {
		w.largest = max(w.largest, len(p))
	}
	at, _ := entries.Tail()
	w.env.Logger.Warn("keeping the data, which has uncommitted writes, until this node or another is elected", "committed", at.Seq, "entries", entries.Len())
}

// Held reports whether memory is ahead of the log.
func (w *Writes) Held() bool { return w.entries != nil }

// Stored is how many bytes of the log head the held writes take at most. spill says whether large entries can go to S3.
func (w *Writes) Stored(spill bool) (bytes int64) {
	for _, p := range w.entries.Payloads() {
		if spill {
			bytes += etcdfence.StoredBytes(len(p))
		} else {
			bytes += int64(len(p) + wal.Overhead)
		}
	}
	return bytes
}

// GiveWay reports whether the node, which could campaign now, should stand back for GiveWayFor instead.
func (w *Writes) GiveWay(ctx context.Context) bool {
	giveWay := w.Held() && w.entries.Overdue(time.Now()) && w.expectsReplica() && w.env.MayReload(ctx)
	w.givingWay.Store(giveWay)
	if !giveWay {
		return false
	}

	w.gaveWay++
	if w.gaveWay == 1 {
		w.env.Logger.Warn("leaving the shard to a replica, because the kept writes include pops whose clients may have left")
	}
	return true
}

// expectsReplica reports whether it is still worth waiting for a replica to take over.
func (w *Writes) expectsReplica() bool {
	if w.env.ReplicaReady() {
		return w.gaveWay < maxGiveWays
	}
	return w.hadReplica && w.gaveWay < unregisteredGiveWays
}

// GivingWay is the last result of GiveWay since Keep. Any goroutine may call it.
func (w *Writes) GivingWay() bool { return w.givingWay.Load() }

// Forget gives the writes up. The caller must replace the data.
func (w *Writes) Forget() { w.entries = nil }

// Check returns ErrOvertaken if writes are held, and the shard was recovered or has changed its mode since.
func (w *Writes) Check(sealed etcdfence.Sealed) error {
	if w.Held() && (sealed.EpochBase != w.sealed.EpochBase || sealed.Mode != w.sealed.Mode) {
		return fmt.Errorf("%w: the shard was recovered, or its region has changed its role", ErrOvertaken)
	}
	return nil
}

// Match takes the place of applying the log's next entry while writes are held. Error: ErrOvertaken.
func (w *Writes) Match(e *wal.Entry) error {
	if !w.entries.Match(e) {
		return fmt.Errorf("%w: it has %v", ErrOvertaken, e.Position())
	}
	if e.Kind == wal.KindEpochOpened {
		if err := w.env.Open(e); err != nil {
			return err
		}
	}
	w.confirm()
	return nil
}

func (w *Writes) confirm() {
	at, timeMs := w.entries.Tail()
	w.env.Confirm(at, timeMs, w.largest)
	if w.entries.Len() == 0 {
		w.release(at)
	}
}

func (w *Writes) release(at wal.Position) {
	w.entries = nil
	w.env.Release()
	w.env.Logger.Info("the kept writes are committed, so the data need not be reloaded", "seq", at.Seq)
}

// Opening returns the first entry of a term that the node has won. Match must follow its append.
func (w *Writes) Opening(epoch int64, nodeID string) *wal.Entry {
	return w.entries.Opening(epoch, nodeID)
}

// Resume starts that term's appender. Finish must follow.
func (w *Writes) Resume(to wal.Writer, cfg wal.AppenderConfig) *wal.Appender {
	if w.entries.Overdue(time.Now()) {
		w.env.Logger.Warn("committing pops whose clients may have left, so jobs may be lost: no replica took over, or the bucket cannot be read")
	}
	return w.entries.Resume(to, cfg)
}

// Finish waits until the appender has committed the writes. After each lease period it returns ErrSlow if there is a
// successor. On any error the appender is closed, and the writes that it has not committed are still held.
func (w *Writes) Finish(ctx context.Context, a *wal.Appender, lease time.Duration, successor func() bool) error {
	if err := drain(ctx, a, lease, successor); err != nil {
		w.entries = a.Suspend()
		w.confirm()
		return err
	}
	w.env.Confirm(a.Tail(), a.TailTime(), w.largest)
	w.release(a.Tail())
	return nil
}

func drain(ctx context.Context, a *wal.Appender, lease time.Duration, successor func() bool) error {
	for {
		period, cancel := context.WithTimeout(ctx, lease)
		err := a.Drain(period)
		cancel()
		if err == nil || ctx.Err() != nil || a.Err() != nil {
			return err
		}
		if successor() {
			return ErrSlow
		}
	}
}
