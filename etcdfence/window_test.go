package etcdfence

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/wal"
)

// This file enumerates the interleavings of the append protocol. The window and the transactions are the real ones.
// The goroutines of Term, the network and etcd are a model. Entry 1 is confirmed at the start.

const (
	modelEpoch = 7
	modelLast  = 4 // seq of the last entry
)

var (
	modelKeys  = newKeys("model", 0)
	modelSeqOf = map[string]uint64{}
	// The entries by seq: the term's own, and those of another history with the same epoch.
	modelOurs, modelOthers [modelLast + 1]modelEntry
)

type modelEntry struct {
	*wal.Entry
	value string
}

func init() {
	var before wal.Position
	for seq := uint64(1); seq <= modelLast; seq++ {
		ours, other := before.Next(wal.KindEffects, modelEpoch, 0, nil), before.Next(wal.KindEffects, modelEpoch, int64(seq%2*2)-1, nil)
		modelOurs[seq], modelOthers[seq] = modelEntry{ours, string(wal.Encode(nil, ours))}, modelEntry{other, string(wal.Encode(nil, other))}
		before, modelSeqOf[modelKeys.entry(seq)] = ours.Position(), seq
	}
}

// modelFaults is how often each may happen. Requests and answers are reordered in any case.
type modelFaults struct{ timeouts, trims, fences, restores, replacements uint8 }

type modelSetup struct {
	modelFaults
	limit  int64  // of the head, in entries
	pieces uint64 // the entry that is stored in a piece first, as a spilled one is stored in an object; 0: none
}

type modelEtcd struct {
	fenced    bool
	log       [modelLast + 1]*modelEntry
	piece     bool
	sealedSeq uint64
	sealedRev int64
}

type modelPhase uint8

const (
	phaseQueued modelPhase = iota
	phaseReady
	phaseRequest // is on its way
	phaseAnswer  // is on its way
	phaseOvertook
	phaseDone
)

// modelSender is the goroutine of one entry.
type modelSender struct {
	phase     modelPhase
	needPiece bool
	request   appendRequest
	answer    modelEtcd // what the request saw
	succeeded bool
}

// modelState is comparable, so that each state is visited once.
type modelState struct {
	left    modelFaults
	etcd    modelEtcd
	senders [modelLast + 1]modelSender
	strays  [2]appendRequest // timed out, and may still arrive
	stored  [modelLast + 1]bool
	damaged bool // etcd was restored or changed
	ended   bool

	// The window.
	tail    uint64
	sealed  sealedAt
	flights uint64
	resent  [modelLast + 1]bool
}

func (s *modelState) window() *window {
	w := &window{sealed: s.sealed, tail: modelOurs[s.tail].Position(), identity: wal.Identity([]byte(modelOurs[s.tail].value))}
	for seq := s.sealed.Seq + 1; seq <= s.tail; seq++ {
		w.head.add(seq, 1)
	}
	for seq := s.tail + 1; seq <= s.tail+s.flights; seq++ {
		w.add(modelOurs[seq].Position(), 1, wal.Identity([]byte(modelOurs[seq].value)))
		w.flight(seq).predecessorResent = s.resent[seq]
	}
	return w
}

// change applies f to the window.
func (s *modelState) change(f func(*window)) {
	w := s.window()
	f(w)
	s.tail, s.sealed, s.flights, s.resent = w.tail.Seq, w.sealed, uint64(len(w.flights)), [modelLast + 1]bool{}
	for _, f := range w.flights {
		s.resent[f.at.Seq] = f.predecessorResent
	}
}

func (e *modelEtcd) pointer() sealedAt { return sealedAt{Sealed{Seq: e.sealedSeq}, e.sealedRev} }

func (e *modelEtcd) leaderRev() int64 {
	if e.fenced {
		return 0
	}
	return modelEpoch
}

// holds evaluates a comparison as etcd does.
func (e *modelEtcd) holds(c *pb.Compare) bool {
	var rev int64
	var value string
	switch key := string(c.Key); {
	case key == modelKeys.leader:
		rev = e.leaderRev()
	case key == modelKeys.sealed:
		rev = e.sealedRev
	case strings.HasPrefix(key, modelKeys.pieces):
		if e.piece {
			rev = 1
		}
	case e.log[modelSeqOf[key]] != nil:
		rev, value = 1, e.log[modelSeqOf[key]].value
	}
	order := int(rev - c.GetCreateRevision() - c.GetModRevision())
	if c.Target == pb.Compare_VALUE {
		if rev == 0 {
			return false
		}
		order = strings.Compare(value, string(c.GetValue()))
	}
	return c.Result == pb.Compare_EQUAL && order == 0 || c.Result == pb.Compare_GREATER && order > 0 || c.Result == pb.Compare_LESS && order < 0
}

type model struct {
	modelSetup
	cmps     map[appendRequest][]clientv3.Cmp
	onPath   map[modelState]bool // of all states visited
	verdicts map[verdict]bool
}

