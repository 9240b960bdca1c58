// Package plane assembles one control plane process. It serves the API, and runs the reconciler while it is
// elected. Any number of control planes may share one etcd.
//
// It implements the interfaces of package reconcile with packages store and fleet. With etcd's roles, the
// elected control plane compacts every etcd, and copies its users and roles from main to the others
// (etcds.go).
package plane

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/api"
	"github.com/redoubtdb/redoubt/control/backup"
	"github.com/redoubtdb/redoubt/control/certs"
	"github.com/redoubtdb/redoubt/control/controlstate"
	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/control/imports"
	"github.com/redoubtdb/redoubt/control/issuerkeys"
	"github.com/redoubtdb/redoubt/control/keywrap"
	"github.com/redoubtdb/redoubt/control/live"
	"github.com/redoubtdb/redoubt/control/reconcile"
	"github.com/redoubtdb/redoubt/control/regions"
	"github.com/redoubtdb/redoubt/control/restores"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/store"
	"github.com/redoubtdb/redoubt/control/token"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/crypto/pki"
	"github.com/redoubtdb/redoubt/internal/sys/wallclock"
)

// DefaultTTL is how long a control plane that is not heard of stays the elected one.
const DefaultTTL = 5 * time.Second

// Config of a Plane. Etcd stays the caller's to close.
type Config struct {
	ID   string // in the election, for people
	Etcd *clientv3.Client
	// Backup is what work on clusters' data needs; Etcd, Fence, Logger and Pool are set here.
	Backup backup.Config
	// Reserved are names of clusters that the API refuses; see api.Config.
	Reserved []string
	Access   api.Access
	TTL      time.Duration // default DefaultTTL
	Policy   reconcile.Policy
	Logger   *slog.Logger
	Metrics  prometheus.Registerer
	// Keys wrap the private keys that are kept in etcd; nil: they are plain.
	Keys *keywrap.Keys
	// CAOverlap is certs.Issuer's Overlap.
	CAOverlap time.Duration
	// EtcdIssuer returns an authority that etcd trusts, for the certificates of nodes. Nil: they show
	// their agents', and etcd's users are left alone.
	EtcdIssuer func() (*pki.Authority, error)
	// EtcdAuth, with EtcdIssuer, switches etcd's auth on once that locks nobody out.
	EtcdAuth bool
	// State keeps a copy of the state in object storage; nil: there is none.
	State *controlstate.Keeper
	// Clock is the machine's, which the caller keeps checking; nil: the system's time is believed.
	Clock *wallclock.Clock
	// Fitness must not block; nil: only the clock can make the machine unfit.
	Fitness func() Fitness
	// Unreachable returns the evidence that clients could not connect to a node, or "". Nil: successors are not checked.
	Unreachable func(context.Context, etcdfence.NodeInfo) string
	// Outage is that of api.Config.
	Outage func(context.Context) *wire.Health
}

// Plane is one control plane.
type Plane struct {
	cfg   Config
	store *store.Store
	fleet *fleet.Fleet

	authFails sync.Map // the names of the etcds whose auth was on, and locked everybody out
}

// Open makes a control plane; nothing is done yet.
func Open(ctx context.Context, cfg Config) (*Plane, error) {
	if cfg.TTL == 0 {
		cfg.TTL = DefaultTTL
	}
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	resources, err := store.Open(ctx, cfg.Etcd, store.Options{Now: cfg.Clock.Agreed})
	if err != nil {
		return nil, err
	}
	if cfg.State != nil && cfg.Metrics != nil {
		cfg.Metrics.MustRegister(cfg.State.Collectors()...)
	}
	cfg.Access.Identities.UseClock(cfg.Clock.Agreed)
	work := cfg.Backup
	work.Etcd, work.Logger = cfg.Etcd, cfg.Logger
	cfg.Backup.Pool = backup.NewPool(cfg.ID, work)
	p := &Plane{cfg: cfg, store: resources, fleet: fleet.Open(cfg.Etcd, fleet.Options{Logger: cfg.Logger})}
	cfg.Backup.Pool.Clock, cfg.Backup.Pool.Fit = cfg.Clock, p.fit
	return p, nil
}

// API is what the control plane serves.
func (p *Plane) API() *api.API {
	reader := p.reader()
	return api.New(api.Config{
		Data: reader, History: reader, Lost: reader, Restores: reader,
		Etcd: p.cfg.Etcd, Store: p.store, Tokens: token.OpenAt(p.cfg.Etcd, p.cfg.Clock.Agreed), Hosts: hosts{p.fleet}, Reserved: p.cfg.Reserved, Logger: p.cfg.Logger,
		Access: p.cfg.Access, Objects: p.cfg.Backup.Store, Keys: p.cfg.Keys, State: p.cfg.State, Preflight: p.preflightEverywhere,
		Outage: p.cfg.Outage,
	})
}

var _ api.Names = (*backup.Reader)(nil)

func (p *Plane) reader() *backup.Reader {
	data := p.cfg.Backup
	data.Etcd, data.Logger = p.cfg.Etcd, p.cfg.Logger
	return backup.NewReader(data)
}

