package live

import (
	"context"
	"time"

	"github.com/redoubtdb/redoubt/control/health"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/relay/observer"
)

// Health returns the result that the servers have published. Without a current one, it checks the clusters itself.
func (v *Viewer) Health(ctx context.Context) (wire.Health, error) { return v.health.get(ctx) }

func (v *Viewer) readHealth(ctx context.Context) (wire.Health, error) {
	h, servers, err := health.Published(ctx, v.etcd)
	if err != nil {
		return h, err
	}
	if now := time.Now(); !health.Current(h, now) {
		facts := health.Facts{Now: now}
		if health.Current(v.lastHealth, now) {
			facts.Follow(v.lastHealth)
		}
		if servers {
			facts.Installation = &health.Installation{Unreported: true}
		}
		facts.Fleet = health.Gather(ctx, v.etcd, "", func(name string) *observer.Observer { return v.cluster(name).observer })
		for _, name := range v.unmanaged {
			facts.GatherUnmanaged(ctx, v.etcd, name, v.cluster(name).observer)
		}
		h = health.Derive(facts)
	}
	v.lastHealth = h
	return h, nil
}
