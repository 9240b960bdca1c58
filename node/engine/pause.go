package engine

import (
	"time"

	"github.com/redoubtdb/redoubt/data/command"
)

// CLIENT PAUSE. A command that is paused is not run: the batch it is in ends before it,
// the replies of what ran are sent, and the client is woken when it may try again. Nothing is
// locked meanwhile. Commands that a key has woken are run again when the
// pause is over, too. Data stands still: a primary hides keys that have expired,
// like a replica, and deletes none. The log, replicas and hand-overs go on; a node that
// becomes another wakes those who are paused, so that they are told.

// pauseMode is which commands are paused; more comes after less.
type pauseMode uint8

const (
	pauseNothing pauseMode = iota
	pauseWrites
	pauseEverything
)

// pausing is the node's CLIENT PAUSE, guarded by the engine's lock.
type pausing struct {
	mode  pauseMode
	until int64 // Unix milliseconds
	// frozen: writes are paused beside that, because the data is being read.
	frozen  bool
	timer   *time.Timer
	changed bool // since the unit began
	// postponed are the clients that wait for its end.
	postponed map[*Session]struct{}
	// woken are clients that wait for a key whose command is to be run again.
	woken []*blockedClient
}

// at is what is paused at a time in Unix milliseconds.
func (p *pausing) at(now int64) pauseMode {
	if p.frozen {
		return max(p.asked(now), pauseWrites)
	}
	return p.asked(now)
}

// asked is what clients have paused.
func (p *pausing) asked(now int64) pauseMode {
	if now >= p.until {
		return pauseNothing
	}
	return p.mode
}

// stops reports whether a command with these flags has to wait.
func (p *pausing) stops(flags command.Flags, now int64) bool {
	switch p.at(now) {
	case pauseEverything:
		return true
	case pauseWrites:
		return flags&(command.Write|command.MayReplicate) != 0
	}
	return false
}

// extend pauses at least mode until at least a time; what is paused already stays so.
func (p *pausing) extend(mode pauseMode, until, now int64) {
	if p.asked(now) == pauseNothing {
		p.mode, p.until = pauseNothing, 0
	}
	p.mode, p.until = max(p.mode, mode), max(p.until, until)
	p.changed = true
}

// wake makes those who wait try again.
func (p *pausing) wake() {
	for s := range p.postponed {
		s.client.Wake()
	}
	clear(p.postponed)
}

// end ends the pause. Commands in woken are left to serveBlocked.
func (p *pausing) end() {
	p.mode, p.until, p.changed = pauseNothing, 0, true
	if p.timer != nil {
		p.timer.Stop()
	}
	p.wake()
}

// due takes the clients out of woken whose commands may be run again now.
func (p *pausing) due(now int64) []*blockedClient {
	if len(p.woken) == 0 || p.at(now) != pauseNothing {
		return nil
	}
	due := p.woken
	p.woken = nil
	for _, b := range due {
		b.postponed = false
	}
	return due
}

// postpone keeps the command of b, which a key has woken, until the pause is over.
func (p *pausing) postpone(b *blockedClient) {
	if !b.postponed {
		b.postponed = true
		p.woken = append(p.woken, b)
	}
}

// schedulePauseEnd makes the pause end by itself.
func (e *Engine) schedulePauseEnd(now time.Time) {
	if e.pause.timer != nil {
		e.pause.timer.Stop()
	}
	left := min(time.UnixMilli(e.pause.until).Sub(e.Clock.At(now)), farAway)
	e.pause.timer = time.AfterFunc(left, func() { e.pauseOver(time.Now()) })
}

// pauseOver ends a pause whose time has passed and serves who has been woken during it.
func (e *Engine) pauseOver(now time.Time) {
	e.Lock()
	defer e.lock.Unlock()
	if e.pause.asked(e.Clock.At(now).UnixMilli()) != pauseNothing { // longer meanwhile, or the clock was set back
		e.schedulePauseEnd(now)
		return
	}
	e.pause.end()
	e.serveNow(now)
}

// serveNow serves those who wait outside of any client's batch.
func (e *Engine) serveNow(now time.Time) {
	e.beginBatch(now)
	_, _ = e.serveBlocked() // its only error is the term's end, which the node is told, too
}

// postpone makes s wait for the end of the pause with the command it is about to run.
func (e *Engine) postpone(s *Session) {
	s.LeaveGate()
	e.pause.add(s)
	s.client.Sleep(time.Time{})
}

// add has s woken at the end of the pause, and when the node's role changes.
func (p *pausing) add(s *Session) {
	if p.postponed == nil {
		p.postponed = map[*Session]struct{}{}
	}
	p.postponed[s] = struct{}{}
	s.postponed = true
}

// Resume is for a client that was woken and runs again the command that was postponed.
// It may have woken by itself.
func (s *Session) Resume() {
	s.forgetPostponed()
	s.postponed = false
}

func (s *Session) forgetPostponed() {
	if s.postponed {
		s.e.lock.Lock()
		defer s.e.lock.Unlock()
		delete(s.e.pause.postponed, s)
		s.e.Router.Forget(s.client)
	}
}

func clientPause(x *command.Ctx) {
	mode := pauseEverything
	switch {
	case len(x.Args) == 3 || len(x.Args) == 4 && command.EqualFold(x.Args[3], "ALL"):
	case len(x.Args) == 4 && command.EqualFold(x.Args[3], "WRITE"):
		mode = pauseWrites
	case len(x.Args) == 4:
		x.Out.Error("ERR CLIENT PAUSE mode must be WRITE or ALL")
		return
	default:
		x.Out.Error("ERR unknown subcommand or wrong number of arguments for '" + string(x.Args[1]) + "'. Try CLIENT HELP.")
		return
	}
	until, ok := x.TimeoutMillis(2)
	if !ok {
		return
	}
	e := Of(x)
	e.pause.extend(mode, until, x.Now)
	e.schedulePauseEnd(time.Now())
	x.Out.OK()
}

func clientUnpause(x *command.Ctx) {
	Of(x).pause.end()
	x.Out.OK()
}
