package migration

import (
	"fmt"
	"slices"
	"strings"

	"github.com/redoubtdb/redoubt/internal/slot"
)

// The model is up to three shards and two slots. Each slot has one key, to which clients append letters. Every
// event of the protocol is an action of its own, so a search over all orders also covers answers that are late,
// and those that are lost with their primary.

const (
	modelShards = 3
	modelSlots  = 2
)

// image is a shard after some entry of its log.
type image struct {
	state uint16 // in model.states
	keys  [modelSlots]text
}

// text is up to eight letters, as a comparable value.
type text [8]byte

func (t text) String() string { return strings.TrimRight(string(t[:]), "\x00") }

func textOf(s string) (t text) {
	copy(t[:], s)
	return t
}

type modelShard struct {
	executed, committed, sealed image
	published                   uint16
	view                        [modelShards]uint16
	epoch, base                 uint8
	written                     [modelSlots]bool // by a unit that is not committed
	// read is the position that the job of an incoming move has in memory; 0: it has none.
	read   [modelSlots]uint8
	rounds [modelSlots]modelRound
	older  bool // the primary's version compares no values
}

// modelRound is what a primary has in memory of a comparison.
type modelRound struct{ round, peer uint8 }

type modelRequest struct {
	present, cancelled bool
	status             uint8 // in model.statuses
}

// budget is how often each kind of event may still happen.
type budget struct{ writes, crashes, recoveries, timeouts, flushes, cancels, replays uint8 }

// durability is what may become of an acknowledged write.
type durability uint8

const (
	unsealedAt durability = 0 // plus the shard
	inSegments durability = modelShards + iota
	mayBeLost
)

type world struct {
	shards   [modelShards]modelShard
	requests [2]modelRequest
	acked    [modelSlots]text
	writes   [4]durability // by letter
	left     budget
}

type scenario struct {
	name     string
	shards   int
	owners   [modelSlots]int
	requests []Request
	budget   budget
	// prompt: shards read publications and report without delay, which keeps a large scenario small enough.
	prompt   bool
	extended bool
	// older: the first primaries compare no values. mixed: each failover changes that.
	older, mixed bool
	// corrupt names the checksum that differs between the shards, so that no move may complete.
	corrupt string
}

func request(id string, slot1, source, target int) Request {
	return Request{ID: id, Slots: slot.SetOf(slot.Range{First: slot1, Last: slot1}), Source: source, Target: target}
}

// model searches the worlds of one scenario.
type model struct {
	scenario
	states   []*State
	stateIDs map[string]uint16
	statuses []Status
	steps    map[stepKey]uint16
	events   map[eventKey]uint16
	phases   map[Phase]bool // that any shard has been in
	outcomes map[string]bool
}

func (m *model) intern(s *State) uint16 {
	key := string(s.Encode())
	if _, known := m.stateIDs[key]; !known {
		stored, err := Parse([]byte(key)) // as the next primary has it
		if err != nil {
			panic(err)
		}
		m.stateIDs[key], m.states = uint16(len(m.states)), append(m.states, stored)
		for i := range s.Records {
			m.phases[s.Records[i].Phase] = true
		}
	}
	return m.stateIDs[key]
}

func (m *model) statusID(s Status) uint8 {
	if !slices.Contains(m.statuses, s) {
		m.statuses = append(m.statuses, s)
	}
	return uint8(slices.Index(m.statuses, s))
}

func slotOfMove(m *Move) int {
	if m.Slots.Has(0) {
		return 0
	}
	return 1
}

// presence is a part of Keys. As in the engine, the digest tells only which keys exist.
type presence [modelSlots]bool

func (i *image) presence() (p presence) {
	for n, key := range i.keys {
		p[n] = key != text{}
	}
	return p
}

func (p presence) Digest(s *slot.Set) string { return fmt.Sprint(p.Empty(s)) }
func (p presence) Empty(s *slot.Set) bool    { return !(s.Has(0) && p[0] || s.Has(1) && p[1]) }

// modelKeys implements Keys.
type modelKeys struct {
	presence
	rounds  [modelSlots]modelRound
	older   bool
	corrupt string
}

func (m *model) keys(w *world, i int) modelKeys {
	s := &w.shards[i]
	return modelKeys{s.executed.presence(), s.rounds, s.older, strings.Repeat(m.corrupt, i)}
}

