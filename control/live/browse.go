package live

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/redoubtdb/redoubt/control/browse"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/internal/slot"
)

// settleWithin is how long Browse waits for a slot to reach its new owner, or for a shard to elect a primary.
const settleWithin = 10 * time.Second

var errNoPrimary = errors.New("has no primary")

// Browse calls read with a database of a cluster, on behalf of an actor. It calls it again if a move or a failover
// was in the way. Errors include ErrNoLog.
func (v *Viewer) Browse(ctx context.Context, cluster string, db int, actor string, read func(browse.Cluster) error) error {
	c, began := v.cluster(cluster), time.Now()
	dial := func(ctx context.Context, shard int) (net.Conn, error) {
		return c.observer.DialShard(ctx, c.shard(shard), actor)
	}
	if err := v.HasLog(ctx, cluster); err != nil {
		return err
	}
	for {
		shards, err := v.Layout(ctx, cluster)
		if err == nil {
			err = read(browse.Cluster{Shards: slotOwners(shards), DB: db, Dial: dial})
		}
		transient := errors.Is(err, browse.ErrMoved) || errors.Is(err, errNoPrimary)
		if !transient || time.Since(began) > settleWithin || backoff.Sleep(ctx, c.layout.fresh) != nil {
			return err
		}
	}
}

func slotOwners(shards []Shard) (owners []browse.Shard) {
	for _, s := range shards {
		switch {
		case s.Membership == nil:
			return []browse.Shard{{Slots: slot.All()}}
		case s.Error != "" && s.Membership.State != "":
			owners = append(owners, browse.Shard{Number: s.Shard, Err: fmt.Errorf("shard %d: %s", s.Shard, s.Error)})
		case !s.Membership.Slots.Empty():
			owner := browse.Shard{Number: s.Shard, Slots: s.Membership.Slots}
			if s.Primary == "" {
				owner.Err = fmt.Errorf("shard %d %w", s.Shard, errNoPrimary)
			}
			owners = append(owners, owner)
		}
	}
	return owners
}
