package scale

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"log/slog"
	"sync"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/control/backup"
	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/control/plane"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/store"
	"github.com/redoubtdb/redoubt/node"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/test/bubble"
	"github.com/redoubtdb/redoubt/test/sim/fabric"
	"github.com/redoubtdb/redoubt/test/sim/mems3"
	"github.com/redoubtdb/redoubt/test/sim/world"
	"github.com/redoubtdb/redoubt/test/testenv"
)

var clustersFlag = flag.Int("clusters", 60, "the number of clusters in TestCostOfACluster")

// installation is a control plane, and three hosts that start the nodes that it assigns.
type installation struct {
	*world.World
	t         *testing.T
	ctx       context.Context
	running   sync.WaitGroup
	s3        mems3.Server
	links     *fabric.Fabric
	resources *store.Store
}

// install must be called inside bubble.Test.
func install(t *testing.T) *installation {
	in := &installation{World: world.New(t, 1), t: t, ctx: t.Context(), links: fabric.New(1)}
	in.Fabric.DisableJitter()
	t.Cleanup(in.links.Close)
	t.Cleanup(in.running.Wait)
	etcd := in.Process("control", "any").Etcd
	p, err := plane.Open(in.ctx, plane.Config{ID: "control", Etcd: etcd, Backup: backup.Config{Store: in.s3.Config(in.links.Host("control"), "")}})
	in.must(err)
	in.run(p.Reconcile)
	in.resources = store.Attach(etcd, store.Options{})
	for i := range 3 {
		in.startHost(i)
	}
	return in
}

func (in *installation) must(err error) {
	in.t.Helper()
	if err != nil {
		in.t.Fatal(err)
	}
}

// run starts a task that must last until the test ends.
func (in *installation) run(task func(context.Context) error) {
	in.running.Go(func() {
		if err := task(in.ctx); in.t.Context().Err() == nil {
			in.t.Errorf("a process has ended: %v", err)
		}
	})
}

func (in *installation) startHost(i int) {
	id := fmt.Sprint("h", i)
	hosts := fleet.Open(in.Process(id, "any").Etcd, fleet.Options{})
	registration, err := hosts.Register(in.ctx, fleet.Host{
		ID: id, Instance: id, AZ: id, Address: "127.0.0.1", Memory: 1 << 40, FirstPort: 7000 + 1000*i, LastPort: 7999 + 1000*i,
		Engines: []string{"1.0.0"}, Started: time.Now(),
	})
	in.must(err)
	in.run(func(ctx context.Context) error {
		defer registration.Leave()
		reporter, started := hosts.Report(id), map[string]bool{}
		defer func() { _ = reporter.Close(ctx) }() // ctx has ended
		return hosts.WatchAssignments(ctx, id, func(assigned []fleet.Assignment) {
			var all []fleet.Status
			for _, a := range assigned {
				if !started[a.Node] {
					started[a.Node] = true
					in.run(func(ctx context.Context) error { return in.runNode(ctx, a) })
				}
				all = append(all, fleet.Status{Node: a.Node, Generation: a.Generation, State: fleet.Running, Engine: a.Engine})
			}
			reporter.Set(all)
		})
	})
}

func (in *installation) runNode(ctx context.Context, a fleet.Assignment) error {
	p := in.Process(a.Node, a.Cluster)
	objects, err := s3segments.OpenStore(ctx, in.s3.Config(in.links.Host(a.Node), a.Cluster))
	if err != nil {
		return err
	}
	n, err := node.New(node.Config{
		Cluster: a.Cluster, NodeID: a.Node, Listen: fmt.Sprint("127.0.0.1:", a.Port),
		Network: p.Network, Etcd: p.Etcd, Store: objects, Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		return err
	}
	defer n.Close()
	return n.Run(ctx)
}

// create asks for a cluster of one node, with an ACL of its own.
func (in *installation) create(name string) {
	_, err := in.resources.ACLs.Create(in.ctx, "test", spec.ACL{Name: name})
	in.must(err)
	_, err = in.resources.Clusters.Create(in.ctx, "test", spec.Cluster{Name: name, ACLName: name, NodeMemory: 1 << 30, TLSEnabled: true, DefaultsVersion: spec.DefaultsV2})
	in.must(err)
}

func (in *installation) checkAvailable() {
	in.t.Helper()
	all, err := in.resources.Clusters.All(in.ctx)
	in.must(err)
	for _, c := range all {
		var status spec.ClusterStatus
		if in.must(json.Unmarshal(c.Status, &status)); status.Status != spec.Available {
			in.t.Fatalf("cluster %s: %s", c.Spec.Name, c.Status)
		}
	}
}

// measure returns the cost of a cluster while run runs.
func (in *installation) measure(clusters int, run func()) cost {
	in.Etcd.TakeUsage()
	began := time.Now()
	run()
	etcd := in.Etcd.TakeUsage()
	rate := func(n int) float64 { return float64(n) / float64(clusters) / time.Since(began).Minutes() }
	return cost{
		"writes/min": rate(etcd.Writes), "reads/min": rate(etcd.Reads), "read-B/min": rate(etcd.ReadBytes),
		"events/min": rate(etcd.Events), "event-B/min": rate(etcd.EventBytes), "scanned/min": rate(etcd.Scanned),
	}
}

// creationSpan spreads the creations, so that the passes that they trigger do not coalesce.
const creationSpan = 10 * time.Second

// phases are the costs of a cluster while all are created, one after the other, and while all are idle.
type phases struct{ creating, idle cost }

func runClusters(t *testing.T, clusters int) (p phases) {
	bubble.Test(t, func(t *testing.T) {
		in := install(t)
		p.creating = in.measure(clusters, func() {
			for i := range clusters {
				in.create(fmt.Sprintf("c%03d", i))
				time.Sleep(creationSpan / time.Duration(clusters))
			}
			time.Sleep(warmUp)
		})
		in.checkAvailable()
		p.idle = in.measure(clusters, func() { time.Sleep(time.Minute) })
		in.checkAvailable()
	})
	return p
}

func compareInstallations(t *testing.T, few, many int) {
	a, b := runClusters(t, few), runClusters(t, many)
	checkTraffic(t, "creating", a.creating, b.creating, 1.3)
	checkTraffic(t, "idle", a.idle, b.idle, 1.3)
	if was, is := a.idle["scanned/min"], b.idle["scanned/min"]; was == 0 || is > 2*was {
		t.Errorf("etcd scans %.0f keys a minute for each of %d idle clusters, and %.0f for each of %d", was, few, is, many)
	}
}

func TestCostOfAClusterDoesNotGrow(t *testing.T) {
	testenv.Measurement(t)
	compareInstallations(t, 3, 20)
}

func TestCostOfACluster(t *testing.T) {
	testenv.Measurement(t)
	compareInstallations(t, 10, *clustersFlag)
}
