package etcdfence

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"

	"github.com/redoubtdb/redoubt/test/sim/memetcd"
)

// This file searches the states of the election breadth first, so a violation comes with its shortest history.
// Many states share a node or a storage, so each change to one of those is computed once.

// election is one search.
type election struct {
	electionSetup
	t            *testing.T
	ctx          context.Context
	shard        *Shard
	kv           scriptedKV
	awaitsUpload bool
	fresh        [3]*elector

	electors     interned[elector, elector]
	storages     interned[electionStorage, electionStorage]
	requests     interned[electionRequest, electionRequest]
	responses    interned[electionResponse, electionResponse]
	etcds        interned[string, memetcd.State]
	txnRequests  interned[string, pb.TxnRequest]
	txnResponses interned[string, pb.TxnResponse]

	nodeChanges    map[cause]*elector
	storageChanges map[cause]*electionStorage
	arrivals       map[arrival]arrivalResult

	reach func(electionState, electionStep) // takes the successors that expand finds
}

// interned gives values with the same key one pointer.
type interned[K comparable, V any] map[K]*V

func (in *interned[K, V]) of(key K, v *V) *V {
	if known := (*in)[key]; known != nil {
		return known
	}
	if *in == nil {
		*in = interned[K, V]{}
	}
	(*in)[key] = v
	return v
}

func (m *election) encode(message proto.Message) string {
	b, err := proto.Marshal(message)
	if err != nil {
		m.t.Fatal(err)
	}
	return string(b)
}

// cause is everything that a change depends on.
type cause struct {
	event    string
	number   int64
	node     *elector
	storage  *electionStorage
	response *electionResponse
}

func (m *election) onNode(s *electionState, i int, c cause, change func(*elector)) {
	c.node = s.nodes[i]
	if s.nodes[i] = m.nodeChanges[c]; s.nodes[i] == nil {
		n := *c.node
		m.inShard(&n, change)
		s.nodes[i] = m.electors.of(n, &n)
		m.nodeChanges[c] = s.nodes[i]
	}
}

func (m *election) onStorage(s *electionState, c cause, change func(*electionStorage)) {
	c.storage = s.storage
	if s.storage = m.storageChanges[c]; s.storage == nil {
		st := *c.storage
		change(&st)
		s.storage = m.storages.of(st, &st)
		m.storageChanges[c] = s.storage
	}
}

type arrival struct {
	storage *electionStorage
	request *electionRequest
}

type arrivalResult struct {
	storage  *electionStorage
	response *electionResponse
}

func (m *election) arrive(s *electionState, r *electionRequest) *electionResponse {
	result, known := m.arrivals[arrival{s.storage, r}]
	if !known {
		st := *s.storage
		resp := m.execute(&st, r)
		result = arrivalResult{m.storages.of(st, &st), m.responses.of(resp, &resp)}
		m.arrivals[arrival{s.storage, r}] = result
	}
	s.storage = result.storage
	return result.response
}

type electionStep struct{ subject, verb, object string }

func (s electionStep) String() string {
	return strings.TrimSpace(s.subject + " " + s.verb + " " + s.object)
}

// start returns a new shard, in which node a has become the primary unless the setup says otherwise.
func (m *election) start() electionState {
	for i, id := range []string{"a", "b", "c"} {
		m.fresh[i] = m.electors.of(elector{id: id}, &elector{id: id})
	}
	_ = m.shard.Initialize(m.ctx, Sealed{}) // errCaptured
	etcd, _, err := memetcd.State{}.Txn(m.kv.captured)
	if err != nil {
		m.t.Fatal(err)
	}
	s := electionState{storage: &electionStorage{etcd: &etcd}, nodes: m.fresh, left: m.electionBudget}
	if m.noPrimary {
		return s
	}
	s.left.campaigns[0]++
	for _, want := range []string{"a campaigns", "a completes its vote", "a completes its append"} {
		m.reach = func(next electionState, step electionStep) {
			if step.String() == want {
				s = next
			}
		}
		m.expand(s)
	}
	if !s.nodes[0].serves() {
		m.t.Fatalf("the first campaign has failed: %+v", s.nodes[0])
	}
	return s
}

// simplify removes what cannot matter any more: a response that no node awaits, and what a node knows of
// its predecessor if it will not vote again. After the last vote there can be no successor, so only the log matters.
func (m *election) simplify(s *electionState) {
	mayVote := false
	for slot := range s.late {
		l := &s.late[slot]
		if l.awaited = l.awaited && s.nodes[l.node].pending[l.request.kind] != nil; !l.awaited && l.response != nil {
			*l = lateRequest{}
		}
		mayVote = mayVote || l.request != nil && l.request.kind == voteKind
	}
	for i, n := range s.nodes {
		switch {
		case n.role == roleCandidate || s.left.campaigns[i] > 0:
			mayVote = true
		case n.role == roleReplica:
			s.nodes[i] = m.fresh[i]
		case n.before != predecessor{}:
			m.onNode(s, i, cause{event: "forget"}, func(*elector) { m.shard.forgetPredecessor() })
		}
	}
	if s.left.campaigns == [3]uint8{} {
		s.left.reads = 0
	}
	if !mayVote {
		s.left = electionBudget{writes: s.left.writes, segments: s.left.segments}
	}
}

// violation is "" if the state keeps the invariants.
func (s *electionState) violation() string {
	if s.storage.violation != "" {
		return s.storage.violation
	}
	for _, n := range s.nodes {
		switch {
		case n.violation != "":
			return n.violation
		case n.serves() && n.epoch != s.storage.epoch:
			return n.id + " still serves after its successor was elected"
		case n.applied != s.storage.log[n.applied.Seq]:
			return n.id + " has confirmed an entry that is not in the log"
		}
	}
	return ""
}

// exploreElection returns the number of states, or the first violation.
func exploreElection(t *testing.T, setup electionSetup) (states int, err error) {
	m := &election{
		electionSetup: setup, t: t, ctx: context.Background(), awaitsUpload: sealerAwaitsUpload(t),
		nodeChanges: map[cause]*elector{}, storageChanges: map[cause]*electionStorage{}, arrivals: map[arrival]arrivalResult{},
	}
	m.shard = newElectionShard(&m.kv)
	type visit struct {
		state electionState
		step  electionStep
		from  *visit
	}
	first := &visit{state: m.start()}
	queue, seen := []*visit{first}, map[electionState]bool{first.state: true}
	var served [3]bool // in its last campaign
	m.reach = func(s electionState, step electionStep) {
		if violation := s.violation(); violation != "" && err == nil {
			history := []string{step.String()}
			for v := queue[0]; v != first; v = v.from {
				history = append(history, v.step.String())
			}
			slices.Reverse(history)
			err = fmt.Errorf("%s, after:\n\t%s", violation, strings.Join(history, "\n\t"))
		}
		if m.simplify(&s); !seen[s] {
			seen[s], queue = true, append(queue, &visit{s, step, queue[0]})
		}
	}
	for ; len(queue) > 0 && err == nil; queue = queue[1:] {
		s := queue[0].state
		for i, n := range s.nodes {
			served[i] = served[i] || n.serves() && s.left.campaigns[i] == 0
		}
		m.expand(s)
	}
	for i, n := range m.fresh {
		if err == nil && setup.campaigns[i] > 0 && !served[i] {
			err = fmt.Errorf("%s never becomes the primary", n.id)
		}
	}
	return len(seen), err
}
