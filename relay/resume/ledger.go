package resume

import (
	"bytes"

	"github.com/redoubtdb/redoubt/internal/broken"
)

// Ledger is the relay's state of one connection. The zero value is a new connection, whose first link is not open yet.
// After a method has returned a Reason, the connection must be closed.
type Ledger struct {
	at     Offsets // the last confirmation
	token  []byte  // in force at that point; nil: not resumable
	pinned Reason  // why there is no token

	requests history // from the client
	replies  history // delivered to the client
	digest   digest  // replaces those, if it is on
	sent     uint64  // end of the requests that any link was given
	finished bool

	// Of the current link.
	open   bool
	heard  uint64 // end of its replies; less than replies.end while it repeats them
	staged []byte // a token that awaits its confirmation
}

// Open reports whether requests are to be sent on the current link.
func (l *Ledger) Open() bool { return l.open }

// Confirmed returns the last confirmation.
func (l *Ledger) Confirmed() Offsets { return l.at }

// Pending reports whether any request is unconfirmed.
func (l *Ledger) Pending() bool { return l.requests.end > l.at.In }

// Unused reports whether no byte has passed in either direction.
func (l *Ledger) Unused() bool { return l.requests.end == 0 && l.replies.end == 0 }

// Request notes bytes from the client. The caller sends them if the link is open.
func (l *Ledger) Request(b []byte) {
	if l.requests.add(b); l.open {
		l.sent = l.requests.end
	}
}

// Withhold is Request for bytes that the caller does not send yet. No primary can have executed them.
func (l *Ledger) Withhold(b []byte) { l.requests.add(b) }

// Release precedes the sending of all withheld bytes on the open link.
func (l *Ledger) Release() {
	if !broken.Is(broken.ReleaseUncounted) {
		l.sent = l.requests.end
	}
}

// Finish notes the end of the client's input. It may have given up and sent its requests on another connection.
func (l *Ledger) Finish() { l.finished = !broken.Is(broken.HangUpIgnored) }

// Token notes a token, which takes effect with the next confirmation.
func (l *Ledger) Token(token []byte) { l.staged = bytes.Clone(token) }

// Pin makes the connection not resumable until the next token takes effect.
func (l *Ledger) Pin(why Reason) { l.token, l.staged, l.pinned = nil, nil, why }

// Replies notes unconfirmed replies, and returns the part that the client does not have yet.
func (l *Ledger) Replies(b []byte) ([]byte, Reason) {
	fresh, why := l.compare(b)
	if l.digest.on {
		l.digest.deliver(fresh)
		l.replies.skip(len(fresh))
	} else {
		l.replies.add(fresh)
	}
	return fresh, why
}

// Confirm is Replies for those that complete the answer to all requests before offset in.
func (l *Ledger) Confirm(in uint64, b []byte) ([]byte, Reason) {
	if in < l.at.In || in > l.sent {
		return nil, Protocol
	}
	fresh, why := l.compare(b)
	if why != "" {
		return nil, why
	}
	if l.digest.on && l.heard >= l.replies.end {
		l.digest = digest{}
	} else if l.digest.on && l.heard > l.at.Out { // a part of a digest cannot be compared
		return nil, TooLarge
	}
	l.at = Offsets{In: in, Out: l.heard}
	l.requests.trim(in)
	if len(fresh) > 0 {
		l.replies.skip(len(fresh))
	} else {
		l.replies.trim(l.heard)
	}
	if l.staged != nil {
		l.token, l.staged = l.staged, nil
	}
	return fresh, ""
}

// compare checks the start of b against what an earlier link has delivered, and returns the rest.
func (l *Ledger) compare(b []byte) ([]byte, Reason) {
	if !l.hasReplies(l.heard) {
		return nil, TooLarge
	}
	left := int(l.replies.end - l.heard)
	n := min(len(b), left)
	var same bool
	if l.digest.on {
		same = l.digest.repeat(b[:n], left)
	} else {
		same = l.replies.equal(l.heard, b[:n])
	}
	if !same && !broken.Is(broken.ReplyUncompared) {
		return nil, ReplyChanged
	}
	l.heard += uint64(len(b))
	return b[n:], ""
}

func (l *Ledger) hasReplies(from uint64) bool { return l.digest.on || l.replies.has(from) }

// Begin opens the link after its first confirmation, and returns the requests to send first.
func (l *Ledger) Begin() ([]byte, Reason) {
	switch {
	case l.finished:
		return nil, ClientGone
	case !l.requests.has(l.at.In):
		return nil, TooLarge
	}
	l.open, l.sent = true, l.requests.end
	return l.requests.from(l.at.In), ""
}

// Movable reports whether a planned move may give the connection a new identity. The next primary would repeat whatever
// this link has not repeated yet, and the client would get it twice.
func (l *Ledger) Movable() bool { return l.open && l.heard == l.replies.end }

// Break gives up the current link, and returns the request for the next one.
func (l *Ledger) Break() (Request, Reason) {
	wasOpen := l.open
	l.open, l.heard, l.staged = false, l.at.Out, nil
	l.digest.rewind()
	switch {
	case l.finished && wasOpen:
		return Request{}, Ended
	case l.finished:
		return Request{}, ClientGone
	case l.token == nil && l.pinned != "":
		return Request{}, l.pinned
	case l.token == nil:
		return Request{}, SessionState
	case !l.hasReplies(l.at.Out) || !l.requests.has(l.at.In):
		return Request{}, TooLarge
	}
	return Request{Token: l.token, At: l.at, Sent: l.sent}, ""
}

// Kept is the number of unconfirmed bytes that the ledger holds.
func (l *Ledger) Kept() int { return l.requests.size + l.replies.size }

// KeptReplies is the part of Kept that DigestReplies frees.
func (l *Ledger) KeptReplies() int { return l.replies.size }

// Received is the end of the client's requests.
func (l *Ledger) Received() uint64 { return l.requests.end }

// Owed reports whether the primary will send a confirmation without further requests, and the ledger has all that are
// unconfirmed. It may report false in doubt.
func (l *Ledger) Owed() bool {
	if !l.requests.has(l.at.In) {
		return false
	}
	_, complete := measure(l.requests.size, l.requests.byteAt)
	return complete
}

// Memory is the size of the ledger's buffers.
func (l *Ledger) Memory() int {
	return l.requests.memory() + l.replies.memory() + cap(l.token) + cap(l.staged)
}

// DigestReplies keeps a hash instead of the unconfirmed replies. The connection stays resumable, unless the next link
// confirms only a part of them. It does nothing while a link repeats them.
func (l *Ledger) DigestReplies() {
	if l.replies.size == 0 || l.heard < l.replies.end || !l.replies.has(l.at.Out) {
		return
	}
	l.digest.begin()
	for part := range l.replies.parts {
		l.digest.deliver(part)
	}
	l.replies.trim(l.replies.end)
}

// ForgetRequests drops the unconfirmed requests. The connection is resumable again once the primary has confirmed them.
func (l *Ledger) ForgetRequests() { l.requests.trim(l.requests.end) }

// Forget drops the unconfirmed bytes, and the token too if more than limit bytes of memory would remain. The connection
// is resumable again once the primary has confirmed those bytes, or replaced that token.
func (l *Ledger) Forget(limit int) {
	l.ForgetRequests()
	l.replies.trim(l.replies.end)
	if l.Memory() > limit {
		l.Pin(TooLarge)
	}
}
