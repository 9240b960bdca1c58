package node

import (
	"context"
	"fmt"
	"math"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/broken"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot"
)

// segmentCheckTimeout bounds the listing before a campaign: an outage of object storage must not prevent a failover.
const segmentCheckTimeout = 2 * time.Second

// awaitsRollCall reports whether other nodes may still report that etcd has lost entries. A shard that has never
// had a primary starts at once.
func (n *Node) awaitsRollCall() bool {
	return n.rollCall.open(time.Now(), n.cfg.EmbeddedEtcd || n.engine.Position().Epoch <= snapshot.ImportEpoch)
}

// mayContinueLog checks, before a campaign, that no entry beyond etcd's log is known to exist. Usually it makes no
// request. After a lapse in contact this node may lag behind a restored backup and so have noticed nothing: it then
// reads the registrations again and lists the segments. Errors: etcdfence.ErrDiverged, repair.ErrQuarantine.
func (n *Node) mayContinueLog(ctx context.Context, applied uint64) error {
	period, due := n.rollCall.unverified()
	if err := n.repair.MayLead(ctx, due); err != nil {
		return err
	}
	if n.region.Mode().Standby() {
		return nil // the term will append nothing
	}
	if !due || broken.Is(broken.OldLogTrusted) {
		return n.outrun(ctx, n.replicas(), applied)
	}
	nodes, err := n.shard.Peers(ctx) // a watch stays silent if etcd's revision went back
	if err == nil {
		err = n.outrun(ctx, nodes, applied)
	}
	if err == nil {
		err = n.checkSegments(ctx, applied)
	}
	if err == nil {
		n.rollCall.markVerified(period)
	}
	return err
}

// checkSegments looks for a segment that reaches beyond etcd's log. It lists first and asks etcd afterwards, so a
// shard that another node leads by now passes. A finding outlasts a later outage of object storage.
func (n *Node) checkSegments(ctx context.Context, applied uint64) error {
	listing, cancel := context.WithTimeout(ctx, segmentCheckTimeout)
	defer cancel()
	if found, err := n.segments.ListRange(listing, applied+1, math.MaxUint64); err == nil {
		n.rollCall.segments = found
	} else if ctx.Err() == nil {
		n.log.Warn("cannot check object storage for entries that etcd may have lost during the outage", "err", err)
	}
	if len(n.rollCall.segments) == 0 {
		return nil
	}
	st, err := n.shard.State(ctx)
	if err != nil {
		return err
	}
	return segmentBeyond(n.rollCall.segments, st)
}

// segmentBeyond ignores segments with an epoch from before the shard's last recovery: they are not of this log.
func segmentBeyond(segments []s3segments.SegmentInfo, st etcdfence.State) error {
	for _, s := range segments {
		if s.Last > st.Tail && s.Epoch > st.Sealed.EpochBase {
			return fmt.Errorf("%w: etcd was restored from a backup: segment %s ends with entry %d, and the log with entry %d",
				etcdfence.ErrDiverged, s.Key, s.Last, st.Tail)
		}
	}
	return nil
}
