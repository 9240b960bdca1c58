package agent

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/control/keywrap"
	"github.com/redoubtdb/redoubt/control/preflight"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/internal/text/bytesize"
	"github.com/redoubtdb/redoubt/s3segments"
)

// Config is what an agent needs. Etcd stays the caller's to close, after the agent.
type Config struct {
	HostID              string
	AZ                  string
	Address             string // that clients reach its nodes at
	Bind                string // that nodes listen on; default Address
	Memory              bytesize.Size
	FirstPort, LastPort int
	// FirstEndpointPort and LastEndpointPort are those that endpoints of clusters may have
	// here; default: those of nodes.
	FirstEndpointPort, LastEndpointPort int
	// EndpointsHeld: another process of the host holds the endpoints, and no relay is started.
	EndpointsHeld bool
	Dir           string
	Engines       Engines
	Version       string // of the agent
	Etcd          *clientv3.Client
	// NodeFlags are those of `redoubt node` that are the same for all nodes, by name:
	// etcd, the object storage, the level of logs.
	NodeFlags map[string]any
	// NodeSettings are the installation's tuning, which overrides NodeFlags.
	NodeSettings map[string]string
	// NodeEnv is what nodes have in their environment beside the agent's, and before it.
	NodeEnv []string
	// RelayFlags are those of `redoubt relay` that it has not in common with nodes. It is restarted
	// when they change.
	RelayFlags map[string]string

	// EtcdUser is the name in the certificate that Etcd shows; "": none, and nodes get none of their own.
	EtcdUser string
	// DialEtcd connects with the certificate and key in a file. Nil: Etcd is used for nodes, too.
	DialEtcd func(ctx context.Context, file string) (*clientv3.Client, error)
	// Keys unwrap the private keys in assignments. Nil: the control plane leaves them plain.
	Keys *keywrap.Keys
	// OpenStore opens a cluster's objects as a starting node would. Nil: the agent runs no preflights.
	OpenStore func(ctx context.Context, cluster string) (*s3segments.Store, error)

	// EndLeft kills the nodes that an earlier agent has left, and starts them again:
	// for when what they work with has ended with it.
	EndLeft bool
	// NoGroups leaves control groups alone: several agents may be in one process then,
	// and nodes are held to their memory by GOMEMLIMIT and maxmemory.
	NoGroups bool

	// StopNodes makes the end of the agent that of its nodes.
	StopNodes bool
	Grace     time.Duration // for a node to hand over and stop; default 30 s
	LogSize   int64         // of one log file; default 16 MiB
	LogFiles  int           // older ones that are kept; default 4
	HostTTL   time.Duration // how long the host is known without the agent; default fleet.DefaultTTL

	FirstRetry time.Duration // after a node's first failure, doubled with each; default 500 ms
	MostRetry  time.Duration // default 1 min
	Stable     time.Duration // a node that ran for so long starts anew with FirstRetry; default 30 s

	Logger  *slog.Logger          // default: nothing is logged
	Metrics prometheus.Registerer // default: not exported
}

func (c Config) withDefaults() Config {
	if c.Bind == "" {
		c.Bind = c.Address
	}
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	if c.Metrics == nil {
		c.Metrics = prometheus.NewRegistry()
	}
	setDefault(&c.FirstEndpointPort, c.FirstPort)
	setDefault(&c.LastEndpointPort, c.LastPort)
	setDefault(&c.Grace, 30*time.Second)
	setDefault(&c.LogSize, 16<<20)
	setDefault(&c.LogFiles, 4)
	setDefault(&c.FirstRetry, 500*time.Millisecond)
	setDefault(&c.MostRetry, time.Minute)
	setDefault(&c.Stable, 30*time.Second)
	return c
}

func setDefault[T int | int64 | time.Duration](v *T, d T) {
	if *v <= 0 {
		*v = d
	}
}

const (
	// probeStarting and probeRunning are how often nodes are asked whether they serve.
	probeStarting = 100 * time.Millisecond
	probeRunning  = 2 * time.Second
	// tendEvery is how often logs are looked at, and the programs of engines.
	tendEvery = 10 * time.Second
	// corruptRetry is how often it is tried to read what could not be read.
	corruptRetry = 2 * time.Second
	// reportTimeout bounds the last report.
	reportTimeout = 5 * time.Second
)

// Agent runs the nodes of one host. Open makes it, Run is its life, Close lets go of
// the directory.
type Agent struct {
	cfg      Config
	self     fleet.Host
	fleet    *fleet.Fleet
	keeper   *keeper
	opener   *keywrap.Opener
	engines  Engines
	features features
	dir      folder
	holds    holds  // for the keeper's goroutine
	nodes    string // directory of their folders
	lock     *os.File
	log      *slog.Logger
	metrics  *metrics
	reg      atomic.Pointer[fleet.Registration] // nil: not yet
	informed atomic.Bool                        // assignments have been read
	relay    relayState
	close    sync.Once
	closeErr error
}

