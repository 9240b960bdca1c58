package admin

import (
	"context"
	"errors"
	"io"
	"iter"
	"time"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/node/engine"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/wal"
)

// A node gives its data away piece by piece, to `redoubt snapshot create --from-node`.
// The data is frozen meanwhile: a replica applies no entry, a primary holds writes back
// as CLIENT PAUSE does. All else goes on between two pieces: reads, health, the lease,
// and a hand-over. The node needs neither disk nor more memory than a piece.

const (
	// dumpPiece is how many bytes one SNAPSHOT READ answers, give or take one buffer of
	// the encoder, and dumpTime how long it works for them under the engine's lock.
	dumpPiece = 512 << 10
	dumpTime  = 2 * time.Millisecond
	// dumpIdle is how long the data stays frozen for a client that does not read.
	dumpIdle = 30 * time.Second
)

// errDumpOver ends the writing of data that nobody wants any more.
var errDumpOver = errors.New("node: the dump is over")

// Dump is one reading of all data by a client. The engine's lock guards it.
type Dump struct {
	a     *Admin
	by    *engine.Session
	ks    *keyspace.Keyspace
	began time.Time
	idle  *time.Timer

	at       wal.Position // of the data, set by the first READ
	started  bool
	complete bool // DumpAs has read all of it
	next     func() ([]byte, bool)
	stop     func()
	piece    []byte
	found    snapshot.Shard // once next has nothing more
	err      error
}

// beginDump makes the data stand still for a client.
func (a *Admin) beginDump(by *engine.Session) error {
	e := a.engine
	d := &Dump{a: a, by: by, ks: e.Keyspace(), began: time.Now()}
	if err := e.Freeze(by, d.abandoned); err != nil {
		return err
	}
	d.idle = time.AfterFunc(dumpIdle, func() { e.Abandon(by) })
	d.next, d.stop = iter.Pull(func(yield func([]byte) bool) {
		d.found, d.err = snapshot.WriteMemory(pieces(yield), d.ks, d.at, e.Level(), e.WrittenAt(), d.began, func() bool { return yield(nil) })
	})
	a.dump = d
	return nil
}

// Dump returns the dump that is under way, or nil. The engine's lock is held.
func (a *Admin) Dump() *Dump { return a.dump }

// KeepFor sets how long the dump is kept without a further read.
func (d *Dump) KeepFor(idle time.Duration) { d.idle.Reset(idle) }

// pieces is a writer whose reader takes what is written before it goes on.
type pieces func([]byte) bool

func (yield pieces) Write(b []byte) (int, error) {
	for rest := b; len(rest) > 0; {
		n := min(len(rest), dumpPiece)
		if !yield(rest[:n]) {
			return len(b) - len(rest), errDumpOver
		}
		rest = rest[n:]
	}
	return len(b), nil
}

// read returns the next piece, which may be empty; false at the end.
func (d *Dump) read() (piece []byte, more bool) {
	d.KeepFor(dumpIdle)
	d.piece = d.piece[:0]
	for began := time.Now(); len(d.piece) < dumpPiece && time.Since(began) < dumpTime; {
		b, ok := d.next()
		if !ok {
			return d.piece, len(d.piece) > 0
		}
		d.piece = append(d.piece, b...)
	}
	return d.piece, true
}

// end lets go of what the dump holds.
func (d *Dump) end() {
	d.idle.Stop()
	d.stop()
	d.a.dump = nil
}

// abandoned hears that the data changes before it was read to its end.
func (d *Dump) abandoned() {
	if d.end(); d.complete {
		return
	}
	d.a.cfg.Logger.Warn("the snapshot reader stopped early; changes to the data resume", "stood still for", time.Since(d.began).Round(time.Millisecond))
}

// errStandsStill: the data is being read already, or the node's role has changed.
var errStandsStill = errors.New("node: the data cannot be frozen for a snapshot now")

// DumpTo freezes a replica's data, writes it to w, and describes it.
func (a *Admin) DumpTo(w io.Writer) (snapshot.Shard, error) {
	return a.DumpAs(context.Background(), engine.Replica, w)
}

// DumpAs is DumpTo for a node that has any given role. A primary first waits for its commits, or until ctx ends.
func (a *Admin) DumpAs(ctx context.Context, role engine.Role, w io.Writer) (snapshot.Shard, error) {
	e := a.engine
	by := e.NewSession(0, engine.Peer{Addr: "the making of a snapshot"}, nil)
	e.Lock()
	if a.engine.Role() != role || e.Frozen() != nil {
		e.Unlock()
		return snapshot.Shard{}, errStandsStill
	}
	if err := a.beginDump(by); err != nil {
		e.Unlock()
		return snapshot.Shard{}, err
	}
	d := a.dump
	e.Unlock()
	for {
		e.Lock()
		if a.dump != d {
			e.Unlock()
			return snapshot.Shard{}, errDumpOver
		}
		if !d.started {
			if d.at, d.started = a.node.Committed(); !d.started {
				e.Unlock()
				if err := backoff.Sleep(ctx, time.Millisecond); err != nil {
					e.Abandon(by)
					return snapshot.Shard{}, err
				}
				continue
			}
		}
		b, more := d.read()
		if !more {
			d.complete = true
			e.Unlock()
			e.Abandon(by) // unlike Thaw, it serves blocked clients outside a unit
			return d.found, d.err
		}
		e.Unlock()
		if _, err := w.Write(b); err != nil {
			e.Abandon(by)
			return snapshot.Shard{}, err
		}
	}
}
