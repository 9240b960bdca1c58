package switchover

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/jobs/recovery"
	"github.com/redoubtdb/redoubt/node"
	"github.com/redoubtdb/redoubt/region/pairing"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
	"github.com/redoubtdb/redoubt/test/bubble"
	"github.com/redoubtdb/redoubt/test/sim/fabric"
	"github.com/redoubtdb/redoubt/test/sim/world"
	"github.com/redoubtdb/redoubt/test/testenv"
)

const (
	clusterName = "c"
	// remote is the host from which the other region reaches a site's bucket.
	remote = "remote"
	oneWay = 40 * time.Millisecond
)

// site is a region with real nodes under virtual time, one for each shard.
type site struct {
	*Region
	t     *testing.T
	ctx   context.Context
	world *world.World
	admin *world.Process
	log   *slog.Logger
	other *site

	standalone bool // its nodes do not run in cluster mode
	lookout    bool // its nodes read the other region's records
	masterKeys []string

	stopDaemon func()
	nodes      []func() // stop them
}

// inPair runs a test on a primary region and its standby, which both have the key "first".
func inPair(t *testing.T, test func(t *testing.T, a, b *site)) {
	testenv.Extended(t)
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		a, b := newSite(t, "a"), newSite(t, "b")
		a.connect(b)
		b.connect(a)
		a.startNode(0)
		a.set("first")
		a.startDaemon()
		b.do(b.CreateStandby)
		b.startNode(0)
		b.startDaemon()
		b.awaitKey("first")
		test(t, a, b)
	})
}

func newSite(t *testing.T, name string) *site {
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
	t.Cleanup(cancel)
	s := &site{t: t, ctx: ctx, world: world.New(t, 1), log: slog.New(slog.NewTextHandler(t.Output(), nil)).With("region", name)}
	s.admin = s.world.Process("admin", clusterName)
	s.world.Fabric.Add(fabric.Rule{From: remote, Delay: oneWay}, fabric.Rule{To: remote, Delay: oneWay})
	return s
}

func (s *site) connect(other *site) {
	cfg := Config{Cluster: clusterlog.Open(s.admin.Etcd, s.admin.Store, nil, clusterName, s.log), Other: other.world.Process(remote, clusterName).Store}
	s.Region, s.other = Open(cfg), other
}

func (s *site) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

type request func(context.Context, Options) (*Status, error)

func (s *site) do(r request) *Status {
	s.t.Helper()
	status, err := r(s.ctx, Options{})
	s.must(err)
	return status
}

func (s *site) expect(want error, r request, o Options) {
	s.t.Helper()
	if _, err := r(s.ctx, o); !errors.Is(err, want) {
		s.t.Fatalf("got %v, want %v", err, want)
	}
}

func (s *site) background(run func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(s.ctx)
	var running sync.WaitGroup
	running.Go(func() { run(ctx) })
	stop = func() { cancel(); running.Wait() }
	s.t.Cleanup(stop)
	return stop
}

func (s *site) startDaemon() {
	r := Open(s.cfg)
	s.stopDaemon = s.background(func(ctx context.Context) { _ = r.Run(ctx) })
}

func (s *site) startNode(shard int) {
	id := fmt.Sprint("n", len(s.nodes))
	p := s.world.Process(id, clusterName)
	cfg := node.Config{
		Cluster: clusterName, NodeID: id, Shard: shard, Listen: fmt.Sprint("127.0.0.1:", 7000+shard), ClusterEnabled: !s.standalone,
		Network: p.Network, Etcd: p.Etcd, Store: p.Store, SegmentAge: time.Second, Logger: s.log,
	}
	if s.lookout {
		cfg.PeerStores = append(cfg.PeerStores, s.cfg.Other)
	}
	cfg.EncryptionKeys = s.masterKeys
	s.nodes = append(s.nodes, s.background(func(ctx context.Context) {
		for err := node.ErrRestart; errors.Is(err, node.ErrRestart); s.log.Info("the node has exited", "err", err) {
			var n *node.Node
			if n, err = node.New(cfg); err == nil {
				err = errors.Join(n.Run(ctx), n.Close())
			}
		}
	}))
}