// Open takes the directory, and the nodes that an earlier agent has left in it. It
// touches neither etcd nor a process.
func Open(cfg Config) (*Agent, error) {
	cfg = cfg.withDefaults()
	dir, err := filepath.Abs(cfg.Dir)
	if err != nil {
		return nil, fmt.Errorf("agent: %w", err)
	}
	lock, instance, err := takeDir(dir)
	if err != nil {
		return nil, err
	}
	a := &Agent{cfg: cfg, engines: cfg.Engines, features: features{}, relay: relayState{began: make(chan struct{}, 1)}, lock: lock, log: cfg.Logger.With("host", cfg.HostID)}
	if err := a.open(dir, instance); err != nil {
		return nil, errors.Join(err, lock.Close())
	}
	return a, nil
}

func (a *Agent) open(dir, instance string) error {
	cfg := a.cfg
	versions, err := cfg.Engines.List()
	if err != nil {
		return err
	}
	if len(versions) == 0 {
		return fmt.Errorf("agent: %s has no engine binary: put redoubt there, named by its version", cfg.Engines.Dir)
	}
	site := cfg.site()
	a.self = fleet.Host{
		ID: cfg.HostID, Instance: instance, AZ: cfg.AZ, Address: cfg.Address, Memory: cfg.Memory,
		FirstPort: cfg.FirstPort, LastPort: cfg.LastPort, Engines: versions, Agent: cfg.Version, Started: time.Now().UTC(),
		EtcdUser: cfg.EtcdUser, EncryptionKeys: cfg.Keys.IDs(), RollingRestarts: true, CPUs: runtime.GOMAXPROCS(0),
		Tuning: true, NodeConfig: cfg.reportedFlags(), NodeSettings: cfg.NodeSettings,
	}
	a.self.FirstEndpointPort, a.self.LastEndpointPort = a.endpointPorts()
	var groups *groups
	if !cfg.NoGroups {
		if groups, err = openGroups(groupMount, groupSelf); err != nil {
			a.log.Warn("cannot set memory.max for nodes; only GOMEMLIMIT and maxmemory limit their memory", "why", err)
			groups = nil
		}
	}
	a.dir, a.nodes = folder(dir), filepath.Join(dir, "nodes")
	if err := readJSON(a.dir.path(holdsFile), &a.holds); err != nil {
		a.log.Warn("cannot read the last revision of the assignments", "err", err)
	}
	m := &host{
		dir: a.nodes, site: site, engines: cfg.Engines, version: cfg.Version,
		logs: logs{size: cfg.LogSize, keep: cfg.LogFiles}, groups: groups, log: a.log,
	}
	a.fleet = fleet.Open(cfg.Etcd, fleet.Options{TTL: cfg.HostTTL, Logger: a.log})
	a.metrics = newMetrics(cfg.Metrics, a.Healthy)
	a.keeper = newKeeper(keeperConfig{
		machine: m, leases: leaders{cli: cfg.Etcd, dial: cfg.DialEtcd, dir: a.nodes, site: site, log: a.log}, prober: checker{site, a.nodes}, log: a.log,
		pacing: pacing{first: cfg.FirstRetry, most: cfg.MostRetry, stable: cfg.Stable}, grace: cfg.Grace, random: rand.Float64,
		observe: a.metrics,
	})
	if err := a.keeper.find(cfg.EndLeft); err != nil {
		return err
	}
	a.opener = keywrap.NewOpener(cfg.Keys, a.log)
	for _, n := range a.keeper.core.nodes {
		if last := n.last(); last != nil {
			a.opener.Know(last.Cluster, last.TLS)
			a.opener.Know(last.Cluster, last.Etcd)
		}
	}
	return nil
}

// Run registers the host and keeps its nodes until ctx ends: the nodes go on, unless
// Config.StopNodes. It ends early when the host's id is another agent's.
func (a *Agent) Run(ctx context.Context) (err error) {
	rctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	reporter := a.fleet.Report(a.cfg.HostID)
	var wg sync.WaitGroup
	wg.Go(func() {
		if err := a.attend(rctx, reporter); err != nil {
			stop(err)
		}
	})
	// Whatever becomes of that: what died while no agent ran, or dies while etcd is
	// away, is seen.
	a.keeper.run(rctx)
	if ctx.Err() == nil {
		err = context.Cause(rctx)
	}
	wg.Wait()
	if a.cfg.StopNodes {
		a.keeper.stopAll()
	}
	cctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), reportTimeout)
	defer cancel()
	if cerr := reporter.Close(cctx); cerr != nil {
		a.log.Warn("could not report the final status of nodes", "err", cerr)
	}
	switch reg := a.reg.Load(); {
	case reg == nil:
	case a.cfg.StopNodes:
		err = errors.Join(err, reg.Close())
	default:
		reg.Leave() // the next agent may come in time
	}
	return err
}

