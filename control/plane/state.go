package plane

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/control/controlstate"
	"github.com/redoubtdb/redoubt/control/reconcile"
	"github.com/redoubtdb/redoubt/internal/sys/cadence"
)

const (
	// haltPoll is how often the leader checks whether it may act.
	haltPoll = 500 * time.Millisecond
	// saveTimeout is how long the end of an operation waits for object storage.
	saveTimeout = 3 * time.Second
)

// unlessHalted waits until etcd matches the state in the bucket, and then runs work for as long as it does.
func (p *Plane) unlessHalted(ctx context.Context, work func(context.Context) error) error {
	state := p.cfg.State
	if state == nil {
		return work(ctx)
	}
	for state.Check(ctx) != nil {
		if err := cadence.Sleep(ctx, haltPoll); err != nil {
			return err
		}
	}
	var watcher sync.WaitGroup
	defer watcher.Wait()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	watcher.Go(func() {
		for cadence.Sleep(ctx, haltPoll) == nil {
			if err := state.Check(ctx); errors.Is(err, controlstate.ErrHalted) {
				cancel(err)
			}
		}
	})
	return work(ctx)
}

// savedResources are resources with a copy in the bucket.
type savedResources struct {
	resources
	state *controlstate.Keeper
}

// Cluster begins each pass over a cluster. A restored etcd may still have this leader's key, so the fence is not enough.
func (r savedResources) Cluster(ctx context.Context, name string) (*reconcile.Cluster, error) {
	c, err := r.resources.Cluster(ctx, name)
	if err != nil {
		return nil, err
	}
	return c, r.state.Check(ctx)
}

// SetOperation saves the result of an operation, such as a new cluster's CA and ports, before its client learns of it.
func (r savedResources) SetOperation(ctx context.Context, o reconcile.Operation) error {
	if o.State == reconcile.OpDone {
		bounded, cancel := context.WithTimeout(ctx, saveTimeout)
		defer cancel()
		_ = r.state.Save(bounded) // Keeper.Run reports a failure, and tries again
	}
	return r.resources.SetOperation(ctx, o)
}