// arrive runs a request in etcd.
func (m *model) arrive(s *modelState, r appendRequest) (succeeded bool, err error) {
	seq := r.at.Seq
	if m.cmps[r] == nil {
		after := ""
		if seq == m.pieces && !r.piece {
			after = modelKeys.piece(seq, 0)
		}
		m.cmps[r], _, _ = modelKeys.appendTxn(r, modelEpoch, clientv3.OpPut("k", ""), after).Txn()
	}
	if slices.ContainsFunc(m.cmps[r], func(c clientv3.Cmp) bool { return !s.etcd.holds(c.GetCompare()) }) {
		return false, nil
	}
	switch e := &s.etcd; {
	case e.fenced:
		return true, fmt.Errorf("entry %d was stored after the fence", seq)
	case seq <= e.sealedSeq || e.log[seq] != nil:
		return true, fmt.Errorf("entry %d was stored twice", seq)
	case seq-1 > e.sealedSeq && e.log[seq-1] != &modelOurs[seq-1]:
		return true, fmt.Errorf("entry %d was stored without its predecessor", seq)
	case int64(seq-e.sealedSeq) > m.limit && !s.damaged:
		return true, fmt.Errorf("entry %d exceeds the head's limit", seq)
	case r.piece:
		e.piece = true
	case seq == m.pieces && !e.piece:
		return true, fmt.Errorf("entry %d was stored without its piece", seq)
	default:
		e.log[seq], s.stored[seq] = &modelOurs[seq], true
	}
	return true, nil
}

// receive is Term.answered.
func (m *model) receive(s *modelState, seq uint64) (err error) {
	sender := s.senders[seq]
	pointer := sender.answer.pointer()
	a := appendAnswer{succeeded: sender.succeeded, leaderRev: sender.answer.leaderRev(), sealed: &pointer}
	if e := sender.answer.log[seq]; e != nil {
		a.entry = e.Entry
	}
	var v verdict
	s.change(func(w *window) { v, err = w.settle(sender.request, modelEpoch, a) })
	m.verdicts[v] = true
	next := modelSender{phase: phaseReady, needPiece: sender.needPiece}
	switch {
	case v == committed && sender.needPiece:
		next.needPiece = false
	case v == committed && s.tail < seq:
		return fmt.Errorf("entry %d is committed, but the tail is %d", seq, s.tail)
	case v == committed:
		next.phase = phaseDone
	case v == overtook:
		next.phase = phaseOvertook
	case v == fencedOff && !s.etcd.fenced, v == impossible && !s.damaged:
		return fmt.Errorf("the term ended without cause: %v", err)
	case v != askAgain:
		s.ended = true
	}
	s.senders[seq] = next
	if i := slices.Index(s.stored[1:s.tail+1], false); i >= 0 {
		return fmt.Errorf("entry %d is confirmed, but was never stored", i+1)
	}
	return nil
}

// modelStep is something that can happen next. It changes a copy of the state.
type modelStep struct {
	name string
	seq  uint64
	do   func(*modelState) error
}

// senderSteps are the steps of one entry.
func (m *model) senderSteps(s *modelState, w *window, seq uint64) (steps []modelStep) {
	step := func(name string, do func(*modelState, *modelSender) error) {
		steps = append(steps, modelStep{name, seq, func(s *modelState) error { return do(s, &s.senders[seq]) }})
	}
	phase := s.senders[seq].phase
	switch {
	case phase == phaseRequest:
		step("arrives", func(s *modelState, me *modelSender) (err error) {
			me.phase = phaseAnswer
			if me.succeeded, err = m.arrive(s, me.request); !me.succeeded {
				me.answer = modelEtcd{fenced: s.etcd.fenced, sealedSeq: s.etcd.sealedSeq, sealedRev: s.etcd.sealedRev}
				me.answer.log[seq] = s.etcd.log[seq]
			}
			return err
		})
	case s.ended:
	case phase == phaseQueued:
		if w.end().Seq == seq-1 && !s.senders[seq-1].needPiece && w.reserved() < m.limit && (seq != m.pieces || w.idle()) {
			step("begins", func(s *modelState, me *modelSender) error {
				s.flights++
				*me = modelSender{phase: phaseReady, needPiece: seq == m.pieces}
				return nil
			})
		}
	case phase == phaseReady, phase == phaseOvertook && w.mayResend(seq):
		step("is sent", func(s *modelState, me *modelSender) error {
			me.phase = phaseDone
			s.change(func(w *window) {
				if r, ok := w.request(seq, me.needPiece); ok {
					me.phase, me.request = phaseRequest, r
				}
			})
			return nil
		})
	case phase == phaseAnswer:
		step("is answered", func(s *modelState, _ *modelSender) error { return m.receive(s, seq) })
	}
	if (phase == phaseRequest || phase == phaseAnswer) && s.left.timeouts > 0 && !s.ended {
		step("times out", func(s *modelState, me *modelSender) error {
			if s.left.timeouts--; phase == phaseRequest {
				s.strays[s.left.timeouts] = me.request
			}
			*me = modelSender{phase: phaseReady, needPiece: me.needPiece}
			return nil
		})
	}
	return steps
}

