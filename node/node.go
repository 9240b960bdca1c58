package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/mem/memlimit"
	"github.com/redoubtdb/redoubt/internal/telemetry/insight"
	"github.com/redoubtdb/redoubt/node/coord/kept"
	"github.com/redoubtdb/redoubt/node/coord/membership"
	"github.com/redoubtdb/redoubt/node/engine"
	"github.com/redoubtdb/redoubt/node/memory/defrag"
	"github.com/redoubtdb/redoubt/node/ops/admin"
	"github.com/redoubtdb/redoubt/node/ops/insights"
	"github.com/redoubtdb/redoubt/node/ops/metrics"
	"github.com/redoubtdb/redoubt/node/ops/repair"
	"github.com/redoubtdb/redoubt/node/ops/snapshotter"
	"github.com/redoubtdb/redoubt/node/ops/timekeeper"
	"github.com/redoubtdb/redoubt/node/ops/verifier"
	"github.com/redoubtdb/redoubt/node/server"
	"github.com/redoubtdb/redoubt/relay"
	"github.com/redoubtdb/redoubt/relay/channel"
	"github.com/redoubtdb/redoubt/relay/cluster"
	"github.com/redoubtdb/redoubt/relay/sentinel"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot/rescue"
	"github.com/redoubtdb/redoubt/snapshot/snapsocket"
	"github.com/redoubtdb/redoubt/wal"
)

// errReload: the data in memory is not a prefix of the log any more.
var errReload = errors.New("node: the data must be loaded again")

// Node is one process's part in a shard. New listens, Run serves until its
// context ends, Close waits for the rest.
type Node struct {
	cfg         Config
	log         *slog.Logger
	shard       *etcdfence.Shard
	store       *s3segments.Store
	segments    *s3segments.Shard
	engine      *engine.Engine
	clock       *timekeeper.Clock
	timekeeper  *timekeeper.Keeper
	settings    *settings
	encryption  *encryption
	server      *server.Server
	admin       *admin.Admin
	sentinel    *sentinel.Server // nil: it is not served
	sentinelAt  string           // where others are told that it is
	rescuer     *rescuer
	repair      *repair.Repairer
	kept        *kept.Writes
	metrics     *metrics.Metrics
	defrag      *defrag.Defragmenter
	insights    *insights.Collector
	snapshotter *snapshotter.Snapshotter
	snapSocket  *snapsocket.Server // nil: it is not served
	scrubbing   scrubbing
	verifier    *verifier.Verifier
	entrySizes  verifier.EntrySizes
	member      *membership.Member
	mesh        *membership.Mesh // nil: the node is not in cluster mode
	announce    addresses
	listening   server.Listeners

	load           loadProgress
	leading        atomic.Pointer[leadership] // the present term as primary; nil: there is none
	elected        atomic.Bool                // a term is won and not over, begun or not
	termsWon       atomic.Uint64
	ready          atomic.Bool // has caught up with the log once since it was loaded
	offLog         atomic.Bool // etcd's log is not the one that was applied, see stranded
	leader         relay.Shard
	identity       *channel.Identity
	relays         []*relay.Relay
	onward         *relay.Relay                     // of clients that a Sentinel has sent here; nil: there is none
	owner          atomic.Pointer[s3segments.Owner] // of the shard's objects, as of the last load
	disowned       chan error                       // the sealer has found another owner
	peers          atomic.Pointer[[]etcdfence.NodeInfo]
	bringers       atomic.Pointer[[]etcdfence.NodeInfo] // relays: processes that pass clients on and are no nodes
	readers        *readers
	firstBuild     firstBuild
	upgrade        upgrade
	rollCall       rollCall
	region         region
	placement      placement
	directory      membership.Directory
	joinTerms      joinTerms
	unreadUsers    atomic.Pointer[etcdfence.UnreadUsers] // nil: none
	sealed         atomic.Uint64                         // newest sealed seq heard of
	tail           atomic.Uint64                         // newest seq heard of
	opened         atomic.Int64                          // newest epoch of which the log was followed
	behindSince    atomic.Int64                          // Unix ms of the newest entry applied while behind
	logged         atomic.Uint64                         // payload bytes appended or applied
	activity       activity
	leaderless     atomic.Int64                    // since when no primary is known, Unix seconds; 0: there is one, or never was
	standBackUntil atomic.Pointer[time.Time]       // with its monotonic reading; nil: it does not stand back
	request        atomic.Pointer[handoverRequest] // the last one heard of
	changed        chan struct{}                   // the role changed: register anew
	dropped        atomic.Pointer[wal.Position]    // committed, of the last data that had uncommitted writes or was dropped; nil: none
	untold         sync.WaitGroup                  // ends of terms that etcd is yet to be told of

	closeOnce sync.Once
	closeErr  error
}

