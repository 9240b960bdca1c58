// Package live finds out how clusters are doing at this moment, from etcd, their nodes and object storage.
//
// Nothing is asked until somebody looks, and all who look at a cluster share the answers: what that costs
// the cluster does not grow with their number. Nothing is stored, since the nodes keep their own recent
// past, so any control plane gives the same answers. Who may see what is the caller's to judge.
// Results are shared and must not be changed.
//
// While a console is open, the control plane registers under observers/ and asks the nodes, over the
// inter-node channel, for the metrics that each keeps for the last 15 minutes.
package live

import (
	"context"
	"log/slog"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/health"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/relay/observer"
	"github.com/redoubtdb/redoubt/s3segments"
)

// forgetAfter is how long nobody must have looked at a cluster before its nodes are left alone.
const forgetAfter = 30 * time.Second

// Viewer looks at clusters. It is safe for concurrent use.
type Viewer struct {
	etcd    *clientv3.Client
	objects s3segments.Config
	log     *slog.Logger

	unmanaged  []string
	health     shared[wire.Health]
	lastHealth wire.Health // only for readHealth

	mu       sync.Mutex
	clusters map[string]*viewed // nil: Run has ended
}

// New makes a Viewer. objects is where clusters have their folders. Health covers the managed clusters, and those
// named in unmanaged.
func New(etcd *clientv3.Client, objects s3segments.Config, log *slog.Logger, unmanaged ...string) *Viewer {
	v := &Viewer{etcd: etcd, objects: objects, log: log, unmanaged: unmanaged, clusters: map[string]*viewed{}}
	v.health = shared[wire.Health]{read: v.readHealth, fresh: time.Second, within: health.GatherTimeout}
	return v
}

// viewed is a cluster that somebody looks at.
type viewed struct {
	viewer   *Viewer
	name     string
	looked   time.Time // the Viewer's lock guards it
	observer *observer.Observer
	store    *s3segments.Store // only for who reads the storage; nil: not opened
	slots    slotReports       // only for readFigures

	layout  shared[layout]
	figures shared[[]Shard]
	keys    shared[Keys]
	storage shared[Storage]
	probes  shared[[]wire.EndpointProbe]
}

func (c *viewed) shard(number int) *etcdfence.Shard {
	return etcdfence.Open(c.viewer.etcd, c.name, number, etcdfence.Options{Logger: c.viewer.log})
}

func (v *Viewer) cluster(name string) *viewed {
	v.mu.Lock()
	defer v.mu.Unlock()
	c := v.clusters[name]
	if c == nil {
		c = &viewed{viewer: v, name: name}
		c.observer = observer.New(c.shard(0))
		c.layout = shared[layout]{read: c.readLayout, fresh: time.Second / 2, within: 8 * time.Second}
		c.figures = shared[[]Shard]{read: c.readFigures, fresh: time.Second, within: 10 * time.Second}
		c.keys = shared[Keys]{read: c.readKeys, fresh: time.Second, within: 10 * time.Second}
		c.storage = shared[Storage]{read: c.readStorage, fresh: 10 * time.Second, within: 12 * time.Second}
		c.probes = shared[[]wire.EndpointProbe]{read: c.readProbes, fresh: time.Second / 4, within: 12 * time.Second}
		if v.clusters == nil {
			c.close()
			return c
		}
		v.clusters[name] = c
	}
	c.looked = time.Now()
	return c
}

// Run lets go of the clusters that nobody looks at any more, and when ctx ends, of all.
func (v *Viewer) Run(ctx context.Context) {
	var closing sync.WaitGroup
	defer closing.Wait()
	tick := time.NewTicker(forgetAfter / 3)
	defer tick.Stop()
	for ended := false; !ended; {
		select {
		case <-tick.C:
		case <-ctx.Done():
			ended = true
			v.health.close()
		}
		v.mu.Lock()
		for name, c := range v.clusters {
			if ended || time.Since(c.looked) > forgetAfter {
				delete(v.clusters, name)
				closing.Go(c.close)
			}
		}
		if ended {
			v.clusters = nil
		}
		v.mu.Unlock()
	}
}

func (c *viewed) close() {
	c.layout.close()
	c.figures.close()
	c.keys.close()
	c.storage.close()
	c.probes.close()
	if c.store != nil {
		c.store.Close()
	}
	if err := c.observer.Close(); err != nil {
		c.viewer.log.Debug("cannot delete an observer key; it expires with its lease", "cluster", c.name, "err", err)
	}
}
