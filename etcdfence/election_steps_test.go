package etcdfence

import (
	"context"
	"slices"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// This file lists what can happen next in a state of the election's enumeration.

// electionState is comparable. Equal parts have equal pointers, and never change.
type electionState struct {
	storage *electionStorage
	nodes   [3]*elector
	late    [2]lateRequest
	left    electionBudget
}

// lateRequest is a request, or its response, that is on its way while other things happen.
type lateRequest struct {
	request  *electionRequest
	response *electionResponse // nil: it has not reached etcd
	node     uint8
	awaited  bool
}

var timedOut = &electionResponse{err: context.DeadlineExceeded}

// expand passes each successor of s to reach. The functions for the steps take a copy of the state.
func (m *election) expand(s electionState) {
	m.passTime(s, -1)
	m.etcdSteps(s)
	for slot := range s.late {
		m.lateSteps(s, slot)
	}
	for i, n := range s.nodes {
		switch n.role {
		case roleReplica:
			m.replicaSteps(s, i)
			continue
		case roleCandidate:
			m.voteStep(s, i)
		case rolePrimary:
			m.leaseSteps(s, i)
			m.logSteps(s, i)
		case roleSigning:
			m.sendSteps(s, i, signatureKind)
		}
		m.crashSteps(s, i)
	}
}

// spend takes one from a budget, if it has any.
func spend(left *uint8) bool {
	if *left == 0 {
		return false
	}
	*left--
	return true
}

// passTime lets half a lease pass, by the fastest clock. A suspended node's monotonic clock does not advance.
func (m *election) passTime(s electionState, suspended int) {
	for i := range s.nodes {
		d := electionTTL / 2 * time.Duration(100-m.slower[i]) / 100
		by, event := instant{d, d}, "age"
		if i == suspended {
			by.mono, event = 0, "suspend"
		}
		m.onNode(&s, i, cause{event: event}, func(n *elector) { m.age(n, by) })
	}
	if suspended < 0 {
		m.reach(s, electionStep{"half a lease", "passes", ""})
	} else {
		m.reach(s, electionStep{s.nodes[suspended].id, "is suspended for", "half a lease"})
	}
}

func (m *election) etcdSteps(s electionState) {
	if next := s; s.storage.leaderLease != 0 { // at any time: early, when it expires, or never
		m.onStorage(&next, cause{event: "revoke"}, func(st *electionStorage) { m.setEtcd(st, st.etcd.Revoke(st.leaderLease)) })
		m.reach(next, electionStep{"etcd", "revokes", "the leader's lease"})
	}
	verb := "has space again"
	if !s.storage.full {
		if verb = "runs out of space"; !spend(&s.left.fills) {
			return
		}
	}
	m.onStorage(&s, cause{event: "fill"}, func(st *electionStorage) { st.full = !st.full })
	m.reach(s, electionStep{"etcd", verb, ""})
}

func (m *election) replicaSteps(s electionState, i int) {
	if next := s; s.left.campaigns[i] > 0 && spend(&next.left.reads) {
		m.onNode(&next, i, cause{event: "follow", storage: s.storage}, func(n *elector) { m.follow(n, s.storage) })
		m.reach(next, electionStep{s.nodes[i].id, "catches up", ""})
	}
	if s.storage.leaderLease == 0 && spend(&s.left.campaigns[i]) {
		m.onNode(&s, i, cause{event: "campaign", storage: s.storage}, func(n *elector) { m.campaign(n, s.storage) })
		m.reach(s, electionStep{s.nodes[i].id, "campaigns", ""})
	}
}

// grant gives a candidate its lease, or a primary another one.
func (m *election) grant(s *electionState, i int, id int64) {
	c := cause{event: "grant", number: id}
	m.onStorage(s, c, func(st *electionStorage) { m.setEtcd(st, st.etcd.Grant(id)) })
	m.onNode(s, i, c, func(n *elector) {
		n.leaving, n.lease = n.lease.id, lease{id: clientv3.LeaseID(id), ttl: electionTTL}
		if n.role == roleCandidate {
			n.lease.sent, n.renewal = electionNow, newRenewal(Candidate{NodeID: n.id}, n.lease)
		}
	})
}

func (m *election) voteStep(s electionState, i int) {
	if n := s.nodes[i]; n.wakes == 0 && !s.storage.full {
		if n.lease.id == 0 {
			m.grant(&s, i, int64(10*(i+1))+int64(s.left.campaigns[i]))
		}
		m.sendSteps(s, i, voteKind)
	}
}

func (m *election) leaseSteps(s electionState, i int) {
	n := s.nodes[i]
	if next := s; (!s.storage.full || n.leaving == 0) && spend(&next.left.renewals) {
		m.sendSteps(next, i, renewalKind)
	}
	if next := s; n.leaving == 0 && n.pending[renewalKind] == nil && !s.storage.full && spend(&next.left.newLeases) {
		m.grant(&next, i, int64(n.lease.id)+100)
		m.reach(next, electionStep{n.id, "replaces", "its lease"})
	}
	if next := s; spend(&next.left.suspensions) {
		m.passTime(next, i)
	}
	if spend(&s.left.stops) {
		m.onNode(&s, i, cause{event: "resign"}, (*elector).stepDown)
		m.reach(s, electionStep{n.id, "resigns", ""})
	}
}

func (m *election) logSteps(s electionState, i int) {
	n := s.nodes[i]
	if next := s; !n.serves() || spend(&next.left.writes) {
		m.sendSteps(next, i, appendKind)
	}
	if n.segment.Seq == 0 {
		if !n.serves() || n.applied.Seq == n.sealed.Seq || !spend(&s.left.segments) {
			return
		}
		m.onNode(&s, i, cause{event: "seal"}, func(n *elector) { n.segment = n.applied })
	}
	end := s.nodes[i].segment.Seq
	if end <= s.storage.uploaded || !m.awaitsUpload {
		m.sendSteps(s, i, trimKind)
	}
	if end > s.storage.uploaded { // nothing fences an upload
		m.onStorage(&s, cause{event: "upload", number: int64(end)}, func(st *electionStorage) { st.uploaded = end })
		m.reach(s, electionStep{n.id, "uploads", "a segment"})
	}
}

func (m *election) crashSteps(s electionState, i int) {
	if !spend(&s.left.stops) {
		return
	}
	alone := s
	m.onNode(&alone, i, cause{event: "crash"}, func(n *elector) { m.crash(n, nil) })
	m.reach(alone, electionStep{s.nodes[i].id, "crashes", ""})
	m.onNode(&s, i, cause{event: "crash", storage: s.storage}, func(n *elector) { m.crash(n, s.storage) })
	if s.nodes[i].pending[signatureKind] != nil {
		m.deliverSteps(s, i, signatureKind, "agent's signature, after a crash")
	}
}

func (m *election) sendSteps(s electionState, i int, kind requestKind) {
	if s.nodes[i].pending[kind] != nil {
		return
	}
	c := cause{event: "send", number: int64(kind)}
	if s.storage.full {
		c.event = "send to a full etcd"
	}
	m.onNode(&s, i, c, func(n *elector) { m.send(n, kind, s.storage.full) })
	m.deliverSteps(s, i, kind, kind.String())
}

// deliverSteps answers a new request at once, or makes it late.
func (m *election) deliverSteps(s electionState, i int, kind requestKind, what string) {
	n := s.nodes[i]
	if next := s; spend(&next.left.delays) {
		next.late[slices.Index(s.late[:], lateRequest{})] = lateRequest{request: n.pending[kind], node: uint8(i), awaited: true}
		if kind == signatureKind { // nothing depends on its response
			m.answer(&next, i, kind, timedOut)
		}
		m.reach(next, electionStep{n.id, "sends a late", what})
	}
	m.answer(&s, i, kind, m.arrive(&s, n.pending[kind]))
	m.reach(s, electionStep{n.id, "completes its", what})
}

func (m *election) lateSteps(s electionState, slot int) {
	l := s.late[slot]
	if l.request == nil {
		return
	}
	i, kind := int(l.node), l.request.kind
	if next := s; l.response == nil {
		next.late[slot].response = m.arrive(&next, l.request)
		m.reach(next, electionStep{s.nodes[i].id, "reaches etcd with its late", kind.String()})
	} else {
		m.answer(&next, i, kind, l.response)
		m.reach(next, electionStep{s.nodes[i].id, "gets the response to its late", kind.String()})
	}
	if l.awaited {
		m.answer(&s, i, kind, timedOut)
		m.reach(s, electionStep{s.nodes[i].id, "stops waiting for its late", kind.String()})
	}
}

func (m *election) answer(s *electionState, i int, kind requestKind, resp *electionResponse) {
	c := cause{event: "receive", number: int64(kind), response: resp}
	if kind == voteKind && resp.err != nil {
		c.storage = s.storage
	}
	m.onNode(s, i, c, func(n *elector) { m.receive(n, kind, resp, c.storage) })
}
