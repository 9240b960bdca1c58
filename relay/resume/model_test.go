package resume

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/redoubtdb/redoubt/internal/broken"
)

// The model runs the real Ledger and Decide between a client and a simplified primary.
//
// A command is one byte: I increments a counter, G reads it, and Q is answered without a confirmation, as in a
// transaction. A reply is the counter's value twice, so that it can be split and a torn one shows.
// model_session_test.go adds P, W and X, and client-side caching.

// foreign is what another client adds to the counter.
const foreign = 10

// budget is how often each fault may still happen.
type budget struct{ crashes, breaks, expiries, recoveries, refreshes, overflows, hangUps, foreignWrites, silences, coldStarts, frees, digests int }

type scenario struct {
	name, commands string
	budget
	split  bool // replies take two frames
	capped bool // a record holds only its own reply
	tracks bool // the client caches what G returns
	// lateWatch is a wrong primary, which restarts a watch when it resumes.
	lateWatch bool
	closes    []Reason // exactly these occur
}

// shard is the state after an entry of the log.
type shard struct {
	command  int // that the entry has executed, from 1; 0: none
	value    byte
	record   Evidence
	replies  string
	expiries byte
	watch    byte // of the record's session
}

type frame struct {
	entries int // that must be committed before it is sent
	token   string
	replies string
	confirm bool
	in      uint64
	message uint64 // the command whose message subscribers get with it; 0: none
}

type request struct {
	acked   uint64
	command byte
}

// link is a connection as a primary has it, and what is in transit.
type link struct {
	alive   bool
	inbox   []request
	outbox  []frame
	at      Offsets
	unacked string // the replies up to at.Out
	doubt   uint64 // Request.Sent
	tracked bool   // the next change is invalidated
	watch   byte   // the length of the log at W; 0: none
}

type world struct {
	budget
	log       []shard
	committed int
	recovered byte
	link, old link

	ledger   Ledger
	resuming Request // without a token: the relay has a link
	closed   Reason
	quiet    bool // the link is
	withheld string

	sent     int
	got      string
	hungUp   bool
	outcomes [5]byte // the committed result of each command, even if a recovery has lost it
	wrong    string

	transmitted uint64 // end of the requests that any link was given
	reached     uint64 // the same before the current link
	published   [5]bool
}

func (w world) clone() *world {
	w.log = slices.Clone(w.log)
	for _, l := range []*link{&w.link, &w.old} {
		l.inbox, l.outbox = slices.Clone(l.inbox), slices.Clone(l.outbox)
	}
	for _, h := range []*history{&w.ledger.requests, &w.ledger.replies} {
		h.blocks = slices.Clone(h.blocks)
		for i, b := range h.blocks {
			h.blocks[i] = slices.Clone(b)
		}
	}
	return &w
}

func (w *world) tip() shard {
	s := w.log[len(w.log)-1]
	s.command = 0
	return s
}

func (w *world) token(l *link) string { return string([]byte{w.tip().expiries, w.recovered, l.watch}) }

// issue sends a new token, and confirms all that the link has executed.
func (w *world) issue(replies string) {
	w.link.outbox = append(w.link.outbox, frame{entries: len(w.log), token: w.token(&w.link), replies: replies, confirm: true, in: w.link.at.In})
}

func (w *world) transmit(b []byte) {
	for _, command := range b {
		w.transmitted = uint64(w.sent)
		if w.hungUp {
			w.wrong = "a command was sent for a client that had hung up"
		}
		if w.link.alive {
			w.link.inbox = append(w.link.inbox, request{w.ledger.Confirmed().Out, command})
		}
	}
}

func (w *world) send(sc *scenario) {
	b := []byte{sc.commands[w.sent]}
	w.sent++
	if w.quiet {
		w.ledger.Withhold(b)
		w.withheld += string(b)
	} else if w.ledger.Request(b); w.ledger.Open() {
		w.transmit(b)
	}
}