// New checks the configuration and listens. Clients are answered -LOADING until
// Run has loaded the data.
func New(cfg Config) (*Node, error) {
	if err := cfg.Check(); err != nil {
		return nil, fmt.Errorf("node: %w", err)
	}
	encryption, err := newEncryption(&cfg)
	if err != nil {
		return nil, fmt.Errorf("node: %w", err)
	}
	ln, err := cfg.listenForClients()
	if err != nil {
		return nil, fmt.Errorf("node: %w", err)
	}
	n := &Node{
		cfg: cfg, store: cfg.Store, segments: s3segments.NewShard(cfg.Store, cfg.Shard),
		log:       cfg.Logger.With("node", cfg.NodeID, "shard", cfg.Shard),
		listening: ln, announce: cfg.announced(ln.Addr(), ln.TLSAddr()), changed: make(chan struct{}, 1), disowned: make(chan error, 1),
		readers: newReaders(time.Now()), encryption: encryption, clock: timekeeper.NewClock(cfg.ClockShift),
	}
	n.timekeeper = newTimekeeper(n)
	var view cluster.Source
	if cfg.clusterMode() {
		view = &n.directory
	}
	n.engine = engine.New(engine.Config{
		Table: Table(), Keyspace: keyspace.New(keyspace.Config{
			Databases: cfg.Databases, LFULogFactor: keyspace.DefaultLFULogFactor, LFUDecayTime: keyspace.DefaultLFUDecayTime, Slots: cfg.clusterMode(),
			HashSeed: keyspace.RandomHashSeed(), // until it loads; nodes in one process must not agree by accident

			InlineCollections: true,
		}), Logger: n.log, Audit: cfg.Audit, Host: host{n}, Zone: cfg.AZ, Cluster: view, Shard: cfg.Shard, Clock: n.clock.At,
		Clients: func(yield func(*engine.Session) bool) { n.server.Sessions(yield) },

		StoredReplyBudget: cfg.StoredReplyBudget,
	})
	n.startMesh()
	n.snapshotter = n.newSnapshotter()
	n.metrics = n.newMetrics()
	n.settings = newSettings(&cfg, ln, n.engine, n.log)
	n.defrag = newDefragmenter(n.engine, n.settings, &cfg)
	n.settings.primary = n.primaryAddress
	n.settings.endpointChanged = n.reregister
	if most := n.settings.ClientFiles; int64(cfg.MaxClients) > most {
		n.log.Warn("maxclients was lowered to fit the open file limit", "maxclients", cfg.MaxClients, "now", most)
	}
	tail := rescue.NewTail(rescue.TailLimit)
	n.shard = etcdfence.Open(cfg.Etcd, cfg.Cluster, cfg.Shard, etcdfence.Options{
		HeadLimit: cfg.HeadLimit, LeaseTTL: cfg.LeaseTTL, Spill: n.segments, Logger: n.log, Metrics: n.metrics, Witness: rescueWitness(&cfg, tail),
	})
	n.region.regionEnv = newRegionEnv(n)
	n.engine.Region = &n.region.Tracker
	n.upgrade = upgrade{cfg: &n.cfg, cluster: n.shard.Cluster, log: n.log, now: n.clock.Now, clockBelieved: n.timekeeper.Believed}
	n.member = n.newMember()
	n.joinTerms = joinTerms{cfg: &n.cfg, engine: n.engine, settings: n.settings}
	n.insights = n.newInsights()
	n.verifier = newVerifier(n)
	if err := n.configure(); err != nil {
		return nil, errors.Join(fmt.Errorf("node: %w", err), ln.Close())
	}
	if n.identity, err = channel.NewIdentityOn(cfg.dialer()); err != nil {
		return nil, errors.Join(fmt.Errorf("node: %w", err), ln.Close())
	}
	n.repair = newRepairer(n)
	n.kept = newKeptWrites(n)
	n.rescuer = newRescuer(n, tail)
	n.server = server.New(n.engine, server.Config{
		Settings: &n.settings.Settings, Listeners: ln, Nodes: n.takesClients(ln.Files), Moved: n.moveOnward(), Handshake: cfg.TLS.Handshake, Logger: n.log,
		Loops: cfg.eventLoops(),
	})
	n.admin = n.newAdmin()
	n.server.Start()
	if err := n.startRelays(); err != nil {
		return nil, errors.Join(fmt.Errorf("node: %w", err), n.Close())
	}
	if err := n.startClusterEndpoint(); err != nil {
		return nil, errors.Join(fmt.Errorf("node: %w", err), n.Close())
	}
	if err := n.startSentinel(); err != nil {
		return nil, errors.Join(fmt.Errorf("node: %w", err), n.Close())
	}
	n.snapSocket = serveSnapshotSocket(n)
	return n, nil
}

