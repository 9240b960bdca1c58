// Package enginetest is a log for tests of engines: in memory, and committed when the test
// says so.
package enginetest

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redoubtdb/redoubt/internal/resp"
	"github.com/redoubtdb/redoubt/node/engine"
	"github.com/redoubtdb/redoubt/node/flow"
	"github.com/redoubtdb/redoubt/wal"
)

// Log is an engine's term as primary. What is added is an entry each, committed at once unless it
// is held.
type Log struct {
	Corked atomic.Bool // the last argument of Cork
	// Filled and Throttled close the gates of the queue and of the head.
	Filled, Throttled atomic.Bool

	stalled atomic.Bool

	e *engine.Engine

	mu      sync.Mutex
	entries []*wal.Entry
	tail    wal.Position
	done    uint64 // committed
	held    bool
	over    bool
	aborted error
	refuse  error // what Admit answers
	room    int64 // writes of fewer bytes it takes all the same
}

// Lead makes e the primary of a new log, behind what it has applied.
func Lead(e *engine.Engine) *Log {
	e.Lock()
	defer e.Unlock()
	l := &Log{e: e, tail: e.Applied(), done: e.Applied().Seq}
	e.Lead(l)
	return l
}

// Valid implements engine.Term.
func (l *Log) Valid() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return !l.over
}

// Admit implements engine.Term.
func (l *Log) Admit(size int64) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if size < l.room {
		return nil
	}
	return l.refuse
}

// ErrOver: the log takes nothing more.
var ErrOver = errors.New("enginetest: the term is over")

// Add implements engine.Term.
func (l *Log) Add(u *wal.Unit) (uint64, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.over {
		return 0, ErrOver
	}
	e := l.tail.Next(wal.KindEffects, l.tail.Epoch+1, time.Now().UnixMilli(), u.AppendTo(nil))
	l.entries, l.tail = append(l.entries, e), e.Position()
	if !l.held {
		l.commit()
	}
	return e.Seq, nil
}

func (l *Log) commit() {
	l.done = l.tail.Seq
	l.e.Commits.Commit(l.done)
}

// Abort implements engine.Term.
func (l *Log) Abort(why error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.aborted = why
}

// Aborted is why the engine has aborted the term; nil: it has not.
func (l *Log) Aborted() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.aborted
}

// Committed implements engine.Term.
func (l *Log) Committed() uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.done
}

// Stalled implements engine.Term.
func (l *Log) Stalled() bool { return l.stalled.Load() }

// Stall is Hold for so long that the engine notices.
func (l *Log) Stall() {
	l.Hold()
	l.stalled.Store(true)
}

// QueueState implements engine.Term.
func (l *Log) QueueState() flow.State { return stateOf(&l.Filled) }

// HeadState implements engine.Term.
func (l *Log) HeadState(time.Time) flow.State { return stateOf(&l.Throttled) }

func stateOf(closed *atomic.Bool) flow.State { return flow.OpenIf(!closed.Load()) }

// Hold leaves what is added from now on uncommitted.
func (l *Log) Hold() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.held = true
}

// Release commits all that was held.
func (l *Log) Release() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.held = false
	l.commit()
	l.stalled.Store(false)
	l.e.Flow.Committed()
}

// Refuse makes Admit answer err.
func (l *Log) Refuse(err error) { l.RefuseBeyond(0, err) }

// RefuseBeyond makes Admit answer err to writes of room bytes and more.
func (l *Log) RefuseBeyond(room int64, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.room, l.refuse = room, err
}

// Lose ends the lease: somebody else may lead.
func (l *Log) Lose() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.over = true
}

// StepDown ends the term with what is committed, and reports whether the engine could keep its
// data.
func (l *Log) StepDown() (clean bool) {
	l.mu.Lock()
	tail := l.tail
	if l.done < tail.Seq {
		tail = wal.Position{}
		for _, e := range l.entries {
			if e.Seq <= l.done {
				tail = e.Position()
			}
		}
	}
	l.mu.Unlock()
	l.e.Lock()
	defer l.e.Unlock()
	return l.e.StepDown(tail, time.Minute)
}

// Follow applies the committed entries to another engine, from where it is.
func (l *Log) Follow(replica *engine.Engine) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	from := replica.Position().Seq
	for _, e := range l.entries {
		if e.Seq > from && e.Seq <= l.done {
			if err := replica.Apply(e); err != nil {
				return err
			}
		}
	}
	return nil
}

// Entries are all of the log's.
func (l *Log) Entries() []*wal.Entry {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.entries)
}

// Units are the log's units from entry seq on, the effects of each in a line.
func (l *Log) Units(seq uint64) []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	var units []string
	for _, e := range l.entries {
		if e.Seq < seq {
			continue
		}
		err := wal.EachUnit(e.Payload, func(effects []wal.Effect) error {
			var u []string
			for _, f := range effects {
				u = append(u, strings.Trim(fmt.Sprintf("%s", f.Args), "[]"))
			}
			units = append(units, strings.Join(u, "; "))
			return nil
		})
		if err != nil {
			units = append(units, err.Error())
		}
	}
	return units
}

// Run runs a command within a batch of e, whose lock is held.
func Run(t interface{ Fatal(...any) }, e *engine.Engine, s *engine.Session, args ...string) string {
	raw := make([][]byte, len(args))
	for i, a := range args {
		raw[i] = []byte(a)
	}
	out := &resp.Writer{}
	if _, err := e.Run(s, out, raw); err != nil {
		t.Fatal(err)
	}
	return string(out.B)
}

// Cork implements engine.Term.
func (l *Log) Cork(on bool) { l.Corked.Store(on) }

// EndEntry implements engine.Term.
func (l *Log) EndEntry() {}