func (k modelKeys) Comparison(m *Move) (Comparison, bool) {
	r := k.rounds[slotOfMove(m)]
	c := Comparison{Round: uint64(r.round), Peer: uint64(r.peer)}
	if r.peer != 0 {
		c.Values, c.Effects = fmt.Sprint(k.corrupt == "values"), fmt.Sprint(k.corrupt == "effects")
	}
	return c, r.round != 0 || k.older
}

// asRead returns a state as a shard's primary has it: an older one drops the comparisons.
func (m *model) asRead(s *modelShard, state uint16) uint16 {
	if !s.older {
		return state
	}
	return m.event(eventKey{state: state, what: "older"}, func(st *State) *State {
		next := st.edit()
		next.Steps--
		for i := range next.Records {
			next.Records[i].Comparison = Comparison{}
		}
		return next
	})
}

// execute changes a shard's state, and opens and closes rounds as the engine does.
func (m *model) execute(s *modelShard, state uint16) {
	if state == s.executed.state {
		return
	}
	before, rounds := m.states[s.executed.state], s.rounds
	s.executed.state, s.rounds = m.asRead(s, state), [modelSlots]modelRound{}
	st := m.states[s.executed.state]
	for i := range st.Records {
		switch move := &st.Records[i]; {
		case st.Steps != before.Steps && st.Opens(move):
			s.rounds[slotOfMove(move)] = modelRound{uint8(move.Comparison.Round), uint8(move.Comparison.Peer)}
		case before.Find(move) != nil && before.Find(move).Phase == move.Phase:
			s.rounds[slotOfMove(move)] = rounds[slotOfMove(move)]
		}
	}
}

// stepKey is all that a shard's decisions depend on.
type stepKey struct {
	state, sealed uint16
	view          [modelShards]uint16
	requests      [2]modelRequest
	keys          modelKeys
	epoch         uint8
	overdue       bool
	report        int8 // the request to report on, plus 1; 0: take a step
}

func (m *model) decide(w *world, i int, overdue bool, report int) uint16 {
	s := &w.shards[i]
	k := stepKey{s.executed.state, s.sealed.state, s.view, w.requests, m.keys(w, i), s.epoch, overdue, int8(report)}
	if result, known := m.steps[k]; known {
		return result
	}
	st := m.states[k.state]
	v := &View{Epoch: int64(k.epoch), Peers: map[int]*State{}, Keys: k.keys, Overdue: func(*Move) bool { return overdue }}
	if sealed := m.states[k.sealed]; sealed.Base == st.Base {
		v.Sealed = sealed.Version()
	}
	for j := range m.shards {
		if v.Shards = append(v.Shards, j); j != i {
			v.Peers[j] = m.states[m.asRead(s, k.view[j])]
		}
	}
	result := k.state
	for n, r := range m.requests {
		if r.Cancelled, r.Status = k.requests[n].cancelled, m.statuses[k.requests[n].status]; k.requests[n].present {
			if v.Requests = append(v.Requests, r); report == n+1 {
				result = uint16(m.statusID(st.Report(&r, v)))
			}
		}
	}
	if report == 0 {
		if next := st.Next(v); next != nil {
			result = m.intern(next)
		}
	}
	m.steps[k] = result
	return result
}

type eventKey struct {
	state uint16
	what  string
	a, b  int
}

// event returns the state after a change that its key determines.
func (m *model) event(k eventKey, change func(*State) *State) uint16 {
	if _, known := m.events[k]; !known {
		m.events[k] = m.intern(change(m.states[k.state]))
	}
	return m.events[k]
}

// action is one event, for the trace of a failure.
type action struct {
	what  string
	shard int
}