// Running names the nodes that have a process; after Run.
func (a *Agent) Running() []string {
	return slices.DeleteFunc(a.keeper.core.running(), func(name string) bool { return name == relayName })
}

// Healthy is nil when the host is registered and knows its assignments.
func (a *Agent) Healthy() error {
	reg := a.reg.Load()
	switch {
	case reg == nil, !reg.Registered():
		return errors.New("the host is not registered")
	case !a.informed.Load():
		return errors.New("assignments have not been read yet")
	}
	return nil
}

// attend registers, and brings assignments, until ctx ends or etcd forbids it.
// Nothing is reported before: the id may be another's.
func (a *Agent) attend(ctx context.Context, reporter *fleet.Reporter) error {
	a.self.ClusterEngines = a.features.sharding(ctx, a.engines, a.self.Engines)
	a.self.DefaultUserEngines = a.features.having(FeatureDefaultUser, a.engines, a.self.Engines)
	a.self.EngineLevels = a.features.levels(a.engines, a.self.Engines)
	reg, err := a.fleet.Register(ctx, a.self)
	if err != nil {
		return ignoreEnd(ctx, err)
	}
	a.reg.Store(reg)
	a.log.Info("host is registered", "az", a.self.AZ, "address", a.self.Address, "engines", strings.Join(a.self.Engines, " "))
	wctx, stop := context.WithCancelCause(ctx)
	var wg sync.WaitGroup
	defer wg.Wait()
	defer stop(nil)
	wg.Go(func() {
		select {
		case <-reg.Done():
			stop(reg.Err())
		case <-wctx.Done():
		}
	})
	wg.Go(func() { a.tendHost(wctx, reg) })
	wg.Go(func() { a.opener.Run(wctx) })
	if a.cfg.OpenStore != nil {
		wg.Go(func() { reg.ServePreflights(wctx, a.preflight) })
	}
	for {
		err = a.fleet.WatchAssignmentRevisions(wctx, a.self.ID, func(all []fleet.Assignment, revision int64) {
			a.informed.Store(true)
			reporter.Refresh()
			a.opener.Use(func(lookup keywrap.Lookup) {
				open, locked := unwrapped(all, lookup)
				a.keeper.post(wctx, func(now time.Time) {
					a.updateHolds(all, revision)
					a.keeper.core.assign(append(a.keeper.core.usable(open, locked), a.relays()...), now)
					a.keeper.report = func(all []fleet.Status) { reporter.Set(a.relay.note(all)) }
				})
			})
		})
		if !errors.Is(err, fleet.ErrCorrupt) {
			return ignoreEnd(ctx, err)
		}
		// What is assigned is not known, so everything stays as it is; processes are
		// watched and started again all the same.
		a.informed.Store(false)
		a.log.Error("cannot read assignments; leaving nodes unchanged", "err", err)
		if backoff.Sleep(wctx, corruptRetry) != nil {
			return ignoreEnd(ctx, context.Cause(wctx))
		}
	}
}

func (a *Agent) preflight(ctx context.Context, p fleet.Preflight) fleet.PreflightResult {
	return preflight.Run(ctx, p, a.cfg.OpenStore)
}

// ignoreEnd drops the error that says that ctx has ended.
func ignoreEnd(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return nil
	}
	return err
}

// tendHost says when there are other engines, and whether endpoints are held.
func (a *Agent) tendHost(ctx context.Context, reg *fleet.Registration) {
	said := a.self
	tick := time.NewTicker(tendEvery)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
		case <-a.relay.began:
		case <-ctx.Done():
			return
		}
		versions, err := a.engines.List()
		if err != nil {
			a.log.Warn("cannot list engines", "err", err)
			continue
		}
		now := said
		now.Engines, now.ClusterEngines = versions, a.features.sharding(ctx, a.engines, versions)
		now.DefaultUserEngines = a.features.having(FeatureDefaultUser, a.engines, versions)
		now.EngineLevels = a.features.levels(a.engines, versions)
		now.FirstEndpointPort, now.LastEndpointPort = a.endpointPorts()
		if slices.Equal(versions, said.Engines) && slices.Equal(now.ClusterEngines, said.ClusterEngines) && slices.Equal(now.DefaultUserEngines, said.DefaultUserEngines) &&
			maps.Equal(now.EngineLevels, said.EngineLevels) && now.FirstEndpointPort == said.FirstEndpointPort {
			continue
		}
		if err := reg.Update(ctx, now); err != nil {
			a.log.Warn("cannot publish the host's updated registration", "err", err)
			continue
		}
		if !slices.Equal(versions, said.Engines) {
			a.log.Info("installed engines changed", "engines", strings.Join(versions, " "))
		}
		said = now
	}
}

// Close lets go of the directory. It is idempotent.
func (a *Agent) Close() error {
	a.close.Do(func() { a.closeErr = a.lock.Close() })
	return a.closeErr
}
