package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/etcd/locality"
	"github.com/redoubtdb/redoubt/node/coord/kept"
	"github.com/redoubtdb/redoubt/node/engine"
	"github.com/redoubtdb/redoubt/node/ops/repair"
	"github.com/redoubtdb/redoubt/wal"
)

// The node's side of package kept.

// keptHeadStart is how long replicas leave the shard to a deposed primary that has kept its writes. After an outage,
// nodes reconnect to etcd up to that much apart.
const keptHeadStart = 1500 * time.Millisecond

// bucketProbeTimeout bounds the read with which a deposed primary finds out whether it could reload.
const bucketProbeTimeout = 2 * time.Second

// keptHeadStartLeft is how much longer a replica waits, which could have campaigned so long ago. The deposed primary
// may count an outage as a lapse in contact although the replica does not. So once it has registered its kept writes,
// it also gets the time for its checks after a lapse, unless it gives way.
func keptHeadStartLeft(waited time.Duration, deposed string, peers []etcdfence.NodeInfo) time.Duration {
	const recheck = 100 * time.Millisecond
	i := slices.IndexFunc(peers, func(p etcdfence.NodeInfo) bool { return p.ID == deposed && p.KeptWrites })
	switch {
	case i < 0:
		return min(recheck, keptHeadStart-waited)
	case peers[i].GivesWay:
		return 0
	}
	return min(recheck, keptHeadStart+rollCallFor+segmentCheckTimeout+bucketProbeTimeout-waited)
}

func newKeptWrites(n *Node) *kept.Writes {
	e := n.engine
	return kept.New(kept.Env{
		Logger: n.log, Open: e.Apply,
		Confirm: func(at wal.Position, timeMs int64, largest int) {
			n.dropped.Store(&at) // a later load must find it in the log
			n.entrySizes.Note(at.Seq, largest)
			e.Lock()
			defer e.Unlock()
			engine.ConfirmKept(e, at, timeMs)
		},
		Release: func() {
			e.Lock()
			defer e.Unlock()
			engine.ReleaseKept(e)
		},
		ReplicaReady: func() bool {
			return slices.ContainsFunc(n.localityOfPeers(), func(p locality.Node) bool { return p.Replica && !p.Unfit })
		},
		MayReload: func(ctx context.Context) bool { return mayReload(ctx, n) },
	})
}

// mayReload implements kept.Env.MayReload.
func mayReload(ctx context.Context, n *Node) bool {
	if n.segments.Unavailable() {
		return false
	}

	// The store knows only of the outages that a request has met, and a deposed primary makes few.
	ctx, cancel := context.WithTimeout(ctx, bucketProbeTimeout)
	defer cancel()
	_, err := n.segments.Owner(ctx)
	return err == nil
}

// giveWay reports whether the node stands back instead of campaigning, and tells the replicas.
func giveWay(ctx context.Context, n *Node) bool {
	if !n.kept.Held() {
		return false
	}
	defer n.reregister()
	if !n.kept.GiveWay(ctx) {
		return false
	}
	n.standBackUntil.Store(new(time.Now().Add(kept.GiveWayFor)))
	return true
}

// discardKept gives up the kept writes, and returns the error with which runRoles replaces the data.
func discardKept(n *Node, why error) error {
	n.kept.Forget()
	defer n.engine.Kept.Store(false)
	if repair.Quarantines(why) {
		return why // the quarantine may have to save the data
	}
	irreplaceable := n.repair.Irreplaceable()
	n.engine.Interrupt()
	n.engine.Irreplaceable = irreplaceable
	engine.DropUncommitted(n.engine)
	n.engine.Unlock()
	if irreplaceable {
		n.repair.SaveBeforeReload()
	}
	return fmt.Errorf("%w: %w", errReload, why)
}

// finishKept commits the kept writes in a term that does not serve yet.
func finishKept(ctx context.Context, n *Node, p *leadership) error {
	return whileLeading(ctx, p.term, func(ctx context.Context) error {
		return n.kept.Finish(ctx, p.appender, cmp.Or(n.cfg.LeaseTTL, etcdfence.DefaultLeaseTTL), func() bool { return canTakeOver(n.replicas(), "") })
	})
}

// abandonTerm ends a term in which finishKept has failed. Its results are those of Node.lead.
func abandonTerm(ctx context.Context, n *Node, term *etcdfence.Term, why error) (err error) {
	n.elected.Store(false)
	n.log.Warn("the term has ended before the kept writes were committed", "epoch", term.Epoch(), "why", why)
	slow := errors.Is(why, kept.ErrSlow)
	switch {
	case slow || !n.kept.Held():
	case lost(term.Err()):
		claimNextTerm(n, term)
	default:
		err = discardKept(n, why) // another attempt would fail in the same way
	}
	n.endTerm(ctx, term, slow || ctx.Err() != nil)
	return err
}

// claimNextTerm asks for a head start if the node is a reliable primary, and its kept writes can commit at once.
func claimNextTerm(n *Node, term *etcdfence.Term) {
	self := etcdfence.NodeInfo{Repair: n.repair.Describe(), Clock: n.timekeeper.Describe()}
	_, outage := n.store.Outage()
	fit := self.Unreliability() == 0 && !n.placement.unfit.has(n.cfg.NodeID)
	if fit && term.HeadBytes()+n.kept.Stored(!outage)+headReserve <= term.HeadLimit() {
		term.AskForHeadStart()
	}
}