// progress calls do for everything that happens by itself.
func (m *model) progress(w world, do func(action, world)) {
	for i := range m.shards {
		try := func(what string, change func(*world, *modelShard)) {
			next := w
			if change(&next, &next.shards[i]); next != w {
				do(action{what, i}, next)
			}
		}
		try("steps", func(w *world, s *modelShard) { m.execute(s, m.decide(w, i, false, 0)) })
		try("commits", func(w *world, _ *modelShard) { w.commit(i) })
		try("seals", func(w *world, _ *modelShard) { w.seal(i) })
		try("publishes", func(_ *world, s *modelShard) { s.published = s.committed.state })
		for j := range m.shards {
			if j != i {
				try("reads a publication", func(w *world, s *modelShard) { m.observe(s, j, w.shards[j].published) })
			}
		}
		for n, r := range m.requests {
			if s := &w.shards[i]; r.Source == i && w.requests[n].present && s.executed.state == s.published {
				try("reports", func(w *world, _ *modelShard) { w.requests[n].status = uint8(m.decide(w, i, false, n+1)) })
			}
		}
		for n := range m.states[w.shards[i].executed.state].Records {
			try("works on keys", func(w *world, _ *modelShard) { m.work(w, i, n, true) })
			try("applies a batch", func(w *world, _ *modelShard) { m.work(w, i, n, false) })
		}
	}
}

func (m *model) observe(s *modelShard, peer int, state uint16) {
	if m.states[state].Supersedes(m.states[s.view[peer]]) {
		s.view[peer] = state
	}
}

// work is the job of a shard's n-th move. reached: it has read to the end of the source's log.
func (m *model) work(w *world, i, n int, reached bool) {
	s := &w.shards[i]
	move := &m.states[s.executed.state].Records[n]
	at, source := slotOfMove(move), &w.shards[move.Source].committed
	key, history := &s.executed.keys[at], source.keys[at].String()
	end := len(history) + 1 // a position counts the key's writes
	change := func(what string, a int, fn func(*State) *State) {
		m.execute(s, m.event(eventKey{s.executed.state, what, n, a}, fn))
	}
	position := func(n int) Position { return Position{Seq: uint64(n)} }
	switch {
	case move.Phase == Deleting || move.Phase == Dropped:
		*key, s.read[at] = text{}, 0
		return
	case move.Target != i || !move.Undecided():
		return
	case move.Phase == Copying:
		*key, s.read[at] = source.keys[at], uint8(end)
		change("copied", end, func(st *State) *State { return st.Copied(move, position(end)) })
		return
	}
	m.observe(s, move.Source, source.state)
	theirs := m.states[source.state].Find(move)
	if move.Phase == Ready || theirs == nil || !theirs.Undecided() {
		return
	}
	if s.read[at] == 0 {
		s.read[at] = uint8(move.Position.Seq)
	}
	from := int(s.read[at])
	if from > end {
		change("diverged", 0, func(st *State) *State { return st.Drop(move, retry("diverged")) })
		return
	}
	if from < end {
		*key, s.read[at] = textOf(key.String()+history[from-1:]), uint8(end)
		change("advance", from*16+end, func(st *State) *State { return st.Advance(move, position(from), position(end)) })
	}
	if r := &s.rounds[at]; r.round != 0 && theirs.Comparison.Peer == uint64(r.round) {
		r.peer = uint8(theirs.Comparison.Round) // it has passed the mark
	}
	if keys := m.keys(w, i); reached {
		what := string(theirs.Phase)
		if keys.presence[at] {
			what += "+"
		}
		change(what, int(s.rounds[at].round)<<8|int(s.rounds[at].peer), func(st *State) *State { return st.Reached(move, theirs.Phase, keys) })
	}
}

func (w *world) commit(i int) {
	s := &w.shards[i]
	for n, written := range s.written {
		if !written {
			continue
		}
		for _, letter := range s.executed.keys[n].String() {
			if !strings.ContainsRune(w.acked[n].String(), letter) {
				w.writes[letter-'a'] = unsealedAt + durability(i)
			}
		}
		w.acked[n] = s.executed.keys[n]
	}
	s.committed, s.written = s.executed, [modelSlots]bool{}
}

func (w *world) seal(i int) {
	w.shards[i].sealed = w.shards[i].committed
	w.settleWrites(i, inSegments)
}

func (w *world) settleWrites(i int, to durability) {
	for n, d := range w.writes {
		if d == unsealedAt+durability(i) {
			w.writes[n] = to
		}
	}
}

