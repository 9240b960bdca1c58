package rollout

import (
	"context"
	"fmt"
	"log/slog"
	"sync/atomic"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/store"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/server/etcdstate"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/server/login"
	"github.com/redoubtdb/redoubt/server/member"
	"github.com/redoubtdb/redoubt/server/peer"
	"github.com/redoubtdb/redoubt/server/roster"
	"github.com/redoubtdb/redoubt/server/timing"
)

// Upgrader follows the versions of the clusters. Only Waiting may be called concurrently.
type Upgrader struct {
	Dir     home.Dir
	Engines Engines
	Etcd    *clientv3.Client
	Local   member.Local
	Peers   peer.Client
	State   func() home.State
	Status  func() *roster.Status
	Log     *slog.Logger

	resources *store.Store
	stopped   atomic.Pointer[error] // the last result of upgradeNext
}

// Waiting says why the next cluster is not being upgraded, or returns "".
func (u *Upgrader) Waiting() string {
	if stopped := u.stopped.Load(); stopped != nil && *stopped != nil {
		return (*stopped).Error()
	}
	return ""
}

// Tend offers the versions that clusters use. On etcd's leader, it also upgrades the next cluster once all machines
// run this version. Until then, a machine can go back to the previous one.
func (u *Upgrader) Tend(ctx context.Context) (err error) {
	state := u.State()
	if u.Status().Problem != "" || state.View.Recovering {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, timing.ChangeTimeout)
	defer cancel()
	if u.resources == nil {
		if u.resources, err = store.Open(ctx, u.Etcd, store.Options{}); err != nil {
			return err
		}
	}
	clusters, err := u.resources.Clusters.All(ctx) // the API would log each request
	if err != nil {
		return err
	}
	if err := u.Engines.offer(versionsInUse(clusters)); err != nil {
		return err
	}
	stopped := u.upgradeNext(ctx, clusters)
	u.stopped.Store(&stopped)
	return stopped
}

// upgradeNext starts the upgrade of one cluster, or says why it cannot.
func (u *Upgrader) upgradeNext(ctx context.Context, clusters []wire.Resource[spec.Cluster]) error {
	state := u.State()
	next, stopped := nextUpgrade(clusters, u.Engines.version)
	if next == nil && stopped == nil || !etcdstate.Leads(ctx, u.Local) {
		return nil
	}
	if survey, _ := u.Peers.Survey(ctx, state.View); survey.CommonVersion() != u.Engines.version {
		return nil
	}
	if stopped != nil {
		return stopped
	}
	api, err := login.OpenAPI(u.Dir, state)
	if err != nil {
		return err
	}
	defer api.Close()
	if _, err := api.Clusters.Patch(ctx, next.Spec.Name, next.Version, map[string]any{"engine_version": u.Engines.version}); err != nil {
		return fmt.Errorf("cannot upgrade cluster %s: %w", next.Spec.Name, err)
	}
	u.Log.Info("upgrading a cluster", "cluster", next.Spec.Name, "from", next.Spec.EngineVersion, "to", u.Engines.version)
	return nil
}
