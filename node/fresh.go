package node

import (
	"context"
	"errors"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
)

// Why etcd's answer is of no use to a fresh read, in words for clients.
var (
	errOtherLog   = errors.New("etcd was restored from a backup and has lost acknowledged writes")
	errEtcdDenies = errors.New("cannot read the end of the log from etcd; see this node's log")
)

// serveFreshReads asks etcd for the reads of a replica that must not be stale, until ctx ends.
func (n *Node) serveFreshReads(ctx context.Context) error {
	var warned time.Time
	n.engine.Fresh.Run(ctx, func(ctx context.Context) (uint64, error) {
		tail, sealed, err := n.shard.Tail(ctx, n.engine.AppliedSeq())
		if err == nil {
			// The watch of the mode may lag, and the read must be refused if another region writes by now.
			_ = n.region.Observe(sealed) // watch acts on a rewind
		}
		switch {
		case n.offLog.Load(), errors.Is(err, etcdfence.ErrDiverged), errors.Is(err, etcdfence.ErrNotInitialized):
			return 0, errOtherLog
		case err == nil || ctx.Err() != nil:
			return tail, err
		case time.Since(warned) > time.Minute:
			warned = time.Now()
			n.log.Warn("fresh reads are refused", "err", err)
		}
		return 0, errEtcdDenies
	})
	return ctx.Err()
}
