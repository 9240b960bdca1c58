package engine

import (
	"errors"
	"fmt"
	"reflect"
	"sync"

	"github.com/redoubtdb/redoubt/node/pubsub/broker"
	"github.com/redoubtdb/redoubt/node/pubsub/feed"
	"github.com/redoubtdb/redoubt/node/pubsub/tracking"
)

// Moving a session to another node. A connection that survives a move keeps everything that it can
// observe; otherwise it is closed without an error reply. Closing is the default: Leave refuses a
// session whose state it has not carried, and TestSessionStateIsClassified fails for a field that
// is not accounted for.

// stateVersion is that of State.
const stateVersion = 1

// State is what a client has set, for another node to continue with.
type State struct {
	Version  int       `json:"version,omitempty"` // see stateVersion
	ID       int64     `json:"id,omitempty"`
	User     string    `json:"user,omitempty"` // "": not logged in
	DB       int       `json:"db,omitempty"`
	Proto    int       `json:"proto"`
	Name     string    `json:"name,omitempty"`
	LibName  string    `json:"lib_name,omitempty"`
	LibVer   string    `json:"lib_ver,omitempty"`
	ReadOnly bool      `json:"readonly,omitempty"`
	Silent   bool      `json:"silent,omitempty"` // CLIENT REPLY OFF
	NoEvict  bool      `json:"no_evict,omitempty"`
	NoTouch  bool      `json:"no_touch,omitempty"`
	Fresh    Freshness `json:"fresh,omitempty"`
	// Redirects is CLIENT CAPA redirect. Older nodes ignore it, which is harmless: a connection that moves is
	// forwarded instead of redirected.
	Redirects bool `json:"redirects,omitempty"`

	// LoginUntil is when a login with a token ends, in Unix seconds. The token itself is never carried, because readers of
	// the log can see states. Older nodes refuse such a user.
	LoginUntil int64 `json:"login_until,omitempty"`
	RelayLogin bool  `json:"relay_login,omitempty"` // see Session.LogInForRelay

	Proof         *LoginProof           `json:"proof,omitempty"`
	Progress      *Progress             `json:"progress,omitempty"`
	Scripts       *PinnedScripts        `json:"scripts,omitempty"`
	Subscriptions *broker.Subscriptions `json:"subscriptions,omitempty"`
	Tracking      *tracking.Options     `json:"tracking,omitempty"` // see trackingVersion
}

// Progress is what a client has begun and not finished.
type Progress struct {
	// Watching: it has watched keys. The watch has failed unless there is Watch, which older nodes ignore.
	Watching bool          `json:"watching,omitempty"`
	Watch    *CarriedWatch `json:"watch,omitempty"`
	Multi    bool          `json:"multi,omitempty"`
	Spoiled  bool          `json:"spoiled,omitempty"` // EXEC will abort
	// Queued is how many of the next commands were queued and answered before the move.
	Queued    int  `json:"queued,omitempty"`
	SkipReply bool `json:"skip_reply,omitempty"` // CLIENT REPLY SKIP applies to the command after those
}

// PinnedScripts are the scripts that a client counts on.
type PinnedScripts struct {
	SHAs       []string `json:"shas,omitempty"`
	Incomplete bool     `json:"incomplete,omitempty"`
}

// Departure is a session on its way to another node.
type Departure struct {
	State State
	// Commands run there before anything else that the client has sent: those of its open
	// transaction, or the one that it is blocked in.
	Commands [][][]byte
}

// Leave returns what the client needs to continue on another node. An error says why the
// connection must be closed instead. carrier is the channel key of the process that holds the connection.
// The lock is not held.
func (s *Session) Leave(carrier string) (Departure, error) {
	e := s.e
	e.lock.Lock()
	defer e.lock.Unlock()
	if s.tracking != nil {
		e.awaitScript()
	}
	if err := s.tiedToNode(); err != nil {
		return Departure{}, err
	}
	var d Departure
	rest := s.state
	d.State = s.takeSettings(&rest)
	d.State.Progress, d.Commands = s.takeProgress(&rest)
	if !reflect.ValueOf(rest).IsZero() {
		return d, errors.New("it has state that is not carried")
	}
	var err error
	if d.State.Scripts, err = s.pinnedScripts(); err != nil {
		return d, err
	}
	d.State.Subscriptions = take(&s.detached)
	d.State.carryTracking(s.tracking)
	e.Tracker.Stop(s.tracking) // nothing may follow the last reply
	if d.State.User != "" {
		e.LoginKey.attest(carriedLogin{state: &d.State, user: s.account.User(), peer: s.peer, carrier: carrier}, e.Clock.Now())
	}
	return d, nil
}

