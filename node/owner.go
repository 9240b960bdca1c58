package node

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/sys/cadence"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/snapshot/ownership"
)

const (
	// ownerCheckEvery is how often a node checks that the shard's objects are still its cluster's. The sealer
	// checks independently: when a term begins, and before each upload and each trim.
	ownerCheckEvery = 30 * time.Second
	// ownerTick is how often a node decides whether that check is due.
	ownerTick = time.Second
)

func (n *Node) ownership() ownership.Shard {
	return ownership.Shard{Etcd: n.shard, Objects: n.segments, By: "node " + n.cfg.NodeID}
}

// disown says that the sealer has found another owner; the node ends then.
func (n *Node) disown(err error) {
	select {
	case n.disowned <- err:
	default: // was said already
	}
}

// watchOwner ends the node when another cluster has taken the shard's objects over,
// also one that has nothing to seal: it would answer from what is past. What it has
// acknowledged stays in etcd. Its requests also reveal an outage of object storage, and the end of one.
//
// The nodes of an idle shard take turns. One that finds an outage reports it in its registration, and one that
// finds another owner exits. The others see either change and check at once.
func (n *Node) watchOwner(ctx context.Context) error {
	check := n.segments.OwnerCheck()
	tick := cadence.NewTicker(ownerTick)
	defer tick.Stop()
	last := newRotation(time.Now(), n.cfg.NodeID, nil)
	for {
		select {
		case err := <-n.disowned:
			return err
		case <-tick.C:
		case <-ctx.Done():
			return ctx.Err()
		}
		now := newRotation(time.Now(), n.cfg.NodeID, n.replicas())
		due := now.due(last, n.sharesChecks())
		last = now
		owner := n.owner.Load() // nil: nothing is loaded yet
		if !due || owner == nil {
			continue
		}
		// The store records an outage, which is no reason to stop.
		if err := check.StillOwner(ctx, *owner); errors.Is(err, s3segments.ErrNotOwner) {
			return err
		}
		if check.Absent() { // the log may be gone too, and an idle shard checks that rarely
			n.leading.Load().requestLogCheck()
		}
	}
}

// sharesChecks reports whether the node may rely on its peers' checks. For that it must be in contact with etcd.
func (n *Node) sharesChecks() bool {
	return n.idleFor() >= idleAfter && !n.offLog.Load() && !n.rollCall.open(time.Now(), true)
}

// Values of etcdfence.NodeInfo.ObjectStorage.
const (
	objectStorageOK   = "ok"
	objectStorageAway = "away"
)

func (n *Node) objectStorageState() string {
	if n.segments.Unavailable() {
		return objectStorageAway
	}
	return objectStorageOK
}

// rotation says which node checks an idle shard's owner in a period of ownerCheckEvery. Periods are counted by
// the wall clock, so the nodes need not agree on them through etcd.
type rotation struct {
	period int64
	self   string
	nodes  []string // self and the peers that can check for it, sorted
}

func newRotation(now time.Time, self string, peers []etcdfence.NodeInfo) rotation {
	r := rotation{period: now.Unix() / int64(ownerCheckEvery/time.Second), self: self, nodes: []string{self}}
	for _, p := range peers {
		if p.ObjectStorage == objectStorageOK && p.Role != RoleLoading.String() {
			r.nodes = append(r.nodes, p.ID)
		}
	}
	slices.Sort(r.nodes)
	return r
}

// due reports whether the node should check now, given the rotation that it last saw.
func (r rotation) due(last rotation, shared bool) bool {
	if !slices.Equal(r.nodes, last.nodes) {
		return true
	}
	return r.period != last.period && (!shared || r.nodes[r.period%int64(len(r.nodes))] == r.self)
}

// first makes sure that no other node has data of a shard that etcd does not know.
func (n *Node) first(ctx context.Context) error {
	if err := n.region.mayCreate(ctx); err != nil {
		return err
	}
	nodes, err := n.shard.Peers(ctx)
	if err != nil {
		return err
	}
	return n.outrun(ctx, nodes, 0)
}

// createShard makes the shard known to etcd if this node is its first, and makes sure
// that its objects are not those of a cluster in another etcd: two of them would
// ruin each other's log. When object storage holds data of a shard that etcd does not
// know, etcd has lost what it knew, or is another one than the data's.
func (n *Node) createShard(ctx context.Context) error {
	st, err := n.shard.State(ctx)
	if err != nil {
		return err
	}
	var owner s3segments.Owner
	if st.Initialized {
		owner, err = n.ownership().Claim(ctx)
	} else if err = n.first(ctx); err == nil {
		owner, err = n.ownership().Begin(ctx, snapshot.Open(n.store, n.cfg.Cluster, snapshot.Options{Logger: n.log}), false)
	}
	if err != nil {
		return err
	}
	if err := n.checkConditions(ctx, owner, st.Initialized); err != nil {
		return err
	}
	n.owner.Store(&owner)
	if st.Initialized {
		return n.region.prepareLoad(ctx, st)
	}
	err = n.shard.Initialize(ctx, etcdfence.Sealed{})
	if errors.Is(err, etcdfence.ErrInitialized) {
		return nil // another node was first
	}
	if err == nil {
		n.log.Info("created the shard")
	}
	return err
}

// checkConditions tries whether object storage does conditional writes. No shard begins where it does
// not; one that exists goes on, as fencing in etcd is what keeps a second primary from writing.
func (n *Node) checkConditions(ctx context.Context, owner s3segments.Owner, exists bool) error {
	err := n.segments.CheckConditions(ctx, owner)
	if exists && errors.Is(err, s3segments.ErrNoConditions) {
		n.log.Error("object storage does not protect the log from being overwritten", "err", err)
		return nil
	}
	return err
}
