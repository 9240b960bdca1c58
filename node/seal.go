package node

import (
	"context"
	"errors"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot/keyfilter"
	"github.com/redoubtdb/redoubt/wal"
)

// sealHead is the head of the log as the sealer sees it: read from the node's copy or from etcd,
// trimmed under the primary's term.
type sealHead struct {
	*etcdfence.Shard
	etcdfence.HeadScanner
}

var _ s3segments.ScannedHead = sealHead{}

// Trim moves the sealed pointer to p, fenced by the term.
func (h sealHead) Trim(ctx context.Context, p wal.Position, segment string, at time.Time) error {
	return h.Term.Trim(ctx, etcdfence.Sealed{
		Seq: p.Seq, Epoch: p.Epoch, Chain: p.Chain, EpochBase: h.Term.Sealed().EpochBase, Segment: segment, Time: at,
	})
}

// maxSegmentSize bounds how far segments grow under a backlog. About three of them are in the head, which should stay
// below half of its limit, and two are in the node's memory.
func maxSegmentSize(headLimit, memory int64) int64 { return min(headLimit/8, memory/32) }

// newSealer makes the term's sealer, told of what the head holds already.
func (n *Node) newSealer(term *etcdfence.Term, tail wal.Position) *s3segments.Sealer {
	s := s3segments.NewSealer(s3segments.SealerConfig{
		Shard: n.segments, Head: sealHead{n.shard, etcdfence.HeadScanner{Term: term}}, Epoch: term.Epoch(), Sealed: term.Sealed().Position(),
		Owner: n.owner.Load(), Size: n.cfg.SegmentSize, Age: n.cfg.SegmentAge, MaxSize: maxSegmentSize(term.HeadLimit(), n.settings.Memory),
		NewFilter: func() s3segments.FilterBuilder { return keyfilter.NewBuilder(n.engine.Table(), n.encryption.ring) },
	})
	s.Committed(tail, term.HeadBytes())
	return s
}

// seal runs the sealer while this node is the primary. One that may not seal any
// more, since the shard's objects are another cluster's, must not go on.
func (n *Node) seal(ctx context.Context, p *leadership) {
	err := p.sealer.Run(ctx)
	if err == nil || ctx.Err() != nil {
		return
	}
	n.log.Warn("sealing ended", "err", err)
	if errors.Is(err, s3segments.ErrNotOwner) {
		n.disown(err)
	}
}

// sealedSeq is the last entry that is in a segment.
func (p *leadership) sealedSeq() uint64 {
	if p.standby {
		return p.progress.Committed()
	}
	return p.term.Sealed().Seq
}

// sealedUpTo is the last entry in a segment that this node has heard of, as primary or replica.
func (n *Node) sealedUpTo() uint64 {
	if p := n.leading.Load(); p != nil {
		return p.sealedSeq()
	}
	return n.sealed.Load()
}
