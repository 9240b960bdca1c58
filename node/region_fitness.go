package node

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/crypto/masterkey"
	"github.com/redoubtdb/redoubt/node/coord/standby"
	"github.com/redoubtdb/redoubt/node/engine"
	"github.com/redoubtdb/redoubt/region/mirror"
	"github.com/redoubtdb/redoubt/region/pairing/pairstore"
)

const (
	// mirrorPoll is how often a standby's node reads the mirror's status from etcd.
	mirrorPoll = 2 * time.Second
	// fitnessTimeout bounds a request to the main etcd, which a shard does not otherwise need.
	fitnessTimeout = 5 * time.Second
	// memoryStep keeps small changes of the used memory from causing a registration.
	memoryStep = 64 << 10
)

func describeMemory(e *engine.Engine) etcdfence.NodeMemory {
	v := e.Published()
	return etcdfence.NodeMemory{Max: e.Limits.Memory.Load(), Used: v.UsedMemory() / memoryStep * memoryStep, Policy: v.MaxMemoryPolicy}
}

// recordKeyError takes the result of a load. A node without the master key exits, so only a record can keep its
// standby from being promoted.
func (r *region) recordKeyError(ctx context.Context, loaded error) {
	refused := errors.Is(loaded, masterkey.ErrMissing) || errors.Is(loaded, masterkey.ErrRefused)
	cured := loaded == nil && len(r.cfg.EncryptionKeys) > 0 && r.Mode().Standby()
	if !cured && (!refused || r.KnownToWrite()) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, fitnessTimeout)
	defer cancel()
	if err := pairstore.SetKeyError(ctx, r.cfg.Etcd, r.cfg.Cluster, r.cfg.Shard, loaded); err != nil {
		r.log.Warn("cannot record whether the standby has its master key", "err", err)
	}
}

// mayWrapWith refuses a master key that would stop the standby.
func (r *region) mayWrapWith(ctx context.Context, masterKey string) error {
	ctx, cancel := context.WithTimeout(ctx, fitnessTimeout)
	defer cancel()
	reason, err := pairstore.KeyRefusal(ctx, r.cfg.Etcd, r.cfg.Cluster, r.cfg.Shard, masterKey)
	if reason != "" {
		return fmt.Errorf("the new master key is not used yet: %s", reason)
	}
	return err
}

// watchMirror tells the tracker how current a standby's bucket is, until ctx ends.
func (r *region) watchMirror(ctx context.Context) error {
	for {
		if _, err := r.Await(ctx, func(s etcdfence.Sealed) bool { return s.Mode.Standby() }); err != nil {
			return err
		}
		all, _ := mirror.Statuses(ctx, r.cfg.Etcd, r.cfg.Cluster) // the last status keeps ageing
		for _, s := range all {
			if s.Incoming {
				r.Mirrored(standby.Mirror{AsOf: s.AsOf, Lag: s.Lag})
			}
		}
		if err := pause(ctx, mirrorPoll); err != nil {
			return err
		}
	}
}
