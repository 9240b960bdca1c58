package importer

import (
	"context"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/internal/telemetry/insight"
)

// announceEvery is how soon a shard's primary learns that a source is lost, or back.
const announceEvery = time.Second

// announceLostSources tells a shard's primary, and thus the health check, whenever the link to a source is broken. It
// runs until ctx ends.
//
// The notice is a connection named insight.SourceLostClient, so it needs no log entry and ends with the importer. It
// is not the session's connection, because a node fences an importer whose request it has refused.
func (a *attempt) announceLostSources(ctx context.Context, shard *targetShard) error {
	for {
		if err := backoff.Sleep(ctx, announceEvery); err != nil {
			return err
		}
		if a.lostSource() {
			a.announceWhileLost(ctx, shard)
		}
	}
}

func (a *attempt) lostSource() bool {
	return slices.ContainsFunc(a.sources, func(s *source) bool { return s.lost.Load() })
}

// announceWhileLost returns when all sources are back, or the connection has failed. The shard's session reports a
// primary that cannot be reached.
func (a *attempt) announceWhileLost(ctx context.Context, shard *targetShard) {
	conn, err := shard.dial(ctx)
	if err != nil {
		return
	}
	defer conn.Close()

	_, err = conn.Do("CLIENT", "SETNAME", insight.SourceLostClient)
	for err == nil && a.lostSource() {
		if backoff.Sleep(ctx, announceEvery) != nil {
			return
		}
		_, err = conn.Do("PING") // to notice a failover
	}
}
