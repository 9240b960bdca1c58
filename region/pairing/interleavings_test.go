package pairing

import (
	"flag"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/test/testenv"
)

// scenario bounds a search. Drivers may always crash after any step, and a region may always fail to read the other.
type scenario struct {
	shards int
	budget budget
}

var deep = flag.Bool("deep", false, "also enumerate the large scenarios, which take minutes")

var (
	switchovers   = scenario{2, budget{writes: 2, switchovers: 2}}
	cancellations = scenario{1, budget{writes: 1, switchovers: 2, cancels: 1, stalls: 1}}
	promotions    = scenario{2, budget{writes: 2, promotions: 1, uploads: 1}}
	bothPromoted  = scenario{1, budget{writes: 1, switchovers: 1, promotions: 2}}

	shortScenarios = map[string]scenario{"switchovers": switchovers}
	usualScenarios = map[string]scenario{
		"cancellations":                cancellations,
		"promotions":                   promotions,
		"two promotions":               {1, budget{switchovers: 1, promotions: 2}},
		"timeouts":                     {2, budget{writes: 1, switchovers: 1, timeouts: 1, stalls: 1}},
		"repeated switchovers":         {1, budget{writes: 1, switchovers: 3, stalls: 2}},
		"promotion against switchover": {2, budget{writes: 1, switchovers: 1, promotions: 1}},
		"stale drivers of a promotion": {1, budget{writes: 1, promotions: 1, stalls: 2, uploads: 1}},
		"detaching":                    {1, budget{switchovers: 1, promotions: 1, detaches: 1}},
		"restored etcd":                {2, budget{writes: 1, switchovers: 2, restores: 1}},
	}
	deepScenarios = map[string]scenario{
		"deep timeouts":                       {2, budget{writes: 1, switchovers: 2, timeouts: 1, stalls: 1}},
		"deep promotion against cancellation": {1, budget{writes: 1, switchovers: 1, cancels: 1, promotions: 1, stalls: 1, uploads: 1}},
		"deep two promotions":                 bothPromoted,
		"deep stale promotions":               {1, budget{switchovers: 1, promotions: 2, stalls: 1}},
		"deep detaching":                      {1, budget{writes: 1, switchovers: 1, cancels: 1, promotions: 1, detaches: 1}},
	}
)

// TestInterleavings checks every reachable state:
//
//   - Without a promotion, only one region accepts writes.
//   - Once faults end, the pair settles with one primary and one log. That has every acknowledged write, except for those
//     that a promotion has lost and the old region has set aside.
//   - If either region is lost, an operator can make the other one write.
func TestInterleavings(t *testing.T) {
	run := func(scenarios map[string]scenario) {
		for name, sc := range scenarios {
			t.Run(name, func(t *testing.T) {
				if _, short := shortScenarios[name]; !short {
					testenv.Extended(t)
				}
				states, violation := sc.search()
				if t.Logf("%d states", states); violation != "" {
					t.Fatal(violation)
				}
			})
		}
	}
	run(shortScenarios)
	run(usualScenarios)
	if *deep {
		run(deepScenarios)
	}
}

// search returns the shortest trace to a violation, if there is one.
func (sc scenario) search() (states int, violation string) {
	m := &model{
		scenario: sc, logs: []string{""}, records: map[string]*Record{}, actions: map[action]*action{},
		plans: map[planKey]*action{}, settled: map[world]bool{},
	}
	type visit struct {
		world
		from  *visit
		event string
	}
	queue, known := []*visit{{world: m.start()}}, map[world]bool{}
	for ; len(queue) > 0; queue = queue[1:] {
		at := queue[0]
		if problem := m.check(at.world); problem != "" {
			for ; at != nil; at = at.from {
				violation = fmt.Sprintf("\n%-34s %v", at.event, &at.world) + violation
			}
			return len(known), problem + violation
		}
		m.successors(at.world, func(event string, next world) {
			if next != at.world && !known[next] {
				known[next], queue = true, append(queue, &visit{next, at, event})
			}
		})
	}
	return len(known), ""
}

func spend(left *uint8) bool {
	if *left == 0 {
		return false
	}
	*left--
	return true
}

func (m *model) successors(w world, emit func(string, world)) {
	if next, a := w, w.stalled; a != nil {
		if next.stalled = nil; m.execute(&next, a) {
			next.stalled = a.rest
		}
		emit("late: "+string(a.op), next)
	}
	if next := w; w.upload.term != 0 {
		next.upload = upload{}
		next.arrive(w.upload)
		emit("a late upload arrives", next)
	}
	for i := range w.regions {
		next := w
		next.regions[i].seen = w.regions[1-i].own
		emit("reading the other bucket", next)
		m.drive(w, i, modelNow, emit)
		if next = w; w.regions[i].own.In(Requested, Switching) && spend(&next.left.timeouts) {
			m.drive(next, i, modelNow.Add(2*maxBacklog), emit)
			m.drive(next, i, modelDeadline, emit)
		}
		m.operate(w, i, emit)
		for n := range m.shards {
			m.serve(w, i, n, emit)
		}
	}
}

// drive emits a driver that crashes after each action, and one that stalls before it.
func (m *model) drive(w world, region int, now time.Time, emit func(string, world)) {
	for a := m.plan(&w, region, now); a != nil; a = a.rest {
		if next := w; w.stalled == nil && spend(&next.left.stalls) {
			next.stalled = a
			emit("stall: "+string(a.op), next)
		}
		if !m.execute(&w, a) {
			return
		}
		emit(string(a.op), w)
	}
}