// Reconcile campaigns, and works whenever it is elected, until ctx ends. Otherwise it helps with the leader's snapshots.
func (p *Plane) Reconcile(ctx context.Context) error {
	var helping sync.WaitGroup
	defer helping.Wait()
	helpCtx, stopHelping := context.WithCancel(ctx)
	defer stopHelping()
	helping.Go(func() { p.cfg.Backup.Pool.Help(helpCtx) })
	if p.cfg.State != nil {
		var saving sync.WaitGroup
		defer saving.Wait()
		saving.Go(func() { p.cfg.State.Run(ctx) })
	}
	err := reconcile.LeadIfFit(ctx, p.cfg.Etcd, p.cfg.ID, p.cfg.TTL, p.fit, func(ctx context.Context, f reconcile.Fence) error {
		p.cfg.Logger.Info("this control plane was elected leader", "id", p.cfg.ID)
		if p.cfg.State != nil {
			p.cfg.State.SetLeading(true)
			defer p.cfg.State.SetLeading(false)
		}
		var chores sync.WaitGroup
		defer chores.Wait()
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		chores.Go(func() { p.chores(ctx) })
		chores.Go(func() { p.compareEtcds(ctx, f) })
		chores.Go(func() { p.reportHalts(ctx, f) })
		err := p.unlessHalted(ctx, func(ctx context.Context) error { return p.manage(ctx, f) })
		if ctx.Err() == nil {
			p.cfg.Logger.Error("the reconciler stopped", "err", err)
		} else if errors.Is(context.Cause(ctx), reconcile.ErrResigned) {
			p.announceResignation(ctx)
		}
		return err
	})
	if ctx.Err() != nil {
		return nil
	}
	return fmt.Errorf("reconcile: %w", err)
}

// manage runs everything that changes resources, nodes or objects, until ctx ends or the reconciler fails.
func (p *Plane) manage(ctx context.Context, f reconcile.Fence) error {
	var all sync.WaitGroup
	defer all.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	issuer := &certs.Issuer{Etcd: p.cfg.Etcd, Fence: f, Keys: p.cfg.Keys, Overlap: p.cfg.CAOverlap, Clock: p.cfg.Clock}
	if len(p.cfg.Keys.IDs()) > 0 {
		all.Go(func() { p.until(ctx, "cannot encrypt the private keys of all certificate authorities", issuer.WrapAll) })
	}
	all.Go(func() { p.imports(f).Run(ctx) })
	all.Go(func() { p.runRestores(ctx, f) })
	keys := &issuerkeys.Keeper{Etcd: p.cfg.Etcd, Store: p.store, Leader: f.Holds(), Now: p.cfg.Clock.Agreed, Logger: p.cfg.Logger}
	all.Go(func() { keys.Run(ctx) })
	return p.driver(f, issuer).Run(ctx)
}

// imports is what carries out imports for one elected time.
func (p *Plane) imports(f reconcile.Fence) *imports.Runner {
	return &imports.Runner{Etcd: p.cfg.Etcd, Store: p.store, Fence: store.Fence(f), Keys: p.cfg.Keys, TempDir: p.cfg.Backup.TempDir, Logger: p.cfg.Logger}
}

// regions runs the clusters' mirrors and standbys.
func (p *Plane) regions() *regions.Service {
	return &regions.Service{
		Store: p.store, Etcd: p.cfg.Etcd, Own: p.cfg.Backup.Store, Others: p.cfg.Access.MirrorStores,
		CopyState: p.cfg.State != nil, TempDir: p.cfg.Backup.TempDir, Logger: p.cfg.Logger,
	}
}

// runRestores runs the live restores of all clusters until ctx ends.
func (p *Plane) runRestores(ctx context.Context, f reconcile.Fence) {
	var closing sync.WaitGroup
	defer closing.Wait()
	primaries := live.New(p.cfg.Etcd, p.cfg.Backup.Store, p.cfg.Logger)
	closing.Go(func() { primaries.Run(ctx) })
	service := &restores.Service{Etcd: p.cfg.Etcd, Store: p.store, Objects: p.reader(), Dial: primaries.DialShard, Logger: p.cfg.Logger}
	(&restores.Runner{Service: service, Leader: f.Holds(), Audit: p.cfg.Access.Audit, Clock: p.cfg.Clock}).Run(ctx)
}

// driver is what works for one elected time.
func (p *Plane) driver(f reconcile.Fence, issuer *certs.Issuer) *reconcile.Driver {
	work := p.cfg.Backup
	work.Etcd, work.Fence, work.Logger = p.cfg.Etcd, f, p.cfg.Logger
	hosts, shards := nodes{p.fleet, []clientv3.Cmp{f.Holds()}}, reconcile.EtcdShards{Client: p.cfg.Etcd, Fence: f}
	fenced := resources{p.store, store.Fence(f)}
	var stored reconcile.Store = fenced
	if state := p.cfg.State; state != nil {
		stored, work.SaveState = savedResources{fenced, state}, state.Save
	}
	return reconcile.New(reconcile.Config{
		Store:        stored,
		Fleet:        hosts,
		Endpoints:    endpoints{hosts, shards},
		Shards:       shards,
		Snapshotter:  backup.New(work),
		Certificates: issuer,
		Preflight:    p.preflightOn,
		Unreachable:  p.cfg.Unreachable,
		Regions:      p.regions(),
		Credentials:  &credentials{Issuer: issuer, etcdIssuer: p.cfg.EtcdIssuer},
		AtStart:      spec.NeedsRestart,
		Fenced:       func(err error) bool { return errors.Is(err, store.ErrFenced) || errors.Is(err, fleet.ErrFenced) },
		Policy:       p.cfg.Policy, Clock: p.cfg.Clock, Logger: p.cfg.Logger, Metrics: p.cfg.Metrics, SpreadsSnapshots: true,
	})
}
