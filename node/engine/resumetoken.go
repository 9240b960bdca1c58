package engine

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"time"

	"github.com/redoubtdb/redoubt/data/acl"
	"github.com/redoubtdb/redoubt/node/pubsub/tracking"
	"github.com/redoubtdb/redoubt/relay/resume"
)

const (
	// tokenRefresh is the age at which a token is replaced. It is well below proofLifetime.
	tokenRefresh = 20 * time.Second
	// maxSessionNames limits the names in a resumable session, in bytes.
	maxSessionNames = 4 << 10
)

// tiedSession is stored in place of a State that cannot continue on another link.
var tiedSession = []byte("null")

// token is the secret with which a relay resumes one connection. It is sent as a MAC followed by JSON, and is valid
// only from the relay that it was issued to (but see Sidecar). Nodes of different versions must agree on both.
type token struct {
	ID         uint64          `json:"id"`
	Epoch      int64           `json:"epoch"`
	EpochBase  int64           `json:"base"`       // every recovery changes it
	Committed  uint64          `json:"committed"`  // a log that ends earlier has lost entries
	Generation uint64          `json:"generation"` // later writes have records of this generation or a newer one
	Session    json.RawMessage `json:"session"`    // a State
}

// anonymous reports whether the token was issued before a login.
func (t token) anonymous() bool {
	var st State
	return json.Unmarshal(t.Session, &st) != nil || st.User == ""
}

func tokenText(text []byte, carrier string) []byte {
	return fmt.Appendf(nil, "resume token 1 %x %s", carrier, text)
}

func (k *LoginKey) seal(t token, carrier string) []byte {
	text, _ := json.Marshal(t) // it consists of numbers and valid JSON
	return append(k.sign(tokenText(text, carrier)), text...)
}

func (k *LoginKey) unseal(b []byte, carrier string) (t token, ok bool) {
	if len(b) < sha256.Size {
		return t, false
	}
	mac, text := b[:sha256.Size], b[sha256.Size:]
	ok = k.signed(tokenText(text, carrier), mac) && json.Unmarshal(text, &t) == nil
	return t, ok
}

// sessionView is what a token carries of a session, in a form that is cheap to compare after each command.
//
// Unlike a planned move, it lists no scripts, so a resumed session counts as one that may lack some (scriptpins.go).
type sessionView struct {
	tied bool // it cannot continue on another link, and the other fields are zero

	id                    int64
	user                  *acl.User // nil: not logged in
	loginUntil            int64
	db, proto             int
	name, libName, libVer string
	fresh                 Freshness
	reply                 replyMode
	tracking              *tracking.State // CLIENT TRACKING replaces it

	readonly, noTouch, noEvict, redirects, watching, scripts, relayLogin bool

	watched int // keys of a watch that can be carried

	// Set only in a spoiled transaction, or at the start of a link if a planned move has brought an open one.
	multi, spoiled bool
	requeued       int32
}

func viewOf(s *Session) sessionView {
	if s.monitors || s.subscribed.Load() || !s.tracking.Portable() || s.redirectTarget ||
		s.ending.isOver() || s.e.Frozen() == s || len(s.name)+len(s.libName)+len(s.libVer) > maxSessionNames {
		return sessionView{tied: true}
	}
	v := sessionView{
		id: s.id, db: s.db, proto: s.proto, name: s.name, libName: s.libName, libVer: s.libVer, fresh: s.fresh, reply: s.reply,
		readonly: s.readonly, noTouch: s.noTouch, noEvict: s.noEvict.Load(), redirects: s.followsRedirects,
		watching: len(s.watching) > 0 || s.watchBroken, scripts: s.currentPins() != nil || s.spoiled() && s.tx.sources,
		multi: s.tx != nil, spoiled: s.spoiled(), requeued: s.requeued, tracking: s.tracking,
		loginUntil: s.loginUntil, relayLogin: s.relayLogin,
	}
	if s.carriesWatch() {
		v.watched = len(s.watching)
	}
	if s.authenticated {
		if v.user = s.account.User(); v.user == nil { // it was removed just now
			return sessionView{tied: true}
		}
	}
	return v
}

// state lacks the proof of the login, and the watched keys.
func (v sessionView) state() State {
	st := State{
		Version: stateVersion, ID: v.id, DB: v.db, Proto: v.proto, Name: v.name, LibName: v.libName, LibVer: v.libVer,
		ReadOnly: v.readonly, Silent: v.reply == replyOff, NoEvict: v.noEvict, NoTouch: v.noTouch, Fresh: v.fresh, Redirects: v.redirects,
	}
	if v.user != nil {
		st.User, st.LoginUntil, st.RelayLogin = v.user.Name(), v.loginUntil, v.relayLogin
	}
	if p := (Progress{Watching: v.watching, SkipReply: v.reply == replySkip, Multi: v.multi, Spoiled: v.spoiled, Queued: int(v.requeued)}); p != (Progress{}) {
		st.Progress = &p
	}
	st.carryTracking(v.tracking)
	if v.scripts {
		st.Scripts = &PinnedScripts{Incomplete: true}
	}
	return st
}

// obstacle returns why the connection is not resumable, or "".
func (r *Resumable) obstacle() resume.Reason {
	switch e := r.s.e; {
	case !e.LoginKey.usable():
		return resume.OldFormat
	case r.view.tied:
		return resume.SessionState
	case r.term == nil:
		return resume.NoPrimary
	}
	return ""
}

// stale reports whether the relay needs a new token although the session is unchanged.
func (r *Resumable) stale(now time.Time) bool {
	if r.term != r.s.e.term {
		return false
	}
	if r.pin != "" {
		return r.obstacle() == ""
	}
	return now.Sub(r.issued).Abs() >= tokenRefresh || r.aged != r.s.e.ks.Replies().Generation()
}

// issue returns a token or a pin for the view. mu is held.
func (r *Resumable) issue() Confirmation {
	e := r.s.e
	if r.issued, r.pin = time.Now(), r.obstacle(); r.pin != "" {
		r.journal.SetSession(tiedSession)
		return Confirmation{Pin: r.pin}
	}
	st := r.view.state()
	if r.view.watched > 0 {
		st.Progress.Watch = r.s.carriedWatch()
	}
	if r.view.user != nil {
		e.LoginKey.attest(carriedLogin{state: &st, user: r.view.user, peer: r.s.peer, carrier: r.carrier}, e.Clock.At(r.issued))
	}
	session, _ := json.Marshal(st) // it consists of numbers and strings
	r.journal.SetSession(session)
	r.aged = e.ks.Replies().Generation()
	return Confirmation{Token: e.LoginKey.seal(token{
		ID: r.journal.ID, Epoch: r.term.epoch, EpochBase: r.term.epochBase, Committed: r.term.Committed(), Generation: r.aged, Session: session,
	}, r.carrier)}
}
