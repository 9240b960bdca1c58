package resume

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/redoubtdb/redoubt/internal/base/broken"
)

// The model runs the real Ledger and Decide between a client and a simplified primary.
//
// A command is one byte: I increments a counter, G reads it, and Q is answered without a confirmation, as in a
// transaction. A reply is the counter's value twice, so that it can be split and a torn one shows.

// foreign is what another client adds to the counter.
const foreign = 10

// budget is how often each fault may still happen.
type budget struct{ crashes, breaks, expiries, recoveries, refreshes, overflows, hangUps, foreignWrites int }

type scenario struct {
	name, commands string
	budget
	split  bool     // replies take two frames
	capped bool     // a record holds only its own reply
	closes []Reason // exactly these occur
}

// shard is the state after an entry of the log.
type shard struct {
	command  int // that the entry has executed, from 1; 0: none
	value    byte
	record   Evidence
	replies  string
	expiries byte
}

type frame struct {
	entries int // that must be committed before it is sent
	token   string
	replies string
	confirm bool
	in      uint64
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

	sent     int
	got      string
	hungUp   bool
	outcomes [5]byte // the committed result of each command, even if a recovery has lost it
	wrong    string
}

func (w world) clone() *world {
	w.log = slices.Clone(w.log)
	for _, l := range []*link{&w.link, &w.old} {
		l.inbox, l.outbox = slices.Clone(l.inbox), slices.Clone(l.outbox)
	}
	w.ledger.requests.buf, w.ledger.replies.buf = slices.Clone(w.ledger.requests.buf), slices.Clone(w.ledger.replies.buf)
	return &w
}

func (w *world) tip() shard {
	s := w.log[len(w.log)-1]
	s.command = 0
	return s
}

// issue sends a new token, and confirms all that the link has executed.
func (w *world) issue(replies string) {
	token := string([]byte{w.tip().expiries, w.recovered})
	w.link.outbox = append(w.link.outbox, frame{entries: len(w.log), token: token, replies: replies, confirm: true, in: w.link.at.In})
}

func (w *world) transmit(b []byte) {
	for _, command := range b {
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
	if w.ledger.Request(b); w.ledger.Open() {
		w.transmit(b)
	}
}

func (w *world) execute(sc *scenario, l *link) {
	r, s := l.inbox[0], w.tip()
	if r.command == 'I' {
		s.value++
	}
	reply := string([]byte{s.value, s.value})
	l.inbox, l.unacked = l.inbox[1:], l.unacked[len(l.unacked)-int(l.at.Out-r.acked):]+reply
	l.at = Offsets{l.at.In + 1, l.at.Out + 2}
	if r.command == 'I' {
		if s.command, s.replies = int(l.at.In), l.unacked; sc.capped {
			s.replies = reply
		}
		s.record = Evidence{Found: !broken.Is(broken.UnloggedReply), From: l.at.Out - uint64(len(s.replies)), End: l.at}
		w.log = append(w.log, s)
	}
	if l == &w.old {
		return
	}
	if sc.split {
		l.outbox, reply = append(l.outbox, frame{entries: len(w.log), replies: reply[:1]}), reply[1:]
	}
	l.outbox = append(l.outbox, frame{entries: len(w.log), replies: reply, confirm: r.command != 'Q', in: l.at.In})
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
	if f.token != "" {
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
	w.link.outbox = nil
	w.old, w.link = w.link, link{}
	w.resuming, w.closed = w.ledger.Break()
}

func (w *world) resume() {
	if !broken.Is(broken.UnfencedLink) {
		w.old = link{}
	}
	s, r := w.tip(), w.resuming
	s.record.MayHaveExpired, s.record.Recovered = r.Token[0] != s.expiries, r.Token[1] != w.recovered
	var plan Plan
	plan, w.closed = Decide(r.At, s.record)
	w.link, w.resuming = link{alive: true, at: plan.Offsets}, Request{}
	if plan.Replay {
		w.link.unacked = s.replies[r.At.Out-s.record.From:]
	}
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
		{"resume", open && !linked, (*world).resume},
	}
}

func (w *world) faults() []event {
	if w.closed != "" {
		return nil
	}
	return []event{
		{"crash", w.crashes > 0, func(w *world) { w.crashes--; w.crash() }},
		{"break the link", w.breaks > 0 && w.link.alive, func(w *world) { w.breaks--; w.giveUp() }},
		{"refresh the token", w.refreshes > 0 && w.link.alive, func(w *world) { w.refreshes--; w.issue("") }},
		{"overflow", w.overflows > 0, func(w *world) { w.overflows--; w.ledger.Forget(idleCapacity) }},
		{"hang up", w.hangUps > 0, func(w *world) { w.hangUps--; w.hungUp = true; w.ledger.Finish() }},
		{"expire", w.expiries > 0, func(w *world) {
			w.expiries--
			w.log = append(w.log, shard{value: w.tip().value, expiries: w.tip().expiries + 1})
		}},
		{"foreign write", w.foreignWrites > 0, func(w *world) {
			w.foreignWrites--
			w.log = append(w.log, w.tip())
			w.log[len(w.log)-1].value += foreign
		}},
		{"recover", w.recoveries > 0 && w.committed > 1, func(w *world) {
			w.recoveries, w.recovered, w.committed = w.recoveries-1, w.recovered+1, w.committed-1
			w.crash()
		}},
	}
}

// check returns what is wrong with the client's replies.
func (w *world) check(sc *scenario) string {
	if len(w.got) > 2*w.sent {
		return "too many replies"
	}
	for i := range len(w.got) / 2 {
		switch value := w.got[2*i]; {
		case value != w.got[2*i+1]:
			return "a reply is torn"
		case int(value%foreign) != strings.Count(sc.commands[:i+1], "I"):
			return "a reply shows too few or too many of the client's writes"
		case sc.commands[i] == 'I' && value != w.outcomes[i+1]:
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
		} else if !w.hungUp && len(w.got) < 2*len(sc.commands) && !slices.ContainsFunc(steps, func(e event) bool { return e.possible }) {
			w.wrong = "the client waits forever"
		}
		if wrong := cmp.Or(w.wrong, w.check(sc)); wrong != "" {
			return len(seen), closes, wrong + ": " + w.path
		}
		for _, e := range append(steps, w.faults()...) {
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
