package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/etcd/locality"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/internal/sys/cadence"
	"github.com/redoubtdb/redoubt/relay/channel"
)

const (
	// probeEvery is the interval at which a node measures its distance to etcd's members.
	probeEvery = 2 * time.Second
	// firstProbesEvery is the interval until there are enough samples for a distance.
	firstProbesEvery = 100 * time.Millisecond
)

// placement is the state with which a node keeps the primary near etcd's leader. Package locality decides.
// The zero value is ready.
type placement struct {
	sharded atomic.Bool // nodes of other shards are registered
	unfit   unfitNodes

	mu          sync.Mutex
	etcd        etcdfence.Members // as last probed
	distance    locality.Distance
	decision    locality.Decision     // zero unless the node is the primary
	lastPrimary string                // ID
	requests    [2]etcdfence.Handover // the last one of each of the two latest epochs that had any, newest first
	yieldedIn   int64                 // the epoch after which the node last gave another a head start
	yieldUntil  time.Time
	granted     int64 // the last request of a deposed primary for a head start
	grantedAt   time.Time
}

// heard records a request for a planned failover. Two watches deliver them, so they may repeat.
func (p *placement) heard(h etcdfence.Handover) {
	if h.Unfit != "" {
		p.unfit.add(h.Unfit)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	switch last := p.requests[0]; {
	case h.Epoch == last.Epoch:
		p.requests[0] = h
	case h.Epoch == p.requests[1].Epoch:
		p.requests[1] = h
	default:
		p.requests = [2]etcdfence.Handover{h, last}
	}
}

// request returns the last request that was made in an epoch, or nil. The mutex is held.
func (p *placement) request(epoch int64) *etcdfence.Handover {
	for _, h := range p.requests {
		if h.Epoch == epoch && epoch != 0 {
			return &h
		}
	}
	return nil
}

// sawPrimary records who leads, and returns who did before.
func (p *placement) sawPrimary(id string) (before string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	before, p.lastPrimary = p.lastPrimary, id
	return before
}

// originOf classifies the term of a node by the last requests of the previous term and of its own; nil: none.
func originOf(id string, previous, own *etcdfence.Handover) locality.Origin {
	switch {
	case own != nil && own.Cause == etcdfence.CausePin:
		return locality.Named
	case previous == nil || previous.Cause == etcdfence.CausePin:
		return locality.Elected
	case previous.Cause == etcdfence.CausePlacement:
		return locality.Moved
	case previous.Cause == etcdfence.CauseOperator && previous.To == id:
		return locality.Named
	}
	return locality.Requested
}

// measureEtcd keeps the node's distance to etcd's leader current until ctx ends.
func (n *Node) measureEtcd(ctx context.Context) error {
	if n.cfg.EmbeddedEtcd {
		return nil
	}
	var meter locality.Meter
	for answered := 0; ; {
		members := n.shard.ProbeMembers(ctx)
		distance := meter.Add(members.Leader, members.RTT)
		n.placement.mu.Lock()
		n.placement.etcd, n.placement.distance = members, distance
		n.placement.mu.Unlock()
		wait := probeEvery
		if len(members.RTT) > 0 && answered < locality.MinSamples {
			answered, wait = answered+1, firstProbesEvery
		}
		if backoff.Sleep(ctx, wait) != nil {
			return ctx.Err()
		}
	}
}

// describePlacement is the node's part of its registration.
func (n *Node) describePlacement() etcdfence.NodePlacement {
	p := &n.placement
	p.mu.Lock()
	defer p.mu.Unlock()
	return etcdfence.NodePlacement{
		Follows: n.settings.followEtcdLeader.Load(), EtcdLeader: p.distance.Leader, RTT: p.distance.RTT,
		Reason: string(p.decision.Reason), Nearer: p.decision.Nearer,
	}
}

// localityOf translates a registration.
func localityOf(i etcdfence.NodeInfo) locality.Node {
	return locality.Node{
		ID: i.ID, AZ: i.AZ, Version: fmt.Sprint(i.Version, "/", i.Reads), Started: i.Started, Replica: i.Role == RoleReplica.String() && !i.Indexing && i.Unreliability() == 0,
		Applied: i.Applied, Distance: locality.Distance{Leader: i.Placement.EtcdLeader, RTT: i.Placement.RTT},
	}
}

// localityOfPeers translates the registrations of the shard's other nodes.
func (n *Node) localityOfPeers() (peers []locality.Node) {
	for _, i := range n.replicas() {
		peer := localityOf(i)
		peer.Unfit = n.placement.unfit.has(i.ID) || i.ObjectStorage == objectStorageAway
		peers = append(peers, peer)
	}
	return peers
}

// headStartLeft is how much longer a replica that could campaign leaves the shard to one that is nearer to etcd's
// leader or more reliable, or to a deposed primary that would otherwise reload. It does so once after each term.
func (n *Node) headStartLeft(lastEpoch int64) time.Duration {
	lastChoice := n.repair.Yield(lastEpoch, n.timekeeper.Describe())
	deposed, asked := n.shard.HeadStart()
	p := &n.placement
	p.mu.Lock()
	defer p.mu.Unlock()
	request := p.request(lastEpoch)
	named := request != nil && request.To == n.cfg.NodeID
	if deposed == n.cfg.NodeID {
		return 0
	}
	if deposed != "" && !named {
		if p.granted != asked {
			p.granted, p.grantedAt = asked, time.Now()
		}
		if left := keptHeadStartLeft(time.Since(p.grantedAt), deposed, n.replicas()); left > 0 {
			return left
		}
	}
	if !named && lastChoice > 0 {
		return lastChoice
	}
	if !locality.Yields(locality.Election{
		Self: locality.Node{AZ: n.cfg.AZ, Distance: p.distance, Unfit: p.unfit.has(n.cfg.NodeID)}, Peers: n.localityOfPeers(), Predecessor: p.lastPrimary,
		Named: named, Sharded: p.sharded.Load(),
	}) {
		return 0
	}
	if p.yieldedIn != lastEpoch || p.yieldUntil.IsZero() {
		p.yieldedIn, p.yieldUntil = lastEpoch, time.Now().Add(locality.HeadStart)
	}
	return time.Until(p.yieldUntil)
}

// followEtcdLeader publishes why the primary is where it is, and moves it if it should, until ctx ends.
func (n *Node) followEtcdLeader(ctx context.Context, epoch, previousEpoch int64) {
	p := &n.placement
	publish := func(d locality.Decision) {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.decision = d
	}
	defer publish(locality.Decision{})

	var predecessor locality.Node
	id, peers := p.sawPrimary(n.cfg.NodeID), n.localityOfPeers()
	if i := slices.IndexFunc(peers, func(peer locality.Node) bool { return peer.ID == id }); i >= 0 {
		predecessor = peers[i]
	}
	f := n.placementFacts(epoch, previousEpoch)
	term := locality.NewTerm(time.Now(), f.EtcdTerm)
	for {
		f.Predecessor = predecessor
		d := term.Review(time.Now(), f)
		publish(d)
		if d.Reason == locality.Moving {
			n.requestMove(ctx, epoch, d.Nearer)
		}
		if cadence.Sleep(ctx, locality.ReviewEvery) != nil {
			return
		}
		if d.Reason == locality.Settling {
			n.awaitRunningScript()
		}
		pinned := f.Origin == locality.Named
		if f = n.placementFacts(epoch, previousEpoch); pinned {
			f.Origin = locality.Named // even if a later request has replaced the pin, and then failed
		}
	}
}

// awaitRunningScript returns when the script that is running, if any, has ended. A failover would abort it.
func (n *Node) awaitRunningScript() {
	n.engine.Lock()
	defer n.engine.Unlock()
}

func (n *Node) placementFacts(epoch, previousEpoch int64) locality.Facts {
	_, outage := n.store.Outage()
	f := locality.Facts{
		Enabled: n.settings.followEtcdLeader.Load() && !n.repair.Irreplaceable() && !n.timekeeper.Describe().Outvoted(), Sharded: n.placement.sharded.Load(),
		Self: localityOf(n.describe()), Peers: n.localityOfPeers(), StoreHealthy: !outage,
	}
	p := &n.placement
	p.mu.Lock()
	defer p.mu.Unlock()
	f.Origin = originOf(n.cfg.NodeID, p.request(previousEpoch), p.request(epoch))
	f.EtcdTerm, f.EtcdHealthy = p.etcd.RaftTerm, p.etcd.Healthy
	return f
}

// requestMove asks for a planned failover through etcd, as an operator does, so that all replicas learn of it.
func (n *Node) requestMove(ctx context.Context, epoch int64, to string) {
	n.log.Info("moving the primary nearer to etcd's leader", "to", to)
	rctx, cancel := context.WithTimeout(ctx, locality.ReviewEvery) // the decision is only good for so long
	defer cancel()
	err := tryPort(rctx, n.cfg.dialer(), n.replicas(), to)
	if err == nil {
		err = n.shard.RequestHandover(rctx, etcdfence.Handover{To: to, Epoch: epoch, Cause: etcdfence.CausePlacement})
	}
	if err != nil && ctx.Err() == nil {
		n.log.Warn("cannot move the primary nearer to etcd's leader", "to", to, "err", err)
	}
}

// tryPort connects to a replica. One behind a packet filter follows the log as usual, but could serve no client.
func tryPort(ctx context.Context, dialer channel.Dialer, replicas []etcdfence.NodeInfo, id string) error {
	i := slices.IndexFunc(replicas, func(n etcdfence.NodeInfo) bool { return n.ID == id })
	if i < 0 {
		return errors.New("the replica has left")
	}
	conn, err := dialer.DialContext(ctx, "tcp", replicas[i].Address)
	if err != nil {
		return err
	}
	return conn.Close()
}