func (s *site) stop() {
	s.stopDaemon()
	for _, stop := range s.nodes {
		stop()
	}
}

func (s *site) loseEtcd() {
	s.stop()
	_, err := s.admin.Etcd.Delete(s.ctx, "/", clientv3.WithPrefix())
	s.must(err)
}

func (s *site) recover() error {
	_, err := recovery.Cluster{Cluster: s.cfg.Cluster, Repo: s.cfg.Cluster.Snapshots}.Recover(s.ctx, clusterlog.Selection{}, recovery.Options{})
	return err
}

// partition holds the requests of each region to the other's bucket, and delivers them late.
func (s *site) partition() (heal func()) {
	rule := fabric.Rule{From: remote, Effect: fabric.Hold}
	here, there := s.world.Fabric.Add(rule), s.other.world.Fabric.Add(rule)
	return func() { here(); there() }
}

// command follows one redirect. go-redis's cluster client does I/O under a mutex, which can stop virtual time.
func (s *site) command(args ...any) error { return s.commandAfter(nil, args...) }

// get reads a key in either role.
func (s *site) get(key string) error {
	return s.commandAfter(func(ctx context.Context, c *redis.Conn) error { return c.ReadOnly(ctx).Err() }, "get", key)
}

func (s *site) commandAfter(connect func(context.Context, *redis.Conn) error, args ...any) error {
	send := func(addr string) error {
		db := redis.NewClient(&redis.Options{Addr: addr, Dialer: s.admin.Network.DialContext, Protocol: 2, MaxRetries: -1, OnConnect: connect})
		defer db.Close()
		return db.Do(s.ctx, args...).Err()
	}
	err := send("127.0.0.1:7000")
	if addr, moved := redis.IsMovedError(err); moved {
		return send(addr)
	}
	return err
}

func (s *site) eventually(what string, check func() error) {
	s.t.Helper()
	testenv.Eventually(s.t, testenv.Patience, what, func(context.Context) error { return check() })
}

func (s *site) set(key string) {
	s.t.Helper()
	s.eventually("a write of "+key, func() error { return s.command("set", key, "v") })
}

func (s *site) awaitKey(key string) {
	s.t.Helper()
	s.eventually("key "+key, func() error { return s.get(key) })
}

func (s *site) refusesWrites() {
	s.t.Helper()
	if s.command("set", "refused", "v") == nil {
		s.t.Fatal("the region accepts writes")
	}
}

func (s *site) awaitPhase(phase pairing.Phase) {
	s.t.Helper()
	s.eventually("phase "+string(phase), func() error {
		if own, err := s.refresh(s.ctx); !own.In(phase) {
			return fmt.Errorf("got %+v, %v", own, err)
		}
		return nil
	})
}

// leads requires that this region is the primary, and that the other one follows it.
func (s *site) leads(key string) {
	s.t.Helper()
	s.awaitPhase(pairing.Primary)
	s.set(key)
	s.other.awaitKey(key)
	s.other.awaitKey("first")
	s.other.refusesWrites()
}

// endLog leaves a switchover undecided, with the log ended and no daemon in this region.
func (s *site) endLog() {
	s.t.Helper()
	s.other.stopDaemon()
	s.expect(nil, s.Switchover, Options{NoWait: true, Timeout: time.Hour})
	s.awaitPhase(pairing.Switching)
	s.stopDaemon()
	s.other.startDaemon()
	s.other.awaitPhase(pairing.Ready)
	ready, err := s.readPeer(s.ctx)
	s.must(err)
	s.eventually("the end of the log", func() error {
		o, err := s.current(s.ctx, ready)
		if err != nil || o.Shards[0].Mode == pairing.ModeEnded {
			return err
		}
		o.Now = o.Own.Time
		return errors.Join(errors.New("it is open"), round{Region: s.Region, observation: o, progress: func(string) {}}.run(s.ctx, pairing.Next(o.View).Steps))
	})
	s.refusesWrites()
}
