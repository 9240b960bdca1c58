package pairing

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// This file models what the steps act on: the shards' modes, the logs, the buckets and the mirror.

const maxShards = 2

var (
	modelNow      = time.Unix(1_800_000_000, 0)
	modelDeadline = modelNow.Add(time.Minute)
)

// A log has one byte for each entry: its generation in the high bits, and the number of a write or ending in the others.
const ending = 7

func entry(generation uint64, kind uint8) string { return string([]byte{byte(generation)<<3 | kind}) }

// writesIn returns the set of a log's writes.
func writesIn(log string) (set uint8) {
	for _, e := range []byte(log) {
		set |= 1 << (e & 7)
	}
	return set &^ (1 << ending)
}

type modelShard struct {
	sealed, head, bucket string
	mode                 Mode
	tag, rewound         uint8
	lost                 uint8 // late segments of earlier generations are ignored
}

// writes reports whether the nodes accept writes. They do not if the bucket contradicts etcd.
func (s *modelShard) writes() bool {
	return (s.mode == ModeWriting || s.mode == ModeEnding) && s.sealed == s.bucket
}

// enter changes the mode as etcdfence.Modes does.
func (s *modelShard) enter(to Mode, tag uint8, from ...Mode) bool {
	if tag < s.tag || tag == s.tag && to < s.mode || s.mode != to && !slices.Contains(from, s.mode) {
		return false
	}
	s.mode, s.tag = to, tag
	return true
}

func (s *modelShard) drain() {
	if s.mode == ModeFollowing && strings.HasPrefix(s.bucket, s.sealed) {
		s.sealed = s.bucket
	}
}

func (s *modelShard) seal(generation uint64) {
	if !s.writes() {
		return
	}
	if s.mode == ModeEnding {
		s.head, s.mode = s.head+entry(generation, ending), ModeEnded
	}
	s.sealed, s.head = s.sealed+s.head, ""
	s.bucket = s.sealed
}

func (s *modelShard) rewind(tag uint8, to string) bool {
	if s.mode != ModeFenced || !s.enter(ModeFollowing, tag, ModeFenced) {
		return s.mode == ModeFollowing && s.rewound == tag
	}
	s.sealed, s.head, s.rewound = to, "", tag
	return true
}

type modelRegion struct {
	own, seen *Record // seen is the other region's record, as last read
	shards    [maxShards]modelShard
	closed    uint8 // the generation up to which copiers are fenced
	setAside  uint8 // the generation of the last promotion for which that was done
	lost      uint8 // the writes that were set aside
}

// action is one step on one shard, and the rest of its plan.
type action struct {
	region int
	own    *Record
	op     Op
	tag    uint8
	at     Point
	record *Record
	rest   *action
}

// upload is a copy that has passed the mirror's fence, and has not arrived.
type upload struct {
	log             string
	to, shard, term uint8
}

// budget is how often each event may still happen.
type budget struct {
	writes, switchovers, cancels, timeouts, promotions, detaches, stalls, uploads, restores uint8
}

// world is one state. Its pointers are interned, so equal states compare equal.
type world struct {
	regions      [2]modelRegion
	stalled      *action
	upload       upload
	left         budget
	acknowledged uint8
	violation    string
}

// model holds what all states of one search share.
type model struct {
	scenario
	records map[string]*Record
	actions map[action]*action
	logs    []string
	plans   map[planKey]*action
	settled map[world]bool
}

type planKey struct {
	region int
	state  modelRegion
	now    time.Time
}

func (m *model) intern(r *Record) *Record {
	if r == nil {
		return nil
	}
	r.Time = modelNow
	if r.Cancelled != "" {
		r.Cancelled = "yes"
	}
	text, _ := r.Encode()
	if m.records[string(text)] == nil {
		m.records[string(text)] = r
	}
	return m.records[string(text)]
}

func (m *model) point(shard int, log string) Point {
	if !slices.Contains(m.logs, log) {
		m.logs = append(m.logs, log)
	}
	return Point{Shard: shard, Seq: uint64(len(log)), Chain: uint64(slices.Index(m.logs, log))}
}

func (m *model) start() world {
	a, b, _ := Pair(Side{NewID: "A"}, Side{NewID: "B"}, modelNow)
	a, b = m.intern(a), m.intern(b)
	w := world{regions: [2]modelRegion{{own: a, seen: b}, {own: b, seen: a}}, left: m.budget}
	for n := range m.shards {
		first := entry(0, ending)
		w.regions[0].shards[n] = modelShard{mode: ModeWriting, sealed: first, bucket: first}
		w.regions[1].shards[n] = modelShard{mode: ModeFollowing, tag: uint8(b.Tag()), sealed: first, bucket: first}
	}
	return w
}

