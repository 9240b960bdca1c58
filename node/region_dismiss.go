package node

import (
	"context"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/config"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/node/engine"
	"github.com/redoubtdb/redoubt/region/pairing"
	"github.com/redoubtdb/redoubt/region/pairing/pairstore"
)

const (
	// rolePoll is how often a node that does not write reads its region's role.
	rolePoll = time.Second
	// dismissEvery is how often a former primary region closes its subscribers, which return until DNS has changed.
	dismissEvery = 5 * time.Second
)

func setStandbyDisconnect(_ *engine.Engine, s *settings, v config.Value) error {
	s.standbyDisconnect = v.Text
	return nil
}

// dismisses decides whether a node that does not write sends its clients away. record may be nil.
func dismisses(setting string, record *pairing.Record, phase etcdfence.Phase) bool {
	enabled := setting == "yes" || setting == "auto" && record != nil && record.PairedIn > 0
	return enabled && (record.FormerPrimary() || phase == etcdfence.Fenced)
}

// dismissClients applies standby-disconnect until ctx ends.
func (r *region) dismissClients(ctx context.Context, e *engine.Engine, s *settings) error {
	for ctx.Err() == nil {
		if _, err := r.Await(ctx, func(s etcdfence.Sealed) bool { return !s.Mode.Writes() }); err != nil {
			break
		}
		var record *pairing.Record
		for swept := time.Now(); ctx.Err() == nil && !r.Mode().Writes(); _ = backoff.Sleep(ctx, rolePoll) {
			record = r.readRecord(ctx, record)
			r.ObserveRecord(record)
			e.Lock()
			e.Dismissing.Store(dismisses(s.standbyDisconnect, record, r.Mode().Phase))
			if time.Since(swept) >= dismissEvery {
				swept = time.Now()
				engine.DismissSubscribers(e)
			}
			e.Unlock()
		}
		e.Dismissing.Store(false)
	}
	return ctx.Err()
}

// readRecord returns the region's record, or the last known one while etcd is unavailable.
func (r *region) readRecord(ctx context.Context, last *pairing.Record) *pairing.Record {
	ctx, cancel := context.WithTimeout(ctx, dismissEvery)
	defer cancel()
	record, _, err := pairstore.Published(ctx, r.cfg.Etcd, r.cfg.Cluster)
	if err != nil {
		return last
	}
	return record
}