// operate emits an operator's requests.
func (m *model) operate(w world, i int, emit func(string, world)) {
	next, own := w, w.regions[i].own
	try := func(event string, left *uint8, request func() (*Record, error)) {
		if next = w; spend(left) {
			if r, _ := request(); r != nil {
				next.regions[i].own = m.intern(r)
				emit(event, next)
			}
		}
	}
	try("switchover", &next.left.switchovers, func() (*Record, error) { return Switchover(own, modelNow, modelDeadline) })
	try("cancel", &next.left.cancels, func() (*Record, error) { return Cancel(own, modelNow) })
	try("promote", &next.left.promotions, func() (*Record, error) { return Promote(m.view(&w.regions[i], modelNow)) })
	try("detach", &next.left.detaches, func() (*Record, error) { return Detach(m.view(&w.regions[i], modelNow)) })
	if next = w; !own.OwnsLog() && spend(&next.left.restores) {
		for n, old := range m.start().regions[i].shards {
			old.bucket = w.regions[i].shards[n].bucket
			next.regions[i].shards[n] = old
		}
		emit("etcd is restored", next)
	}
}

// serve emits what a shard's clients, nodes and mirror do.
func (m *model) serve(w world, i, n int, emit func(string, world)) {
	next, r := w, w.regions[i]
	s := &next.regions[i].shards[n]
	if s.writes() && spend(&next.left.writes) {
		s.head += entry(r.own.Generation, next.left.writes)
		next.acknowledged |= 1 << next.left.writes
		emit("a write", next)
	}
	next = w
	s.seal(r.own.Generation)
	s.drain()
	emit("the pointer moves", next)
	u, ok := w.beginUpload(i, n, r.own)
	if !ok || !Copies(r.own, r.seen) || u.log == w.regions[1-i].shards[n].bucket {
		return
	}
	next = w
	next.arrive(u)
	emit("the mirror copies", next)
	if next = w; w.upload.term == 0 && spend(&next.left.uploads) {
		next.upload = u
		emit("an upload stalls", next)
	}
}

func (r *modelRegion) writing() (shards int) {
	for i := range r.shards {
		if r.shards[i].writes() {
			shards++
		}
	}
	return shards
}

func (m *model) check(w world) string {
	promoted := m.budget.promotions - w.left.promotions
	switch {
	case w.violation != "":
		return w.violation
	case promoted == 0 && w.regions[0].writing() > 0 && w.regions[1].writing() > 0:
		return "two regions accept writes"
	}
	for i, r := range w.regions {
		if r.own.In(Left) {
			// The other region has missed the detachment, and sees only the result of the promotion.
			v := View{Own: w.regions[1-i].own, Peer: m.survive(w, i).regions[i].own}
			if v.Deposed() || v.replaced() {
				return "a standby that has left the pair stops the primary"
			}
		}
	}
	w.stalled, w.upload, w.left = nil, upload{}, budget{promotions: w.left.promotions}
	if m.settled[w] {
		return ""
	}
	m.settled[w] = true
	for i := range w.regions {
		if alone := m.survive(w, i); alone.regions[i].writing() < m.shards {
			return fmt.Sprintf("region %d cannot write without the other: %v", i, &alone)
		}
	}
	m.settle(&w, 0, 1)
	if problem := m.checkSettled(&w, promoted); problem != "" {
		return fmt.Sprintf("%s: %v", problem, &w)
	}
	return ""
}

// settle runs some regions without faults until nothing changes.
func (m *model) settle(w *world, regions ...int) {
	connected := len(regions) == 2
	for before, rounds := (world{}), 0; before != *w && rounds < 50; rounds++ {
		before = *w
		for _, i := range regions {
			r := &w.regions[i]
			if connected {
				r.seen = w.regions[1-i].own
			}
			for a := m.plan(w, i, modelNow); a != nil && (connected || a.op != Flush) && m.execute(w, a); {
				a = a.rest
			}
			for n := range m.shards {
				r.shards[n].seal(r.own.Generation)
				r.shards[n].drain()
				if u, ok := w.beginUpload(i, n, r.own); ok && connected && Copies(r.own, r.seen) {
					w.arrive(u)
				}
			}
		}
	}
}

// survive does what an operator does when the other region is lost.
func (m *model) survive(w world, i int) world {
	r := &w.regions[i]
	m.settle(&w, i)
	next, _ := Cancel(r.own, modelNow)
	if next == nil {
		next, _ = Promote(m.view(r, modelNow))
	}
	if next != nil {
		r.own = m.intern(next)
		m.settle(&w, i)
	}
	return w
}

func (m *model) checkSettled(w *world, promoted uint8) string {
	primary, standby := &w.regions[0], &w.regions[1]
	if !primary.own.OwnsLog() {
		primary, standby = standby, primary
	}
	var kept uint8
	for _, s := range primary.shards {
		kept |= writesIn(s.sealed)
	}
	lost := primary.lost | standby.lost
	switch phases := [2]Phase{primary.own.Phase, standby.own.Phase}; {
	case w.violation != "":
		return w.violation
	case phases == [2]Phase{Detached, Detached} && promoted > 0: // two independent clusters, as the operator has asked
	case phases != [2]Phase{Primary, Following} && phases != [2]Phase{Detached, Left}, primary.writing() < m.shards, standby.writing() > 0:
		return "the pair does not settle"
	case w.acknowledged&^(kept|lost) != 0, promoted == 0 && lost != 0:
		return "an acknowledged write has vanished"
	case promoted < 2 && kept&lost != 0:
		return "a write is both kept and reported as lost"
	case !slices.EqualFunc(primary.shards[:], standby.shards[:], func(a, b modelShard) bool { return a.sealed == b.sealed }):
		return "the standby has another log"
	}
	return ""
}
