package engine

import (
	"errors"
	"sync/atomic"
	"time"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/internal/resp"
	"github.com/redoubtdb/redoubt/node/auth/users"
	"github.com/redoubtdb/redoubt/node/flow"
	"github.com/redoubtdb/redoubt/node/pubsub/broker"
	"github.com/redoubtdb/redoubt/node/pubsub/tracking"
	"github.com/redoubtdb/redoubt/node/replica/fresh"
	"github.com/redoubtdb/redoubt/node/script/scripting"
	"github.com/redoubtdb/redoubt/node/search/searchcmd"
	"github.com/redoubtdb/redoubt/relay/cluster"
)

// Peer is where a client is, for people and for rules about it; empty for one that is no
// connection.
type Peer struct {
	Addr  string // its address, host:port
	Local string // the address that it has reached
	TLS   bool
	// Cluster says that the port that it has reached speaks the cluster protocol.
	Cluster bool
	// Ports is set for a cluster client of a sidecar, which follows its shard's primary.
	Ports *cluster.Ports
}

// redirectedInFailover reports whether the client learns of its shard's next primary by MOVED.
func (p Peer) redirectedInFailover() bool { return p.Cluster && p.Ports == nil }

// Mode is the mode that HELLO and INFO report to the client.
func (p Peer) Mode() string {
	if p.Cluster {
		return "cluster"
	}
	return "standalone"
}

// Client is what is behind a session that can wait and be told things: a connection. The engine
// calls it with its lock held; no method may wait. Each session has its own, and == tells them apart.
type Client interface {
	// Sleep says that the client waits for the end of what its command waits for, at most until
	// then; zero: for as long as it takes. Wake ends that, before or after the client's goroutine
	// has come to wait.
	Sleep(until time.Time)
	Wake()
	// Gone tells whether the client has left or was cut.
	Gone() bool
	// End cuts the client because of err; false: it was gone.
	End(err error) bool
	// Push sends what nobody asked for, once seq is committed. b is not changed any more.
	Push(b []byte, seq, generation uint64)
	// Owe says that replies were made which the client has not been given to send: what is pushed
	// from now on comes behind them.
	Owe()
	// Buffers are the sizes of what is on its way from and to the client.
	Buffers() Buffers
}

// Buffers are bytes, but for Replies.
type Buffers struct {
	Received int64 // read and not yet run
	Free     int64 // room for more
	Making   int64 // room for the replies of the commands that run
	Held     int64 // replies that have not left
	Replies  int   // and their number
	Total    int64 // all that the client takes
}

// Session is a client as the engine knows it: who it is, what it has set, queued and watched, and
// what it waits for. The engine's lock guards it, but what says otherwise.
type Session struct {
	e       *Engine
	client  Client // nil: no connection, which cannot wait
	id      int64
	peer    Peer
	created time.Duration // since the engine started

	state
	lastCommand *command.Command // nil: none yet
	lastActive  time.Duration    // as created
	wrote       uint64           // the entry of its last write, for WAIT
	ending      sessionEnd       // see Over and Dismissed
	noEvict     atomic.Bool      // CLIENT NO-EVICT ON
	admitted    atomic.Bool      // see Stranger

	listenMemory uint32 // what listening takes, in listenUnit

	// blocked is set while the client waits for a key; waited until its own goroutine, which
	// alone uses it, has seen to the end of that.
	blocked, waited *blockedClient
	detached        *broker.Subscriptions // that must continue on the next primary
	interrupted     *blockedClient        // a wait that must continue on another node
	waitMemory      atomic.Int64          // what waiting takes
	tracking        *tracking.State       // nil: CLIENT TRACKING is off
	pins            *scripting.Pins       // nil: it has used no script
	resumable       *Resumable            // nil: the session ends with its link
	ticket          *fresh.Ticket         // for what it has sent so far; nil: it has none
	memory          *flow.Account         // nil: it never waits for the clients' memory
	place           *flow.Ticket          // of the command that is next, at a gate; nil: it has not waited
	heldUntil       time.Duration         // as created: when the command that is next stops being held; 0: it is not held

	tokenCheck *tokenCheck // nil: no login with a token is under way

	// shardWrite is nil, unless the session runs one FT command for its coordinator.
	shardWrite searchcmd.Interceptor

	requeued         int32       // commands that were answered QUEUED on another node and are yet to be queued here
	subscribed       atomic.Bool // it listens to channels
	monitors         bool        // MONITOR was sent
	loud             bool        // the reply leaves whatever CLIENT REPLY says
	postponed        bool        // the command that is next waits for the end of CLIENT PAUSE
	slowed           bool        // the command that is next is a login that has waited
	redirectTarget   bool        // another client has named it in CLIENT TRACKING REDIRECT
	internal         bool        // a job of Redoubt, or a shard's part of a search: it may read a superseded shard
	overrun          bool        // see SetOverrun
	largeReplies     sizeHistory // see noteSize
	affinity         Affinity
	followsRedirects bool // CLIENT CAPA redirect, which RESET keeps
	aside            bool // its command runs without the lock, see Engine.Aside
}

// state is what a client has set, as RESET returns it to.
type state struct {
	db            int
	proto         int
	name          string
	libName       string
	libVer        string
	account       *users.Account // whom it is logged in as
	loginUntil    int64          // when a login with a token ends, in Unix seconds; 0: it does not
	authenticated bool
	relayLogin    bool // the relay has logged it in, and may renew that
	readonly      bool // READONLY was sent: reads from a replica are accepted
	noTouch       bool // CLIENT NO-TOUCH ON
	fresh         Freshness
	reply         replyMode
	watchBroken   bool
	tx            *transaction
	watching      []*watched
	watchMemory   int64 // what watching takes
}

