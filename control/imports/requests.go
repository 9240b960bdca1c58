// Package imports has managed clusters follow running servers of Redis or Valkey (package importer).
//
// Any control plane takes Requests, which only change what is stored. The elected one has a Runner,
// which carries that out and writes back how far it is. The position in the sources' streams is in
// the cluster's own log, so the next control plane goes on where the last one was.
//
// A cluster that has gone live is never emptied or closed again: nothing here replaces data, and an
// import that has begun is only ever resumed. Before a switch is begun it is stored as in doubt; who
// finds it so asks the cluster what came of it before doing anything else.
//
// Passwords and private keys are wrapped as the keys of authorities are, and dropped when the import ends.
package imports

import (
	"context"
	"errors"
	"fmt"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/keywrap"
	"github.com/redoubtdb/redoubt/control/store"
	"github.com/redoubtdb/redoubt/control/wire"
)

// Requests are what people ask of imports. by is who asks.
type Requests struct {
	Etcd  *clientv3.Client
	Store *store.Store
	Keys  *keywrap.Keys // nil: secrets are stored as they are
	// Importing asks the primaries of a cluster whether they have an import.
	Importing func(ctx context.Context, cluster string) (wire.DirectImport, error)
}

// Start begins an import, or goes on with one of the same sources with another login.
func (r Requests) Start(ctx context.Context, by, cluster string, in wire.NewImport) (*wire.Import, error) {
	if err := validate(in).Err(); err != nil {
		return nil, err
	}
	login, err := wrap(ctx, r.Keys, cluster, in)
	if err != nil {
		return nil, err
	}
	i, err := r.Store.ChangeImport(ctx, nil, cluster, func(i *store.Import) (*wire.Event, error) {
		return normal("ImportRequested", by+" requested an import from "+named(in.Sources)), start(i, in, login, time.Now().UTC())
	})
	if errors.Is(err, errLive) {
		// The record does not show whether a later import has closed the cluster again.
		if direct, _ := r.Importing(ctx, cluster); direct != "" {
			return nil, refuseDirect(direct, cluster)
		}
	}
	return shown(i, err)
}

// Get reads a cluster's import. A direct import leaves no record, so it is looked for unless the record accounts for
// a cluster that rejects writes.
func (r Requests) Get(ctx context.Context, cluster string) (*wire.Import, error) {
	i, err := r.Store.ChangeImport(ctx, nil, cluster, func(*store.Import) (*wire.Event, error) { return nil, nil })
	if err != nil {
		return nil, err
	}
	if holdsCluster(i) {
		return &i.Import, nil
	}

	// The record is served also while a shard's etcd is unavailable, which the health check reports.
	i.Direct, _ = r.Importing(ctx, cluster)
	if i.Phase != "" {
		return &i.Import, nil
	}
	if what, next := i.Direct.Describe(cluster); what != "" {
		return nil, fmt.Errorf("%w in the control plane, but %s: %s", errNone(cluster), what, next)
	}
	return nil, errNone(cluster)
}

// holdsCluster reports whether the control plane's import keeps the cluster from accepting writes, or is about to.
func holdsCluster(i *store.Import) bool {
	if i.Phase == wire.ImportFailed {
		return i.Begun
	}
	return i.Phase != "" && !i.Phase.Ended()
}

func errNone(cluster string) error {
	return fmt.Errorf("import of cluster %s: %w", cluster, store.ErrNotFound)
}

// refuseDirect is for a request that would act on the record of an earlier import, while the cluster rejects writes for
// a direct one.
func refuseDirect(direct wire.DirectImport, cluster string) error {
	what, next := direct.Describe(cluster)
	return Refusal("nothing was changed: " + what + "; " + next)
}

// Switch asks for the sources to be paused and the cluster to be opened.
func (r Requests) Switch(ctx context.Context, by, cluster string, s wire.SwitchImport) (*wire.Import, error) {
	now, err := r.Get(ctx, cluster)
	if err != nil {
		return nil, err
	}
	if now.Direct != "" {
		return nil, refuseDirect(now.Direct, cluster)
	}

	if s.Force {
		return r.change(ctx, cluster, normal("ImportSwitchRequested", by+" requested a forced switch"), force)
	}
	return r.change(ctx, cluster, normal("ImportSwitchRequested", by+" requested the switch"), func(i *store.Import) error {
		return askSwitch(i, s.WritersStopped, time.Now().UTC())
	})
}

// Cancel asks for the copy to be dropped and the cluster to be opened.
func (r Requests) Cancel(ctx context.Context, by, cluster string) (*wire.Import, error) {
	now, err := r.Get(ctx, cluster)
	if err != nil {
		return nil, err
	}
	// The cancellation of a failed import reaches the cluster, and opens it whichever import it has.
	if now.Direct != "" && now.Phase != wire.ImportFailed {
		return nil, refuseDirect(now.Direct, cluster)
	}

	return r.change(ctx, cluster, normal("ImportCancelRequested", by+" requested cancellation of the import"), askCancel)
}

func (r Requests) change(ctx context.Context, cluster string, e *wire.Event, change func(*store.Import) error) (*wire.Import, error) {
	return shown(r.Store.ChangeImport(ctx, nil, cluster, func(i *store.Import) (*wire.Event, error) {
		if i.Phase == "" {
			return nil, errNone(cluster)
		}
		return e, change(i)
	}))
}

func shown(i *store.Import, err error) (*wire.Import, error) {
	if err != nil {
		return nil, err
	}
	return &i.Import, nil
}
