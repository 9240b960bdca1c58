package engine

import (
	"cmp"
	"crypto/rand"
	"encoding/binary"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/replyset"
	"github.com/redoubtdb/redoubt/internal/broken"
	"github.com/redoubtdb/redoubt/node/flow"
	"github.com/redoubtdb/redoubt/node/pubsub/broker"
	"github.com/redoubtdb/redoubt/relay/resume"
	"github.com/redoubtdb/redoubt/wal"
)

const (
	// generationTime is how long a generation of records lasts unless it fills up. A record lasts one to two of them.
	generationTime = time.Minute
	// maxDropped is how many connections with a broken link a primary remembers, each for generationTime. It
	// remembers as many that it has closed on purpose.
	maxDropped = 1 << 16
	// unadmittedReplies is how many bytes of replies a unit logs without a check that the log head has room for them.
	unadmittedReplies = 1 << 10
	// refreshAtOnce is how many tokens are issued under one hold of the lock.
	refreshAtOnce = 64
)

// Refusal is the error of a connection that must be closed rather than resumed.
type Refusal resume.Reason

func (r Refusal) Error() string { return "the connection cannot be resumed: " + string(r) }

var errSuperseded = errors.New("node: the connection continues on another link")

// resumeEnv is what Resumables need of the engine. All functions but role need the lock.
type resumeEnv struct {
	lock           *fairLock
	betweenScripts sync.Locker // takes lock, and waits for the end of a slow script
	key            *LoginKey
	unit           *wal.Unit // under way

	role         func() Role
	term         func() *term // nil: there is none
	executed     func() uint64
	records      func() *replyset.Set
	slowScript   func() bool
	mayLog       func() bool // also while writes are throttled
	logState     func(effect string, args ...string)
	internalUnit func(wal.Cause, func() error) (uint64, error)
}

func newResumables(e *Engine, budget int) Resumables {
	holders := replyset.NewHolders(cmp.Or(budget, replyset.DefaultBudget))
	gate := &flow.Gate{State: func(flow.Claim) flow.State { return flow.OpenIf(!holders.Full()) }}
	return Resumables{holders: holders, gate: gate, env: resumeEnv{
		lock: &e.lock, betweenScripts: e, key: e.LoginKey, unit: &e.unit,
		role: e.Role, executed: e.Executed, logState: e.logState, internalUnit: e.internalUnit,
		term:       func() *term { return e.term },
		records:    func() *replyset.Set { return e.ks.Replies() },
		slowScript: func() bool { return e.scripts.slow != nil },
		mayLog:     func() bool { return mayChangeRecords(e) },
	}}
}

// mayLogRecords reports whether a unit that was not admitted as a write may change records.
func mayLogRecords(e *Engine) bool { return mayChangeRecords(e) && !e.term.Full() }

// mayChangeRecords is mayLogRecords for a change that is not throttled.
func mayChangeRecords(e *Engine) bool {
	return e.term.active() && e.Frozen() == nil && e.mode() == command.Primary
}

// Resumables are the resumable connections of the current term, and the writer of their records. The engine's lock
// guards it, and its exported methods take that.
type Resumables struct {
	env     resumeEnv
	linked  map[uint64]*Resumable
	dropped map[uint64]time.Time // when their link broke
	closed  map[uint64]time.Time // when this node closed them on purpose
	began   time.Time            // the current generation, or the term if that is later
	holders *replyset.Holders
	gate    *flow.Gate // for their budget

	scratch  []byte
	values   command.Values
	messages broker.Mark // before the running request, if that may have run before
}

func (rs *Resumables) beginTerm() {
	rs.linked, rs.dropped, rs.began = map[uint64]*Resumable{}, map[uint64]time.Time{}, time.Now()
	rs.closed = map[uint64]time.Time{}
	rs.holders.Inherit(rs.env.records())
	rs.gate.Signal()
}

// Attach sets r up for a session, before its first command. carrier is as for Session.Leave. Start must follow, after
// Resume if the connection has had an earlier link.
func (rs *Resumables) Attach(r *Resumable, s *Session, l Link, carrier string) {
	var id [8]byte
	rand.Read(id[:])
	rs.env.lock.Lock()
	defer rs.env.lock.Unlock()
	*r = Resumable{s: s, link: l, carrier: carrier, term: rs.env.term(), journal: replyset.Journal{ID: binary.BigEndian.Uint64(id[:])}}
	r.receipt = rs.holders.NewReceipt()
	s.resumable = r
}