// tiedToNode says why the session cannot continue anywhere else.
func (s *Session) tiedToNode() error {
	switch {
	case s.ending.isOver():
		return errors.New("it is closing")
	case s.monitors:
		return errors.New("it monitors this node")
	case !s.tracking.Portable(), s.redirectTarget:
		return errors.New("its client-side caching uses REDIRECT, or too many prefixes")
	case s.subscribed.Load() && s.detached == nil:
		return errors.New("it would miss or repeat messages")
	case s.waited != nil:
		return errors.New("it is still blocked")
	case s.e.Frozen() == s:
		return errors.New("it reads a dump of this node")
	}
	return nil
}

// take returns *p and zeroes it.
func take[T any](p *T) T {
	var zero T
	v := *p
	*p = zero
	return v
}

// takeSettings moves the client's settings and identity out of rest.
func (s *Session) takeSettings(rest *state) State {
	st := State{
		Version: stateVersion, ID: s.id, NoEvict: s.noEvict.Load(), Redirects: s.followsRedirects,
		DB: take(&rest.db), Proto: take(&rest.proto), Name: take(&rest.name), LibName: take(&rest.libName), LibVer: take(&rest.libVer),
		ReadOnly: take(&rest.readonly), NoTouch: take(&rest.noTouch), Fresh: take(&rest.fresh),
		LoginUntil: take(&rest.loginUntil), RelayLogin: take(&rest.relayLogin),
	}
	if rest.reply == replyOff {
		st.Silent, rest.reply = true, replyOn
	}
	if user := take(&rest.account).User(); take(&rest.authenticated) {
		st.User = user.Name()
	}
	return st
}

// takeProgress moves the client's transaction and watches out of rest.
func (s *Session) takeProgress(rest *state) (_ *Progress, commands [][][]byte) {
	p := Progress{Queued: int(s.requeued), Watch: s.carriedWatch()}
	watching, broken := take(&rest.watching), take(&rest.watchBroken)
	p.Watching, rest.watchMemory = len(watching) > 0 || broken, 0
	if rest.reply == replySkip {
		p.SkipReply, rest.reply = true, replyOn
	}
	if tx := take(&rest.tx); tx != nil {
		p.Multi, p.Spoiled = true, tx.spoiled
		p.Queued += len(tx.commands)
		for _, q := range tx.commands {
			commands = append(commands, q.args)
		}
		if tx.spoiled && tx.sources {
			s.mayLackScripts()
		}
	}
	if b := s.interrupted; b != nil {
		commands = append(commands, b.wait.Remaining(s.e.Clock.Now().UnixMilli()))
	}
	if p == (Progress{}) {
		return nil, commands
	}
	return &p, commands
}

// pinnedScripts fails if the next primary will not have one of them.
func (s *Session) pinnedScripts() (*PinnedScripts, error) {
	p := s.currentPins()
	if p == nil {
		return nil, nil
	}
	shas := p.SHAs()
	for _, sha := range shas {
		if !s.e.ks.Scripts().Has(sha) {
			return nil, errors.New("it has used a script that is not in the log")
		}
	}
	return &PinnedScripts{SHAs: shas, Incomplete: p.Incomplete}, nil
}

// detachSubscribers stops delivery to the subscribers that follow the primary, once its term has
// had its last message. The next primary replays its own from the start, so whatever this node
// delivered from now on would be a duplicate.
func (e *Engine) detachSubscribers() {
	if e.Broker.Subscribers.Empty() {
		return
	}
	positions := sync.OnceValue(e.Broker.Feeds.Positions)
	for s := range e.clients {
		switch moves := s.subscribed.Load() && (s.affinity == ThePrimary || s.ListensToPrimary()); {
		case moves && s.peer.Cluster:
			s.detach(positions())
		case moves:
			s.detach(nil)
		}
	}
}