func (w *world) execute(sc *scenario, l *link) {
	r, s := l.inbox[0], w.tip()
	if r.command == 'P' && l.at.In < l.doubt {
		w.refuseMessage(l)
		return
	}
	writes, reply, last := r.command == 'I' || r.command == 'X' && !w.changedSince(l.watch), aborted, frame{confirm: r.command != 'Q'}
	if writes {
		s.value++
	}
	if writes || r.command != 'X' {
		reply = string([]byte{s.value, s.value})
	}
	switch r.command {
	case 'G':
		l.tracked = sc.tracks
	case 'P':
		last.message = l.at.In + 1
	case 'W':
		l.watch = byte(len(w.log))
		last.token = w.token(l)
	}
	l.inbox, l.unacked = l.inbox[1:], l.unacked[len(l.unacked)-int(l.at.Out-r.acked):]+reply
	l.at = Offsets{l.at.In + 1, l.at.Out + 2}
	if writes {
		s.watch = l.watch
		if s.command, s.replies = int(l.at.In), l.unacked; sc.capped {
			s.replies = reply
		}
		s.record = Evidence{Found: !broken.Is(broken.UnloggedReply), From: l.at.Out - uint64(len(s.replies)), End: l.at}
		w.log = append(w.log, s)
	}
	if l == &w.old {
		w.publish(last.message)
		return
	}
	if sc.split {
		l.outbox, reply = append(l.outbox, frame{entries: len(w.log), replies: reply[:1]}), reply[1:]
	}
	if writes {
		reply += l.invalidate()
	}
	last.entries, last.replies, last.in = len(w.log), reply, l.at.In
	l.outbox = append(l.outbox, last)
}

func (w *world) commit() {
	if s := w.log[w.committed]; s.command > 0 {
		if w.outcomes[s.command] != 0 {
			w.wrong = "a command was committed twice"
		}
		w.outcomes[s.command] = s.value
	}
	w.committed++
}

func (w *world) deliver() {
	f := w.link.outbox[0]
	w.link.outbox = w.link.outbox[1:]
	if w.publish(f.message); f.token != "" {
		w.ledger.Token([]byte(f.token))
	}
	var b []byte
	if f.confirm {
		b, w.closed = w.ledger.Confirm(f.in, []byte(f.replies))
	} else {
		b, w.closed = w.ledger.Replies([]byte(f.replies))
	}
	w.got += string(b)
	if f.confirm && w.closed == "" && !w.ledger.Open() {
		b, w.closed = w.ledger.Begin()
		w.transmit(b)
	}
}

// crash leaves the committed entries, and the frames that were sent.
func (w *world) crash() {
	w.log, w.old = w.log[:w.committed], link{}
	w.link = link{outbox: slices.DeleteFunc(w.link.outbox, func(f frame) bool { return f.entries > w.committed })}
}

// giveUp is the relay's reaction to a broken link. A live primary still has the requests.
func (w *world) giveUp() {
	for _, f := range w.link.outbox {
		w.publish(f.message)
	}
	w.link.outbox, w.quiet, w.withheld, w.reached = nil, false, "", w.transmitted
	w.old, w.link = w.link, link{}
	w.resuming, w.closed = w.ledger.Break()
}

func (w *world) resume(sc *scenario) {
	if !broken.Is(broken.UnfencedLink) {
		w.old = link{}
	}
	s, r := w.tip(), w.resuming
	s.record.MayHaveExpired, s.record.Recovered = r.Token[0] != s.expiries, r.Token[1] != w.recovered
	var plan Plan
	plan, w.closed = Decide(r.At, s.record)
	w.link, w.resuming = link{alive: true, at: plan.Offsets, doubt: r.Sent, watch: r.Token[2]}, Request{}
	if plan.Replay {
		w.link.unacked, w.link.watch = s.replies[r.At.Out-s.record.From:], s.watch
	}
	if sc.lateWatch {
		w.link.watch = byte(len(w.log))
	}
	w.link.tracked = sc.tracks && !broken.Is(broken.CacheKept)
	w.link.invalidate()
	w.issue(w.link.unacked)
}

type event struct {
	name     string
	possible bool
	apply    func(*world)
}

// steps are what happens without a fault.
func (w *world) steps(sc *scenario) []event {
	open, linked := w.closed == "", w.resuming.Token == nil
	return []event{
		{"send", open && !w.hungUp && w.sent < len(sc.commands), func(w *world) { w.send(sc) }},
		{"execute", len(w.link.inbox) > 0, func(w *world) { w.execute(sc, &w.link) }},
		{"execute on the old link", len(w.old.inbox) > 0, func(w *world) { w.execute(sc, &w.old) }},
		{"commit", w.committed < len(w.log), (*world).commit},
		{"deliver", open && len(w.link.outbox) > 0 && w.link.outbox[0].entries <= w.committed, (*world).deliver},
		{"notice the crash", open && linked && !w.link.alive, (*world).giveUp},
		{"resume", open && !linked, func(w *world) { w.resume(sc) }},
		{"hear the link", open && w.quiet, (*world).release},
	}
}

