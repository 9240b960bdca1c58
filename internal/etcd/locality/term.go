package locality

import (
	"slices"
	"time"
)

const (
	// ReviewEvery is the interval at which Term.Review must be called.
	ReviewEvery = time.Second
	// Settle is how long the same move must have been possible, with the same nodes and no election in etcd.
	Settle = 10 * time.Second
	// Cooldown is how long a primary stays after a move.
	Cooldown = time.Minute
	// longCooldown applies instead if etcd has had no election since: then the measurements disagree with each
	// other, or the move has failed.
	longCooldown = 10 * time.Minute
)

// Origin is how a primary got its term.
type Origin int

// The origins.
const (
	Elected   Origin = iota // nobody asked for the failover
	Named                   // an operator chose this node
	Requested               // an operator or a control plane wanted the primary off its predecessor
	Moved                   // the predecessor asked, to be near etcd's leader
)

// Facts are what a primary knows at one moment.
type Facts struct {
	Enabled bool // follow-etcd-leader
	Origin  Origin
	Sharded bool // as in Election

	Self        Node // Applied is the last committed entry
	Peers       []Node
	Predecessor Node // the last primary, as of the beginning of this term

	EtcdTerm     uint64 // raft's
	EtcdHealthy  bool
	StoreHealthy bool
}

// Decision says why the primary is where it is.
type Decision struct {
	Reason Reason
	Nearer string // ID of a node that is nearer to etcd's leader; "": there is none
}

// Term decides, during one term of a primary, whether it should move.
type Term struct {
	began     time.Time
	etcdTerm  uint64    // at the beginning
	committed [2]uint64 // at the last two reviews, oldest first
	pending   move
}

// move is a move that has been possible since some time. The zero value is none.
type move struct {
	to       string
	etcdTerm uint64
	peers    []Node
	since    time.Time
}

// NewTerm begins a term.
func NewTerm(now time.Time, etcdTerm uint64) *Term { return &Term{began: now, etcdTerm: etcdTerm} }

// Review decides. With the reason Moving, the caller requests a planned failover to Nearer. If the term continues
// regardless, the next such decision comes after another Settle.
func (t *Term) Review(now time.Time, f Facts) Decision {
	d := t.decide(now, f)
	t.committed = [2]uint64{t.committed[1], f.Self.Applied}
	sameProcess := func(a, b Node) bool { return a.ID == b.ID && a.Started.Equal(b.Started) }
	switch p := t.pending; {
	case d.Reason != Settling:
		t.pending = move{}
	case p.to != d.Nearer || p.etcdTerm != f.EtcdTerm || !slices.EqualFunc(p.peers, f.Peers, sameProcess):
		t.pending = move{d.Nearer, f.EtcdTerm, f.Peers, now}
	case now.Sub(p.since) >= Settle:
		t.pending, d.Reason = move{}, Moving
	}
	return d
}

// decide returns Settling if nothing speaks against a move at this moment.
func (t *Term) decide(now time.Time, f Facts) Decision {
	if !f.Self.Distance.Known() {
		return Decision{Reason: Unmeasured}
	}
	vacated := func(p Node) bool {
		return f.Origin == Requested && p.ID == f.Predecessor.ID && p.Started.Equal(f.Predecessor.Started)
	}
	to, found := nearest(f.Self, f.Peers, func(p Node) bool { return !vacated(p) && !p.Unfit })
	if !found {
		if to, found = nearest(f.Self, f.Peers, func(Node) bool { return true }); !found {
			return Decision{Reason: Nearest}
		}
	}
	cooldown := Cooldown
	if f.EtcdTerm == t.etcdTerm {
		cooldown = longCooldown
	}
	d := Decision{Nearer: to.ID}
	switch {
	case f.Origin == Named:
		d.Reason = Pinned
	case f.Sharded:
		d.Reason = Sharded
	case !f.Enabled:
		d.Reason = Disabled
	case vacated(to) && !to.Unfit:
		d.Reason = Vacated
	case slices.ContainsFunc(f.Peers, func(p Node) bool { return p.Version != f.Self.Version }):
		d.Reason = Upgrading
	case slices.ContainsFunc(f.Peers, func(p Node) bool { return !p.Replica }):
		d.Reason = Loading
	case !f.EtcdHealthy:
		d.Reason = EtcdUnhealthy
	case !f.StoreHealthy:
		d.Reason = StoreUnhealthy
	case to.Unfit:
		d.Reason = Unfit
	case to.Applied < t.committed[0]: // a node reports its position once a second
		d.Reason = Lagging
	case f.Origin == Moved && now.Sub(t.began) < cooldown:
		d.Reason = CoolingDown
	default:
		d.Reason = Settling
	}
	return d
}