func (m *model) view(r *modelRegion, now time.Time) View {
	v := View{Own: r.own, Peer: r.seen, Now: now}
	for n, s := range r.shards[:m.shards] {
		v.Shards = append(v.Shards, Shard{Point: m.point(n, s.sealed), Mode: s.mode, Tag: uint64(s.tag), Led: true, Applied: uint64(len(s.sealed))})
		v.Unread = v.Unread || s.mode == ModeFrozen && len(s.bucket) > len(s.sealed)
	}
	return v
}

// plan returns what a driver does after it has observed a region.
func (m *model) plan(w *world, region int, now time.Time) *action {
	key := planKey{region, w.regions[region], now}
	first, known := m.plans[key]
	if known {
		return first
	}
	for _, s := range slices.Backward(Next(m.view(&key.state, now)).Steps) {
		if s.Points == nil {
			s.Points = []Point{{}}
		}
		for _, at := range slices.Backward(s.Points) {
			a := action{region, key.state.own, s.Op, uint8(s.Tag), at, m.intern(s.Record), first}
			if m.actions[a] == nil {
				m.actions[a] = &a
			}
			first = m.actions[a]
		}
	}
	m.plans[key] = first
	return first
}

// execute reports whether the action has succeeded.
func (m *model) execute(w *world, a *action) bool {
	r := &w.regions[a.region]
	switch a.op {
	case Append:
		if a.record.Number != r.own.Number+1 {
			return false
		}
		r.own = a.record
	case Flush:
		if r.own.Generation != a.own.Generation {
			return false
		}
		for n := range m.shards {
			u, _ := w.beginUpload(a.region, n, a.own) // it may have passed the fence just before that closed
			w.arrive(u)
		}
	case Close:
		r.closed = max(r.closed, uint8(a.own.Generation))
	case SetAside:
		m.setAside(r, a.own)
	default:
		return m.executeOn(&r.shards[a.at.Shard], a)
	}
	return true
}

func (m *model) executeOn(s *modelShard, a *action) bool {
	switch at := m.logs[a.at.Chain]; a.op {
	case End:
		return s.mode == ModeEnded && s.tag == a.tag || s.enter(ModeEnding, a.tag, ModeWriting, ModeEnded)
	case Resume:
		return s.enter(ModeWriting, a.tag, ModeEnding, ModeEnded, ModeFenced)
	case Follow:
		return s.enter(ModeFollowing, a.tag, ModeEnded, ModeFrozen)
	case Freeze:
		return s.enter(ModeFrozen, a.tag, ModeFollowing, ModeEnded)
	case Fence:
		return s.enter(ModeFenced, a.tag, s.mode)
	case Rewind:
		return s.rewind(a.tag, at)
	case Reset:
		return s.rewind(a.tag, s.bucket)
	case Drain:
		s.drain()
	case Sweep:
		s.lost = max(s.lost, uint8(a.own.Generation))
		if len(s.bucket) > len(at) && uint64(s.bucket[len(at)]>>3) < a.own.Generation {
			s.bucket = at
		}
	case Write:
		begins := s.mode != ModeWriting
		if begins && s.sealed != at || !s.enter(ModeWriting, a.tag, ModeFollowing, ModeFrozen) {
			return false
		}
		if begins && a.own.Forced { // readers ignore the lost history
			s.bucket, s.lost = s.bucket[:min(len(s.bucket), len(at))], uint8(a.own.Generation)
		}
	}
	return true
}

func (m *model) setAside(r *modelRegion, own *Record) {
	if uint64(r.setAside) >= own.Generation {
		return
	}
	r.setAside = uint8(own.Generation)
	for _, at := range own.Points {
		s := &r.shards[at.Shard]
		log := s.bucket + s.head
		r.lost |= writesIn(log[min(len(log), int(at.Seq)):])
		s.bucket = s.bucket[:min(len(s.bucket), int(at.Seq))]
	}
}

func (w *world) beginUpload(from, shard int, own *Record) (u upload, ok bool) {
	u = upload{w.regions[from].shards[shard].sealed, uint8(1 - from), uint8(shard), uint8(own.Generation)}
	return u, w.regions[u.to].closed < u.term
}

func (w *world) arrive(u upload) {
	switch s := &w.regions[u.to].shards[u.shard]; {
	case u.term < s.lost || strings.HasPrefix(s.bucket, u.log):
	case strings.HasPrefix(u.log, s.bucket) && !s.writes():
		s.bucket = u.log
	default:
		w.violation = "a bucket has two histories"
	}
}

func (w *world) String() (text string) {
	for _, r := range w.regions {
		text += fmt.Sprintf("%s: %s #%d in generation %d", r.own.Region, r.own.Phase, r.own.Number, r.own.Generation)
		for _, s := range r.shards {
			if s.mode != ModeAbsent {
				text += fmt.Sprintf(" [%v/%d %x+%x bucket %x]", s.mode, s.tag, s.sealed, s.head, s.bucket)
			}
		}
		text += "; "
	}
	return text
}
