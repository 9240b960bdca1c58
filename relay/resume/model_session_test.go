package resume

import (
	"slices"
	"strings"

	"github.com/redoubtdb/redoubt/internal/broken"
)

// P publishes a message, which is not logged. W watches the counter and reads it. X is I unless that watch has failed.

const (
	invalidation = "!"
	aborted      = "--" // the reply of X
)

// release sends what the relay has withheld.
func (w *world) release() {
	if w.withheld != "" {
		w.ledger.Release()
		w.transmit([]byte(w.withheld))
	}
	w.quiet, w.withheld = false, ""
}

func (w *world) publish(command uint64) {
	if command > 0 && w.published[command] {
		w.wrong = "a message was published twice"
	}
	w.published[command] = command > 0
}

func (w *world) refuseMessage(l *link) {
	if l.inbox = nil; l == &w.old {
		return
	}
	if w.closed = Unlogged; l.at.In >= w.reached {
		w.wrong = "the connection was closed for a message that no earlier link had"
	}
}

// changedSince reports whether the counter has changed since the log had a length.
func (w *world) changedSince(length byte) bool {
	return int(length) > len(w.log) || slices.ContainsFunc(w.log[length:], func(s shard) bool { return s.value != w.log[length-1].value })
}

// invalidate counts and returns the message that a change of the counter causes, if any.
func (l *link) invalidate() string {
	if !l.tracked {
		return ""
	}
	l.tracked, l.unacked, l.at.Out = false, l.unacked+invalidation, l.at.Out+1
	return invalidation
}

func (sc *scenario) inTransaction(at Offsets) bool { return at.In > 0 && sc.commands[at.In-1] == 'Q' }

// pushInvalidation follows another client's write.
func (w *world) pushInvalidation(sc *scenario) {
	w.old.invalidate()
	if l := &w.link; l.tracked {
		confirm := !sc.inTransaction(l.at) || broken.Is(broken.PushConfirmsMulti)
		l.outbox = append(l.outbox, frame{entries: len(w.log), replies: l.invalidate(), confirm: confirm, in: l.at.In})
	}
}

// replies returns what the client has received, without invalidations.
func (w *world) replies() string { return strings.ReplaceAll(w.got, invalidation, "") }

// cache returns the value that the client has cached, or -1, and what was wrong on the way there.
func (w *world) cache(sc *scenario) (cached int, wrong string) {
	cached, n := -1, 0
	for _, b := range []byte(w.got) {
		switch {
		case b == invalidation[0] && n%2 == 1:
			return cached, "an invalidation is inside a reply"
		case b == invalidation[0]:
			cached = -1
			continue
		case cached >= 0 && int(b)/foreign != cached/foreign:
			return cached, "a reply has overtaken an invalidation"
		case sc.tracks && n/2 < len(sc.commands) && sc.commands[n/2] == 'G':
			cached = int(b)
		}
		n++
	}
	return cached, ""
}

func (w *world) checkSession(sc *scenario) string {
	if sc.inTransaction(w.ledger.Confirmed()) {
		return "part of a transaction is confirmed"
	}
	if got, x := w.replies(), strings.IndexByte(sc.commands, 'X'); x >= 0 && len(got) > 2*x {
		switch watched, result := got[2*strings.IndexByte(sc.commands, 'W')], got[2*x]; {
		case result != aborted[0] && result != watched+1:
			return "a transaction ran although its watched key had changed"
		case result == aborted[0] && (w.tip().value == watched || w.outcomes[x+1] != 0):
			return "a watch failed without a conflict"
		}
	}
	_, wrong := w.cache(sc)
	return wrong
}

// checkAtRest checks an open connection on which nothing more happens without a fault.
func (w *world) checkAtRest(sc *scenario) string {
	if len(w.replies()) < 2*len(sc.commands) {
		return "the client waits forever"
	}
	if cached, _ := w.cache(sc); cached >= 0 && cached != int(w.tip().value) {
		return "the client keeps a stale value"
	}
	return ""
}