// detach keeps the client's subscriptions for Leave. It remains in subscribed mode.
func (s *Session) detach(positions []feed.Position) {
	e := s.e
	s.affinity = ThePrimary // none of its commands may run here any more
	s.detached = e.Broker.Subscribers.Detach(s.subscriber(), e.term.epoch, e.Notifier.Events(), positions)
}

// closeDetached closes the subscribers that have not left by the time this node leads again.
func (e *Engine) closeDetached() {
	for s := range e.clients {
		if s.detached != nil {
			s.end(broker.ErrMissedMessages)
		}
	}
}

// Continue makes the session of a client that is new here what it was on another node. After an
// error the connection must be closed. carrier is as for Leave. It may wait for other nodes. The lock is not held.
func (s *Session) Continue(st State, carrier string) error {
	e := s.e
	e.Broker.Feeds.CatchUp(st.Subscriptions)
	e.Lock()
	defer e.lock.Unlock()
	if st.Version < 0 || st.Version > trackingVersion || st.DB < 0 || st.DB >= e.ks.NumDBs() || st.Proto != 2 && st.Proto != 3 || st.Fresh > freshOff {
		return errors.New("the client's session has state that this node does not support")
	}
	if err := s.continueAs(st, carrier); err != nil {
		return err
	}
	if st.ID != 0 {
		s.id = st.ID
	}
	s.db, s.proto, s.name, s.libName, s.libVer, s.readonly = st.DB, st.Proto, st.Name, st.LibName, st.LibVer, st.ReadOnly
	s.noEvict.Store(st.NoEvict)
	s.noTouch, s.fresh, s.followsRedirects = st.NoTouch, st.Fresh, st.Redirects
	if st.Silent {
		s.reply = replyOff
	}
	s.continueProgress(st.Progress)
	if err := s.continueScripts(st); err != nil {
		return err
	}
	if err := s.continueTracking(st.Tracking); err != nil {
		return err
	}
	return s.continueSubscriptions(st.Subscriptions)
}

// continueAs logs the client in, if what logged it in before would do so here.
func (s *Session) continueAs(st State, carrier string) error {
	if st.User == "" {
		return nil
	}
	l := carriedLogin{state: &st, user: s.e.Users.Get(st.User), peer: s.peer, carrier: carrier}
	if err := s.e.LoginKey.verify(l, s.e.Clock.Now()); err != nil {
		return fmt.Errorf("%w: %w", ErrLoginRefused, err)
	}
	s.actAs(s.e.Users.Account(st.User))
	s.limitLogin(st.LoginUntil)
	s.relayLogin = st.RelayLogin
	return nil
}

func (s *Session) continueProgress(p *Progress) {
	if p == nil {
		return
	}
	s.watchBroken, s.requeued = p.Watching && !s.continueWatch(p.Watch), int32(p.Queued)
	if p.Multi {
		s.tx = &transaction{spoiled: p.Spoiled}
	}
	if p.SkipReply {
		s.reply = replySkip
	}
}

func (s *Session) continueScripts(st State) error {
	if st.Version == 0 || st.Scripts != nil && st.Scripts.Incomplete {
		s.mayLackScripts()
	}
	if st.Scripts == nil {
		return nil
	}
	for _, sha := range st.Scripts.SHAs {
		source, ok := s.e.scripts.cache.Source(sha)
		if !ok {
			return fmt.Errorf("the client's script %s is not cached here", sha)
		}
		s.pin(sha, int64(len(source)))
	}
	return nil
}

func (s *Session) continueSubscriptions(subs *broker.Subscriptions) error {
	e := s.e
	switch {
	case subs == nil:
		return nil
	case !s.authenticated:
		return errors.New("the client has subscriptions without a login")
	case s.peer.Cluster && !e.Broker.Complete(subs, e.Router.Owns):
		return errors.New("the client may have missed messages of other shards")
	}
	if err := e.Broker.Subscribers.Resume(s.subscriber(), s.user(), subs, e.Notifier.Events()); err != nil {
		return err
	}
	if e.sendPushes(); !e.serving() {
		s.detach(nil) // its positions would differ from those of the subscribers that have left
	}
	return nil
}