// Addr is the address that clients reach the node at without TLS; "" when only
// TLS is served.
func (n *Node) Addr() string { return n.listening.Addr() }

// TLSAddr is the address that clients reach the node at over TLS; "" when TLS is
// not served.
func (n *Node) TLSAddr() string { return n.listening.TLSAddr() }

// Role is what the node is to its shard at this moment.
func (n *Node) Role() Role { return n.engine.Role() }

// Run loads the data and serves, as replica or primary, until ctx ends; a
// primary then hands over. It returns early only when the node cannot go on:
// the log or a snapshot is damaged or of a newer format, or the shard's data
// and etcd do not belong together, or not any more, or the node may not be part of
// its sharded cluster (see ErrShardRemoved), or after a recovery (see ErrRestart).
func (n *Node) Run(ctx context.Context) error {
	if delay := n.cfg.ClusterShutdownDelay; delay > 0 {
		var stop func()
		ctx, stop = delayShutdown(ctx, func(ctx context.Context) { redirectAsReplica(ctx, n, delay) })
		defer stop()
	}
	err := n.placeShard(ctx)
	if err == nil {
		err = n.rescuer.finish(ctx, n.runDuties(ctx))
	}
	if ctx.Err() != nil && errors.Is(err, context.Canceled) {
		return nil
	}
	return err
}

// runDuties runs all goroutines of the node, until ctx ends or one fails.
func (n *Node) runDuties(ctx context.Context) error {
	g, gctx := errgroup.WithContext(ctx)
	for _, run := range n.member.Tasks() {
		g.Go(func() error { return run(gctx) })
	}
	g.Go(func() error { return n.watchPeers(gctx) })
	g.Go(func() error { return n.watchRelays(gctx) })
	g.Go(func() error { return n.hearMessages(gctx) })
	g.Go(func() error { return n.serveFreshReads(gctx) })
	g.Go(func() error { return n.watchHandover(gctx) })
	g.Go(func() error { return n.watchOwner(gctx) })
	g.Go(func() error { return n.rescuer.watch(gctx) })
	g.Go(func() error { return n.repair.Run(gctx) })
	g.Go(func() error { return n.region.watch(gctx) })
	g.Go(func() error { n.region.lookout.Run(gctx, func() bool { return n.Role() == RolePrimary }); return nil })
	g.Go(func() error { return n.region.dismissClients(gctx, n.engine, n.settings) })
	g.Go(func() error { return n.region.watchMirror(gctx) })
	g.Go(func() error { return n.watchLevel(gctx) })
	g.Go(func() error { return n.upgrade.watch(gctx) })
	g.Go(func() error { return n.encryption.watchKeys(gctx, n.shard, n.log, n.roleChanged) })
	g.Go(func() error { return n.snapshotter.Watch(gctx) })
	g.Go(func() error { return examineEtcd(gctx, n.shard, n.log) })
	g.Go(func() error { return n.measureEtcd(gctx) })
	g.Go(func() error { return n.snapshotter.Run(gctx) })
	g.Go(func() error { return n.admin.Run(gctx) })
	g.Go(func() error { return n.insights.Run(gctx) })
	g.Go(func() error { return n.verifier.Run(gctx) })
	g.Go(func() error { return n.releaseMemory(gctx) })
	g.Go(func() error { return n.engine.RunIndexes(gctx) })
	if n.cfg.PaceCollector {
		if err := memlimit.DisableHugePages(); err != nil {
			n.log.Warn("cannot disable transparent huge pages, which can increase memory use", "err", err)
		}
		g.Go(func() error { n.defrag.RunCollections(gctx); return nil })
		g.Go(func() error {
			memlimit.PaceCollector(gctx, n.settings.Engine.Memory.Load, &n.engine.Activity)
			return nil
		})
	}
	if n.cfg.ManagedParameters {
		managed := managedParameters{e: n.engine, s: n.settings}
		g.Go(func() error { return managed.watch(gctx, n.shard.Cluster, n.server.LimitsChanged) })
	}
	if n.cfg.ManagedUsers {
		g.Go(func() error { return n.watchUsers(gctx) })
		g.Go(func() error { return followIssuerKeys(gctx, n.shard.Cluster, n.engine.Users.Tokens, n.log) })
	}
	g.Go(func() error {
		if err := n.member.AdmitNode(gctx); err != nil {
			return err
		}
		g.Go(func() error { return n.register(gctx) })
		return n.runRoles(gctx)
	})
	err := g.Wait()
	n.untold.Wait()
	return err
}