// faultSteps are the steps that need not happen.
func (m *model) faultSteps(s *modelState) (steps []modelStep) {
	step := func(name string, seq uint64, do func(*modelState)) {
		steps = append(steps, modelStep{name, seq, func(s *modelState) error { do(s); return nil }})
	}
	for i, r := range s.strays {
		if r.at.Seq != 0 {
			steps = append(steps, modelStep{"arrives late", r.at.Seq, func(s *modelState) error {
				s.strays[i] = appendRequest{}
				_, err := m.arrive(s, r)
				return err
			}})
		}
	}
	e := s.etcd
	if s.left.trims > 0 && !e.fenced && e.sealedRev == s.sealed.rev && e.log[s.tail] != nil {
		step("is trimmed", s.tail, func(s *modelState) {
			s.left.trims--
			clear(s.etcd.log[:s.tail+1])
			s.etcd.sealedSeq, s.etcd.sealedRev, s.etcd.piece = s.tail, e.sealedRev+1, e.piece && m.pieces > s.tail
		})
	}
	if e.sealedRev > s.sealed.rev {
		step("is known to be trimmed", e.sealedSeq, func(s *modelState) { s.change(func(w *window) { w.adopt(e.pointer()) }) })
	}
	if s.left.fences > 0 {
		step("is the tail at the fence", s.tail, func(s *modelState) { s.left.fences, s.etcd.fenced = 0, true })
	}
	for seq := uint64(1); seq <= modelLast; seq++ {
		if e.log[seq] != nil && s.left.restores > 0 {
			step("is lost in a restore", seq, func(s *modelState) {
				s.left.restores, s.damaged, s.etcd.piece = 0, true, e.piece && m.pieces < seq
				clear(s.etcd.log[seq:])
			})
		}
		if e.log[seq] != nil && s.left.replacements > 0 {
			step("is replaced", seq, func(s *modelState) {
				s.left.replacements, s.damaged = 0, true
				clear(s.etcd.log[seq:])
				s.etcd.log[seq] = &modelOthers[seq]
			})
		}
	}
	return steps
}

// visit explores everything that can follow s. Its error lists the steps backwards.
func (m *model) visit(s modelState) error {
	if onPath, seen := m.onPath[s]; onPath {
		return errors.New("requests are repeated without end")
	} else if seen {
		return nil
	}
	m.onPath[s] = true
	defer func() { m.onPath[s] = false }()
	w := s.window()
	var steps []modelStep
	for seq := uint64(2); seq <= modelLast; seq++ {
		steps = append(steps, m.senderSteps(&s, w, seq)...)
	}
	if full := s.flights == 0 && w.reserved() >= m.limit; len(steps) == 0 && !s.ended && s.tail < modelLast && !full {
		return errors.New("no append can continue")
	}
	for _, step := range append(steps, m.faultSteps(&s)...) {
		next := s
		err := step.do(&next)
		if err == nil {
			err = m.visit(next)
		}
		if err != nil {
			return fmt.Errorf("%w\n\tafter entry %d %s", err, step.seq, step.name)
		}
	}
	return nil
}

func explore(setup modelSetup) (*model, error) {
	m := &model{modelSetup: setup, cmps: map[appendRequest][]clientv3.Cmp{}, onPath: map[modelState]bool{}, verdicts: map[verdict]bool{}}
	s := modelState{left: setup.modelFaults, tail: 1, etcd: modelEtcd{sealedRev: 1}}
	s.etcd.log[1], s.stored[1], s.sealed = &modelOurs[1], true, s.etcd.pointer()
	return m, m.visit(s)
}

var modelSetups = map[string]modelSetup{
	"lost and late requests": {modelFaults{timeouts: 2}, modelLast, 0},
	"trims":                  {modelFaults{timeouts: 1, trims: 1}, modelLast, 0},
	"a full head":            {modelFaults{timeouts: 1, trims: 2}, 2, 0},
	"a large entry":          {modelFaults{timeouts: 1, trims: 1, fences: 1, restores: 1}, modelLast, 3},
	"the end of the term":    {modelFaults{timeouts: 1, fences: 1}, modelLast, 0},
	"a restore":              {modelFaults{timeouts: 1, restores: 1}, modelLast, 0},
	"another history":        {modelFaults{trims: 1, replacements: 1}, modelLast, 0},
}

// In every interleaving the log has no hole, stays within its limit and takes nothing after the fence. Only stored
// entries are confirmed, the term ends only for a reason, and the appends neither stall nor repeat forever.
func TestAppendInterleavings(t *testing.T) {
	reached := map[verdict]bool{}
	for name, setup := range modelSetups {
		m, err := explore(setup)
		if err != nil {
			t.Errorf("%s: %v", name, err)
		}
		t.Logf("%s: %d states", name, len(m.onPath))
		for v := range m.verdicts {
			reached[v] = true
		}
	}
	if len(reached) != int(impossible) {
		t.Errorf("only the verdicts %v were reached", reached)
	}
}
