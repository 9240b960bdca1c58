package node

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/snapshot/keyring"
	"github.com/redoubtdb/redoubt/wal/level"
)

// roster keeps a keyring.Roster in etcd. A primary without a master key stores it too, for a successor that has one.
type roster struct {
	*keyring.Roster
	shard   int
	updated chan struct{} // capacity 1
}

func newRoster(cfg *Config) *roster {
	return &roster{keyring.NewRoster(cfg.NodeID, level.Memory), cfg.Shard, make(chan struct{}, 1)}
}

// load reads the stored roster. It must precede observe.
func (r *roster) load(ctx context.Context, shard *etcdfence.Shard, log *slog.Logger) error {
	stored, err := etcdfence.Roster(ctx, shard)
	if err != nil {
		return err
	}
	if err := r.Restore(stored); err != nil {
		log.Warn("ignoring the shard's malformed roster in etcd", "err", err)
	}
	return nil
}

// observe takes the cluster's registered nodes.
func (r *roster) observe(now time.Time, nodes []etcdfence.NodeInfo) {
	var peers []keyring.Peer
	for _, n := range nodes {
		if e := n.Encryption; n.Shard == r.shard {
			failing := e.Waits != "" && n.Role != RolePrimary.String() // a primary also waits for other nodes
			peers = append(peers, keyring.Peer{ID: n.ID, MasterKey: e.MasterKey, Holds: e.Holds, Failing: failing})
		}
	}
	r.Update(now, peers)
	r.noteUpdate()
}

// forgetRemoved drops the offline nodes that the control plane has removed for good.
func (r *roster) forgetRemoved(ctx context.Context, shard *etcdfence.Shard) error {
	ctx, cancel := context.WithTimeout(ctx, keysRetry)
	defer cancel()
	removed, err := etcdfence.RemovedNodes(ctx, shard)
	if err != nil {
		return err
	}
	r.Forget(removed)
	r.noteUpdate()
	return nil
}

func (r *roster) noteUpdate() {
	select {
	case r.updated <- struct{}{}:
	default:
	}
}

// store writes each change to etcd until the term ends.
func (r *roster) store(ctx context.Context, term *etcdfence.Term, log *slog.Logger) {
	var stored string
	var failed trouble
	for {
		var retry <-chan time.Time
		if current := r.Encode(); current != stored {
			err := term.StoreRoster(ctx, current)
			if ctx.Err() != nil || errors.Is(err, etcdfence.ErrGuard) {
				return
			}
			if failed.set(errorText(err)) {
				log.Warn("cannot store the shard's roster, retrying", "err", err)
			}
			if stored = current; err != nil {
				stored, retry = "", time.After(keysRetry)
			}
		}
		select {
		case <-r.updated:
		case <-retry:
		case <-ctx.Done():
			return
		}
	}
}