// runRoles is the node's life: load, follow, lead, and again.
func (n *Node) runRoles(ctx context.Context) error {
	err := n.trackingLeader(ctx, n.loadData)
	stop := n.timekeeper.Start(ctx) // after the load, which has waited for the bucket
	defer stop()
	for {
		switch {
		case err == nil:
			var term *etcdfence.Term
			if term, err = n.follow(ctx); err == nil {
				err = n.region.lead(ctx, term)
			} else if n.kept.Held() && ctx.Err() == nil {
				err = discardKept(n, err)
			}
		case repair.Quarantines(err):
			why := err
			err = n.trackingLeader(ctx, func(ctx context.Context) error { return n.repair.Quarantine(ctx, why, n.loadData) })
		case errors.Is(err, errReload):
			n.log.Warn("loading the data again", "why", err)
			if err = n.repair.Check(); err == nil {
				err = n.trackingLeader(ctx, n.loadData)
			}
		default:
			return err
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
	}
}

// Close stops serving and waits. It is idempotent. Run must have returned, or
// its context have ended. It fails if it gives up on a client that has not read the reply to a write.
func (n *Node) Close() error {
	n.closeOnce.Do(func() {
		n.engine.Broker.Feeds.End(lastMessages)
		errs := []error{n.snapSocket.Close(), n.sentinel.Close(), n.onward.Close()}
		for _, r := range n.relays {
			errs = append(errs, r.Close())
		}
		droppedBefore := n.server.DroppedWrites()
		n.server.Drain()
		errs = append(errs, n.server.Close())
		// No health check can ask this node any more, and its log may be deleted with it. Its exit is reported.
		if dropped := n.server.DroppedWrites() - droppedBefore; dropped > 0 {
			errs = append(errs, fmt.Errorf("%s (connections closed: %d), so a popped job may be lost", insight.DroppedAtShutdown, dropped))
		}
		n.closeErr = errors.Join(errs...)
		n.admin.Wait()
		n.rescuer.tail.Close()
	})
	return n.closeErr
}

// roleChanged lets the registration tell the others, and the sentinel and the view clients.
func (n *Node) roleChanged() {
	n.sentinel.Changed()
	n.leader.Wake()
	n.reregister()
}

// reregister makes the registration compare what it has said with the node's state now.
func (n *Node) reregister() {
	select {
	case n.changed <- struct{}{}:
	default:
	}
}

// appended records a commit of this primary.
func (n *Node) appended(s wal.AppendStats) {
	n.metrics.Committed(s)
	n.logged.Add(uint64(s.Bytes))
	n.entrySizes.Note(n.committedSeq(), s.Bytes)
	n.insights.Committed(s.Latency)
}

// appliedAt notes how far behind the newest applied entry is.
func (n *Node) appliedAt(e *wal.Entry) {
	n.behindSince.Store(e.Time)
	n.logged.Add(uint64(len(e.Payload)))
	if n.tail.Load() < e.Seq {
		n.tail.Store(e.Seq)
	}
}

// caughtUp notes that everything up to tail is applied.
func (n *Node) caughtUp(tail uint64) {
	n.tail.Store(tail)
	n.behindSince.Store(0)
	if n.ready.CompareAndSwap(false, true) {
		if !n.region.Mode().Standby() {
			n.opened.Store(n.engine.Position().Epoch)
		}
		n.engine.Publish() // so that the registration with the new role has the size of the loaded data
		n.engine.Ready()
		n.leader.Wake()
		n.load.started.Store(0)
		n.log.Info("caught up with the log", "seq", tail)
		n.roleChanged()
	}
}

// lag is how far a replica is behind, in entries it has heard of and in
// milliseconds since the newest one it applied was written.
func (n *Node) lag() (entries uint64, ms int64) {
	applied := n.engine.AppliedSeq()
	if tail := n.tail.Load(); tail > applied {
		entries = tail - applied
	}
	if since := n.behindSince.Load(); since > 0 && entries > 0 {
		ms = max(0, n.clock.Now().UnixMilli()-since)
	}
	return entries, ms
}