// Resume makes r the continuation of a connection, and returns the State for Session.Continue. Errors: a Refusal,
// or ErrLost if the relay should try the next primary.
func (rs *Resumables) Resume(r *Resumable, req resume.Request) (json.RawMessage, error) {
	rs.env.betweenScripts.Lock()
	defer rs.env.betweenScripts.Unlock()
	// A link can notice the end of the lease before the node steps down. Its connection must reach the next primary.
	if r.term != rs.env.term() || !r.term.active() || !r.term.Valid() {
		return nil, ErrLost
	}
	t, ok := rs.env.key.unseal(req.Token, r.carrier)
	if !ok {
		return nil, Refusal(resume.Denied)
	}
	if t.Epoch > r.term.epoch && t.EpochBase >= r.term.epochBase {
		return nil, ErrLost
	}
	mayContinue := rs.fence(t)
	records := rs.env.records()
	record, found := records.Get(t.ID)
	plan, why := resume.Decide(req.At, resume.Evidence{
		Found: found, From: record.From(), End: resume.Offsets{In: record.In, Out: record.Out},
		MayHaveExpired: !records.Retains(t.Generation),
		Recovered:      t.EpochBase != r.term.epochBase || t.Committed > rs.env.executed(),
	})
	switch {
	case why != "":
		return nil, Refusal(why)
	case !mayContinue && r.carrier == Sidecar && t.anonymous():
		return nil, Refusal(resume.Denied)
	case !mayContinue && rs.closed[t.ID].IsZero():
		return nil, Refusal(resume.Expired) // the relay would not count Ended
	case !mayContinue:
		return nil, Refusal(resume.Ended)
	case !plan.Replay:
		r.waited = req.Waited
	default:
		r.replay = slices.Clone(record.Replies[req.At.Out-record.From():])
		r.s.admitted.Store(true) // it has written, although it may have logged out since
		// Start refuses a tied session, so that the token's login is checked before it gets the replies.
		if r.tied = slices.Equal(record.Session, tiedSession); !r.tied && len(record.Session) > 0 {
			t.Session = slices.Clone(record.Session)
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.journal = replyset.Journal{ID: t.ID, In: plan.In, Out: plan.Out}
	r.resumed, r.doubt, r.s.wrote = true, req.Sent, rs.env.executed()
	r.Acked(req.At.Out)
	r.holds = rs.holders.Follow(t.ID, r.receipt)
	rs.linked[t.ID] = r
	return t.Session, nil
}

// fence ends a connection's old link, which then executes nothing more. It reports false if this primary has closed
// the connection on purpose, as with CLIENT KILL, or has forgotten it.
func (rs *Resumables) fence(t token) (mayContinue bool) {
	if old := rs.linked[t.ID]; old != nil {
		rs.unlink(old, broken.Is(broken.UnfencedLink) || old.s.end(errSuperseded) || old.link.Broken())
	}
	_, dropped := rs.dropped[t.ID]
	return dropped || t.Epoch != rs.env.term().epoch
}

func (rs *Resumables) unlink(r *Resumable, mayContinue bool) {
	id := r.journal.ID
	if rs.linked[id] != r {
		return
	}
	delete(rs.linked, id)
	delete(rs.dropped, id)
	switch {
	case r.carrier == Sidecar && !r.s.authenticated: // it could displace the connections of users
	case mayContinue && len(rs.dropped) < maxDropped:
		rs.dropped[id] = time.Now()
	case !mayContinue && !r.link.Finished() && len(rs.closed) < maxDropped:
		rs.closed[id] = time.Now()
	}
}

// Start sends the link's first confirmation, and returns the request offset from which the relay will send. Its
// errors are those of Resume.
func (rs *Resumables) Start(r *Resumable) (in uint64, _ error) {
	if r.tied {
		return 0, rs.RefuseSession(r)
	}
	rs.env.lock.Lock()
	defer rs.env.lock.Unlock()
	if err := r.resumeTracking(); err != nil {
		return 0, err
	}
	if r.resumed && r.term != rs.env.term() || r.s.gone() {
		return 0, ErrLost
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.term, r.view, r.handed = rs.env.term(), viewOf(r.s), r.journal.In
	c := r.issue()
	c.In, c.Ask = r.handed, r.holds && len(r.replay) > 0
	// Only a resumed session has written. Its record may not be committed yet.
	_, generation := rs.env.term().tail()
	r.link.Confirm(c, take(&r.replay), r.s.wrote, generation)
	rs.linked[r.journal.ID] = r
	return c.In, nil
}

// RefuseSession replaces Start for a session that cannot be restored. It sends the stored replies after their commit,
// without a confirmation, which would open the link. It returns the error that ends the link.
func (rs *Resumables) RefuseSession(r *Resumable) error {
	rs.env.lock.Lock()
	defer rs.env.lock.Unlock()
	if len(r.replay) > 0 {
		if r.term != rs.env.term() {
			return ErrLost
		}
		r.s.client.Push(take(&r.replay), r.s.wrote, r.term.generation)
	}
	return Refusal(resume.SessionState)
}

// End forgets a link. After it, nothing is sent unless the connection runs a command.
func (rs *Resumables) End(r *Resumable) {
	rs.env.lock.Lock()
	defer rs.env.lock.Unlock()
	rs.unlink(r, r.link.Broken())
}

// log adds a connection's record to the unit under way. It runs for every write, so the caller passes the term and
// the records, which saves the indirect calls.
func (rs *Resumables) log(t *term, records *replyset.Set, j *replyset.Journal, in uint64, reply []byte) {
	if records.Full() {
		rs.age()
	} else if records.Len() == 0 {
		rs.began = time.Now()
	}
	if n := j.Logged(len(reply)); n > unadmittedReplies && t.Admit(int64(rs.env.unit.Size()+n)) != nil {
		j.Skip(len(reply))
		reply = nil
	}
	c := j.Write(records, in, reply, rs.scratch[:0])
	rs.scratch = c.Update
	rs.logChange(c)
}

func (rs *Resumables) age() {
	rs.began = time.Now()
	rs.env.records().Age()
	rs.holders.Prune(rs.env.records())
	rs.env.logState(command.EffectAgeReplies)
}

// Maintain expires records, and replaces the old tokens of idle and blocked connections. It must be called every few seconds.
func (rs *Resumables) Maintain(now time.Time) {
	if rs.env.role() != Primary {
		return
	}
	for some := range slices.Chunk(rs.expire(now), refreshAtOnce) {
		rs.env.lock.Lock()
		for _, r := range some {
			rs.refresh(r)
		}
		rs.env.lock.Unlock()
	}
}

// expire also returns the connections whose token is stale.
func (rs *Resumables) expire(now time.Time) (stale []*Resumable) {
	rs.env.lock.Lock()
	defer rs.env.lock.Unlock()
	if !rs.env.slowScript() && rs.env.records().Len() > 0 && now.Sub(rs.began) >= generationTime && rs.env.mayLog() && !rs.env.term().Full() {
		_, _ = rs.env.internalUnit(wal.ByExpiry, func() error { // its only error is the term's end, which the node is told, too
			rs.age()
			return nil
		})
	}
	old := func(_ uint64, at time.Time) bool { return now.Sub(at) >= generationTime }
	maps.DeleteFunc(rs.dropped, old)
	maps.DeleteFunc(rs.closed, old)
	for _, r := range rs.linked {
		if !r.issued.IsZero() && r.stale(now) {
			stale = append(stale, r)
		}
	}
	return stale
}

// refresh repeats a connection's last confirmation with a new token, unless commands have finished since.
func (rs *Resumables) refresh(r *Resumable) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if rs.linked[r.journal.ID] != r || r.term != rs.env.term() || r.handed != r.journal.In {
		return
	}
	if user := r.s.account.User(); user != nil && r.view.user != nil && user.Name() == r.view.user.Name() {
		r.view.user = user // its passwords may have changed
		if r.view.relayLogin && r.s.relayLogin {
			r.view.loginUntil = r.s.loginUntil // a renewal is no command
		}
	}
	c := r.issue()
	c.In = r.handed
	r.link.Confirm(c, nil, 0, 0)
}