func (w *world) faults(sc *scenario) []event {
	if w.closed != "" {
		return nil
	}
	return []event{
		{"crash", w.crashes > 0, func(w *world) { w.crashes--; w.crash() }},
		{"crash, and resolve no reference", w.coldStarts > 0, func(w *world) {
			w.coldStarts--
			w.crash()
			last := &w.log[w.committed-1]
			last.record.From, last.replies = last.record.End.Out, ""
		}},
		{"break the link", w.breaks > 0 && w.link.alive, func(w *world) { w.breaks--; w.giveUp() }},
		{"refresh the token", w.refreshes > 0 && w.link.alive, func(w *world) { w.refreshes--; w.issue("") }},
		{"fall quiet", w.silences > 0 && w.ledger.Open(), func(w *world) { w.silences--; w.quiet = true }},
		{"overflow", w.overflows > 0, func(w *world) { w.overflows--; w.ledger.Forget(1 << 10) }},
		{"digest the replies", w.digests > 0, func(w *world) { w.digests--; w.ledger.DigestReplies() }},
		{"hang up", w.hangUps > 0, func(w *world) { w.hangUps--; w.release(); w.hungUp = true; w.ledger.Finish() }},
		{"expire", w.expiries > 0, func(w *world) {
			w.expiries--
			w.log = append(w.log, shard{value: w.tip().value, expiries: w.tip().expiries + 1})
		}},
		{"free the replies", w.frees > 0, func(w *world) {
			w.frees--
			s := w.tip()
			s.record.From, s.replies = s.record.End.Out, ""
			s.record.Found = s.record.Found && !broken.Is(broken.OffsetsFreed)
			w.log = append(w.log, s)
		}},
		{"foreign write", w.foreignWrites > 0, func(w *world) {
			w.foreignWrites--
			w.log = append(w.log, w.tip())
			w.log[len(w.log)-1].value += foreign
			w.pushInvalidation(sc)
		}},
		{"recover", w.recoveries > 0 && w.committed > 1, func(w *world) {
			w.recoveries, w.recovered, w.committed = w.recoveries-1, w.recovered+1, w.committed-1
			w.crash()
		}},
	}
}

// check returns what is wrong with the client's replies.
func (w *world) check(sc *scenario) string {
	got, writes := w.replies(), 0
	if len(got) > 2*w.sent {
		return "too many replies"
	}
	for i := range len(got) / 2 {
		value := got[2*i]
		wrote := sc.commands[i] == 'I' || sc.commands[i] == 'X' && value != aborted[0]
		if wrote {
			writes++
		}
		switch {
		case value != got[2*i+1]:
			return "a reply is torn"
		case value == aborted[0]:
		case int(value%foreign) != writes:
			return "a reply shows too few or too many of the client's writes"
		case wrote && value != w.outcomes[i+1]:
			return "a reply is not that of the committed execution"
		}
	}
	return ""
}

// search visits every reachable world, and returns the shortest way to a violation if there is one.
func (sc *scenario) search() (worlds int, closes map[Reason]bool, violation string) {
	type visit struct {
		*world
		path string
	}
	first := &world{budget: sc.budget, log: []shard{{}}, committed: 1, link: link{alive: true}}
	first.issue("")
	first.deliver()
	seen, closes := map[string]bool{}, map[Reason]bool{}
	for queue := []visit{{first, "connect"}}; len(queue) > 0; queue = queue[1:] {
		w := queue[0]
		steps := w.steps(sc)
		if w.closed != "" {
			closes[w.closed] = true
		} else if !w.hungUp && !slices.ContainsFunc(steps, func(e event) bool { return e.possible }) {
			w.wrong = cmp.Or(w.wrong, w.checkAtRest(sc))
		}
		if wrong := cmp.Or(w.wrong, w.check(sc), w.checkSession(sc)); wrong != "" {
			return len(seen), closes, wrong + ": " + w.path
		}
		for _, e := range append(steps, w.faults(sc)...) {
			if !e.possible {
				continue
			}
			next := w.clone()
			e.apply(next)
			if key := fmt.Sprint(*next); !seen[key] {
				seen[key], queue = true, append(queue, visit{next, w.path + ", " + e.name})
			}
		}
	}
	return len(seen), closes, ""
}