// failOver gives a shard a new primary.
func (m *model) failOver(w *world, i int) {
	s := &w.shards[i]
	s.executed, s.written, s.read = s.committed, [modelSlots]bool{}, [modelSlots]uint8{}
	s.epoch++
	s.rounds, s.older = [modelSlots]modelRound{}, s.older != m.mixed
	s.executed.state = m.asRead(s, s.executed.state)
	for j := range m.shards {
		if j != i {
			s.view[j] = w.shards[j].published
		}
	}
	s.executed.state = m.event(eventKey{s.executed.state, "lead", int(s.base), 0}, func(st *State) *State { return st.Under(int64(s.base)) })
}

// disturb calls do for everything that clients, operators and faults may do within the budget.
func (m *model) disturb(w world, do func(action, world)) {
	for i := range m.shards {
		try := func(what string, left func(*budget) *uint8, change func(*world, *modelShard) bool) {
			if *left(&w.left) == 0 {
				return
			}
			next := w
			if *left(&next.left)--; change(&next, &next.shards[i]) {
				do(action{what, i}, next)
			}
		}
		st := m.states[w.shards[i].executed.state]
		try("takes a write", func(b *budget) *uint8 { return &b.writes }, func(w *world, s *modelShard) bool {
			s.executed.keys[0], s.written[0] = textOf(s.executed.keys[0].String()+string(rune('b'+w.left.writes))), true
			if frozen := st.Frozen(); frozen.Has(0) && !st.Comparing { // it has evaded routing
				s.executed.state = m.event(eventKey{state: s.executed.state, what: "written"}, func(st *State) *State { return st.Written(&frozen) })
			}
			return m.states[s.executed.state].Access(0) == Serve
		})
		try("fails over", func(b *budget) *uint8 { return &b.crashes }, func(w *world, _ *modelShard) bool {
			m.failOver(w, i)
			return true
		})
		try("is recovered", func(b *budget) *uint8 { return &b.recoveries }, func(w *world, s *modelShard) bool {
			w.settleWrites(i, mayBeLost)
			s.committed = s.sealed
			s.base++
			m.failOver(w, i)
			return true
		})
		try("times out", func(b *budget) *uint8 { return &b.timeouts }, func(w *world, s *modelShard) bool {
			anyway := m.decide(w, i, false, 0)
			m.execute(s, m.decide(w, i, true, 0))
			return s.executed.state != anyway
		})
		try("is flushed", func(b *budget) *uint8 { return &b.flushes }, func(_ *world, s *modelShard) bool {
			kept, owned := st.Kept(), st.Owned()
			for n := range modelSlots {
				if !kept.Has(n) {
					s.executed.keys[n], s.written[n] = text{}, owned.Has(n)
				}
			}
			m.execute(s, m.event(eventKey{state: s.executed.state, what: "flushed"}, (*State).Flushed))
			return true
		})
		for n, r := range m.requests {
			if r.Source != i {
				continue
			}
			try("has a move cancelled", func(b *budget) *uint8 { return &b.cancels }, func(w *world, _ *modelShard) bool {
				w.requests[n].cancelled = true
				return true
			})
			try("has a request removed or repeated by a stale coordinator", func(b *budget) *uint8 { return &b.replays }, func(w *world, _ *modelShard) bool {
				w.requests[n] = modelRequest{present: !w.requests[n].present}
				return true
			})
		}
	}
}

// reduce takes at once the steps whose delay only a fault could show, if the budget has no such fault left.
func (m *model) reduce(w *world) {
	for i := range m.shards {
		s := &w.shards[i]
		if w.left.crashes == 0 {
			w.commit(i)
			s.published = s.committed.state
		}
		if w.left.recoveries == 0 {
			w.seal(i)
		}
	}
	for i := 0; m.prompt && i < m.shards; i++ {
		s := &w.shards[i]
		for j := range m.shards {
			if j != i {
				m.observe(s, j, w.shards[j].published)
			}
		}
		for n, r := range m.requests {
			if r.Source == i && s.executed.state == s.published {
				w.requests[n].status = uint8(m.decide(w, i, false, n+1))
			}
		}
	}
}