// replyMode is set by CLIENT REPLY.
type replyMode uint8

const (
	replyOn replyMode = iota
	replyOff
	replySkipNext // CLIENT REPLY SKIP itself
	replySkip     // the command after it
)

// NewSession is the session of a client that has not said anything. Without a Client it is that of
// somebody who is no connection: what would wait for a key answers at once, as in a
// transaction. The lock is not needed.
func (e *Engine) NewSession(id int64, p Peer, c Client) *Session {
	now := time.Since(e.stats.Started)
	s := &Session{e: e, client: c, id: id, peer: p, created: now, lastActive: now, state: e.newState()}
	s.admitted.Store(s.authenticated)
	return s
}

func (e *Engine) newState() state {
	return state{proto: 2, account: e.Users.Default(), authenticated: e.Users.Open()}
}

// SessionOf is the session of the client whose command runs.
func SessionOf(x *command.Ctx) *Session { return x.Session.(*Session) }

// ComesFrom corrects the client's address and id: another node has forwarded it.
func (s *Session) ComesFrom(p Peer, id int64) {
	s.e.lock.Lock()
	defer s.e.lock.Unlock()
	s.peer, s.id = p, id
}

// ID is the client's number.
func (s *Session) ID() int64 { return s.id }

// Names returns the client's user, and the name that it has given itself, cut to a length that suits a log.
// The lock is not held.
func (s *Session) Names() (user, client string) {
	const longest = 128
	s.e.lock.Lock()
	defer s.e.lock.Unlock()
	return s.UserName(), s.name[:min(len(s.name), longest)]
}

// Peer is where the client is.
func (s *Session) Peer() Peer { return s.peer }

// Authenticated tells whether the client has logged in, or need not. Its own goroutine may ask
// without the lock.
func (s *Session) Authenticated() bool { return !s.mustAuthenticate() }

// Stranger reports whether the client needs a login and has never had one, so that none of its replies can hold data.
// RESET does not make it a stranger again: the replies to its earlier writes may still wait for their commit.
// Any goroutine may ask without the lock.
func (s *Session) Stranger() bool { return !s.admitted.Load() && !s.e.Users.Open() }

// actAs logs the session in. The caller has checked its right to the account.
func (s *Session) actAs(account *users.Account) {
	s.account, s.authenticated = account, true
	s.loginUntil, s.relayLogin = 0, false
	s.admitted.Store(true)
}

// Over tells whether the conversation ends with the last reply. The client's own goroutine may
// ask without the lock.
func (s *Session) Over() bool { return s.ending.isOver() }

// Evictable tells whether the client may be cut when clients take too much memory. The lock is
// not needed.
func (s *Session) Evictable() bool { return !s.noEvict.Load() }

// InTransaction tells whether the client has sent MULTI. Its own goroutine may ask without the lock.
func (s *Session) InTransaction() bool { return s.tx != nil }

func (s *Session) gone() bool { return s.client != nil && s.client.Gone() }

// leaves tells whether the client is gone, or goes once it has its last reply.
func (s *Session) leaves() bool { return s.gone() || s.ending.isOver() }

// end cuts the client because of err; false: it was gone, or is nobody who can be cut.
func (s *Session) end(err error) bool {
	if s.client == nil || !s.client.End(err) {
		return false
	}
	s.e.Broker.Subscribers.ForgetSome(s.subscriber()) // what is left goes when it has really ended
	return true
}

// errKilled: CLIENT KILL.
var errKilled = errors.New("node: client killed")

// Memory is what the session takes: its queue, what it watches and waits for, names. The
// client's own goroutine may ask without the lock.
func (s *Session) Memory() int64 {
	n := int64(len(s.name)+len(s.libName)+len(s.libVer)) + s.watchMemory + int64(s.listenMemory)*listenUnit + s.waitMemory.Load()
	if s.tx != nil {
		n += s.tx.memory
	}
	if s.pins != nil {
		n += s.pins.Memory()
	}
	if s.tracking != nil {
		n += s.tracking.Memory()
	}
	return n
}

// What is kept for a client takes beside its bytes.
const (
	// queuedMemory is a command queued by MULTI beside its arguments.
	queuedMemory = 64
	// watchedMemory is a watched key beside its name.
	watchedMemory = 400
)

// listenUnit lets the size of any subscriptions fit into four bytes, which every idle client has.
const listenUnit = 64

// silence drops the reply written since before when CLIENT REPLY says so, or when the client has it already.
func (s *Session) silence(w *resp.Writer, before int) {
	if s.requeued > 0 {
		s.requeued--
		w.Truncate(before)
		return
	}
	loud := s.loud
	s.loud = false
	switch s.reply {
	case replyOn:
		return
	case replySkipNext:
		s.reply = replySkip
	case replySkip:
		s.reply = replyOn
	}
	if !loud {
		w.Truncate(before)
	}
}

// End forgets a client that is gone. The lock is not held.
func (s *Session) End() {
	s.forgetWatched()
	s.e.Broker.Subscribers.Forget(s.subscriber())
	s.unpinAll()
	if !s.monitors && s.tracking == nil && s.e.frozen.by.Load() != s {
		return
	}
	s.e.Lock()
	defer s.e.lock.Unlock()
	s.endMonitor()
	s.e.Tracker.Stop(s.tracking)
	if s.e.frozen.by.Load() == s {
		s.e.abandon()
	}
}