// check returns the invariant that a world violates, or "". It accepts the loss of writes that were not sealed when
// their shard was recovered.
func (m *model) check(w *world) string {
	for n := range modelSlots {
		servers := 0
		for i := range m.shards {
			s := &w.shards[i]
			if m.states[s.executed.state].Access(n) != Serve {
				continue
			}
			if servers++; servers > 1 {
				return fmt.Sprintf("two shards serve slot %d", n)
			}
			if s.written[n] || s.executed.keys[n] == w.acked[n] {
				continue
			}
			lost, prefix := strings.CutPrefix(w.acked[n].String(), s.executed.keys[n].String())
			if !prefix || strings.ContainsFunc(lost, func(letter rune) bool { return w.writes[letter-'a'] != mayBeLost }) {
				return fmt.Sprintf("a write is lost or repeated: shard %d serves %q in slot %d, after %q was acknowledged", i, s.executed.keys[n], n, w.acked[n])
			}
			w.acked[n] = s.executed.keys[n]
		}
	}
	return ""
}

// checkEnd is check for a world in which nothing more happens by itself.
func (m *model) checkEnd(w *world) string {
	outcome := ""
	for n := range modelSlots {
		served := false
		for i := range m.shards {
			s := &w.shards[i]
			switch st := m.states[s.executed.state]; {
			case len(st.Records) > 0:
				return fmt.Sprintf("a move does not end on shard %d: %s", i, st.Encode())
			case st.Access(n) == Serve:
				served, outcome = true, outcome+fmt.Sprint(i)
			case s.executed.keys[n] != text{}:
				return fmt.Sprintf("shard %d keeps keys of slot %d", i, n)
			}
		}
		if !served {
			return fmt.Sprintf("no shard serves slot %d", n)
		}
	}
	for n := range m.requests {
		if r := w.requests[n]; r.present && !m.statuses[r.status].Stage.Finished() {
			return fmt.Sprintf("request %d stays %v", n, m.statuses[r.status])
		}
	}
	m.outcomes[outcome] = true
	return ""
}

func (m *model) start() (w world) {
	m.stateIDs, m.steps, m.events = map[string]uint16{}, map[stepKey]uint16{}, map[eventKey]uint16{}
	m.phases, m.outcomes, m.statuses = map[Phase]bool{}, map[string]bool{}, []Status{{Stage: StagePending}}
	w.left = m.budget
	for n := range w.writes {
		w.writes[n] = inSegments
	}
	for i := range m.shards {
		var first image
		var owned slot.Set
		for n, owner := range m.owners {
			if owner == i {
				owned.Add(n)
				first.keys[n], w.acked[n] = textOf("a"), textOf("a")
			}
		}
		first.state, w.shards[i].older = m.intern(Initial(i, owned)), m.older
		w.shards[i].executed, w.shards[i].committed, w.shards[i].sealed, w.shards[i].published = first, first, first, first.state
		for j := range m.shards {
			w.shards[j].view[i] = first.state
		}
	}
	for n := range m.requests {
		w.requests[n].present = true
	}
	return w
}

// search visits every world, breadth first, and returns their number and the shortest trace to a violation.
// Every action raises a version, spends the budget or brings a copy up to date. So there is no cycle, and if the
// search ends and each last world is in order, every move ends.
func (m *model) search() (worlds int, violation string) {
	type visit struct {
		parent int
		by     action
	}
	queue, visits := []world{m.start()}, []visit{{}}
	seen := map[world]struct{}{queue[0]: {}}
	trace := func(n int, what string) string {
		var lines []string
		for ; n > 0; n = visits[n].parent {
			lines = append(lines, fmt.Sprint("shard ", visits[n].by.shard, " ", visits[n].by.what))
		}
		slices.Reverse(lines)
		return what + "\n\t" + strings.Join(lines, "\n\t")
	}
	for n := 0; n < len(visits) && violation == ""; n++ {
		w, moved := queue[0], false
		queue = queue[1:]
		do := func(a action, next world) {
			moved = true
			m.reduce(&next)
			wrong := m.check(&next)
			if _, known := seen[next]; !known && violation == "" {
				seen[next], queue, visits = struct{}{}, append(queue, next), append(visits, visit{n, a})
				if wrong != "" {
					violation = trace(len(visits)-1, wrong)
				}
			}
		}
		if m.progress(w, do); !moved {
			if wrong := m.checkEnd(&w); wrong != "" {
				violation = trace(n, wrong)
			}
		}
		m.disturb(w, do)
	}
	return len(visits), violation
}
