package dev

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/redoubtdb/redoubt/dev/objectserver"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/buildinfo"
	"github.com/redoubtdb/redoubt/internal/telemetry/audit"
	"github.com/redoubtdb/redoubt/internal/telemetry/metricsserver"
	"github.com/redoubtdb/redoubt/jobs/recovery"
	"github.com/redoubtdb/redoubt/node"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot"
)

const (
	// rolePoll is how often a starting node is asked whether it is there yet.
	rolePoll = 5 * time.Millisecond
	// replicaPatience is how long Start waits for the replicas once there is a
	// primary; they catch up by themselves.
	replicaPatience = 300 * time.Millisecond

	auditName = "audit.jsonl"
)

// Dev is a running dev. It owns everything it has started.
type Dev struct {
	cfg       Config
	keys      keys
	audit     *audit.Log
	lock      *os.File
	private   *private
	etcd      *etcd
	s3        *objectserver.Server
	store     *s3segments.Store
	registry  *prometheus.Registry
	metrics   *metricsserver.Server
	issuer    *issuer   // nil without TLS
	control   *control  // nil without a control plane
	endpoints Endpoints // without Nodes
	recovered *recovery.Result
	imported  *snapshot.Imported
	clearText ClearText
	standby   bool // at the start

	shards    []int      // that have nodes; after Start, only followTopology uses it
	childLock *os.File   // see lockChildren; nil: no node has run as a child
	pidFiles  sync.Mutex // held while one is changed

	mu    sync.Mutex
	nodes []*member

	failOnce sync.Once
	failed   chan struct{} // closed when a part has ended by itself
	failure  error         // set before failed is closed
	watching sync.WaitGroup
	stop     chan struct{} // closed by Close

	closeOnce sync.Once
	closeErr  error
}

// Start runs everything and returns when each shard has a primary. ctx bounds
// only the start. Errors: ErrConfig, ErrLocked (as *LockedError),
// ErrUnseeded, snapshot.ErrDataLeft when etcd/ is gone and s3/ is not, and those of the parts.
func Start(ctx context.Context, cfg Config) (*Dev, error) {
	if err := cfg.check(); err != nil {
		return nil, err
	}
	keys, err := openKeys(cfg.EncryptionKeys)
	if err != nil {
		return nil, fmt.Errorf("%w: --encryption-key: %w", ErrConfig, err)
	}
	d := &Dev{cfg: cfg, keys: keys, registry: metricsserver.NewRegistry(), failed: make(chan struct{}), stop: make(chan struct{})}
	if err := d.start(ctx); err != nil {
		return nil, errors.Join(err, d.Close())
	}
	return d, nil
}

func (d *Dev) start(ctx context.Context) error {
	if err := os.MkdirAll(d.cfg.Dir, 0o700); err != nil {
		return fmt.Errorf("dev: %w", err)
	}
	var err error
	if d.lock, err = lock(d.cfg.Dir); err != nil {
		return err
	}
	if err := d.markNewDirectory(); err != nil {
		return err
	}
	if err := newDisk(d.cfg.Dir, d.cfg.freeBytes).begin(); err != nil {
		return err
	}
	// What a killed dev left must not be taken for this one's.
	if err := removeEndpoints(d.cfg.Dir); err != nil {
		return fmt.Errorf("dev: %w", err)
	}
	d.endpoints = Endpoints{PID: os.Getpid(), Started: time.Now().UTC(), Version: buildinfo.Version(), Cluster: Cluster}
	d.endpoints.EncryptionKey, d.endpoints.EncryptSnapshots = d.keys.specs, d.cfg.EncryptSnapshots
	for _, step := range []func(context.Context) error{
		d.startPrivate, d.startAudit, d.startS3, d.startEtcd,
		d.markEmptyCluster, d.recover, d.importData, d.checkSeeded, d.startPair, d.findShards, d.begin,
		d.startTLS, d.chooseEndpoint, d.makeNodes, d.startMetrics,
		d.findClearSnapshots, d.encryptLogs, d.runNodes, d.startControl, d.findClearClusters, d.finishSeeding,
	} {
		if err := step(ctx); err != nil {
			return err
		}
	}
	if err := d.Endpoints().write(d.cfg.Dir); err != nil {
		return err
	}
	if d.cfg.Settings.ClusterEnabled {
		d.followTopology()
	}
	return nil
}

func (d *Dev) startPrivate(context.Context) (err error) {
	if d.private, err = makePrivate(d.cfg.Dir); err != nil {
		return err
	}
	d.endpoints.PasswordFile, err = d.private.keepPassword(d.cfg.RequirePass)
	return err
}

func (d *Dev) startAudit(context.Context) error {
	file, err := audit.File(filepath.Join(d.cfg.Dir, auditName))
	if err != nil {
		return fmt.Errorf("dev: %w", err)
	}
	d.audit = audit.New(audit.Options{Source: "dev", Logger: d.cfg.Logger}, file)
	return nil
}

func (d *Dev) startS3(ctx context.Context) error {
	access, secret, err := credentials(d.cfg.Dir)
	if err != nil {
		return err
	}
	file, err := filepath.Abs(filepath.Join(d.cfg.Dir, credentialsName))
	if err != nil {
		return fmt.Errorf("dev: %w", err)
	}
	d.s3, err = objectserver.Start(ctx, objectserver.Config{
		Dir: filepath.Join(d.cfg.Dir, "s3"), Bucket: Bucket,
		Addr:      net.JoinHostPort(d.cfg.Bind, strconv.Itoa(d.cfg.S3Port)),
		AccessKey: access, SecretKey: secret, Logger: d.cfg.Logger,
	})
	if err != nil {
		return listenError(err, "--s3-port", d.cfg.S3Port)
	}
	d.endpoints.S3 = S3{Endpoint: d.s3.URL(), Bucket: Bucket, Region: Region, AccessKey: access, SecretKey: secret, CredentialsFile: file}
	// Over HTTP, as from elsewhere. One store for all nodes: the requests of a
	// process are counted together.
	store := d.endpoints.StoreConfig()
	store.Logger, store.Metrics = d.cfg.Logger, node.NewStoreMetrics(d.registry)
	if d.store, err = s3segments.OpenStore(ctx, store); err != nil {
		return fmt.Errorf("dev: %w", err)
	}
	return writeFile(filepath.Join(d.private.dir, s3AddressName), []byte(strings.TrimPrefix(d.s3.URL(), "http://")))
}

// StoreConfig is how the cluster's objects are reached.
func (e Endpoints) StoreConfig() s3segments.Config {
	return s3segments.Config{
		URL: e.S3.URL(), Cluster: e.Cluster, Endpoint: e.S3.Endpoint, Region: e.S3.Region,
		PathStyle: true, AccessKey: e.S3.AccessKey, SecretKey: e.S3.SecretKey,
	}
}

func (d *Dev) startEtcd(ctx context.Context) error {
	var err error
	if d.etcd, err = startEtcd(ctx, d.cfg.Dir, d.private.socket, d.cfg.Logger); err != nil {
		return err
	}
	d.endpoints.Etcd = []string{d.etcd.url()}
	d.watch(d.etcd.server.Err(), "etcd")
	return nil
}

// revokeDead ends the term of a primary of the directory's last run, which the
// lock proves to be dead, so that nobody waits for it.
func (d *Dev) revokeDead(ctx context.Context, shard int) error {
	_, err := d.shard(shard).RevokeLeaderIf(ctx, func(l etcdfence.Leader) bool { return isNodeID(shard, l.NodeID) })
	if err != nil {
		return fmt.Errorf("dev: end the last run's lease: %w", err)
	}
	return nil
}

func (d *Dev) shard(number int) *etcdfence.Shard {
	return etcdfence.Open(d.etcd.client, Cluster, number, etcdfence.Options{Logger: d.cfg.Logger})
}

func (d *Dev) startMetrics(ctx context.Context) error {
	if !d.cfg.Metrics {
		return nil
	}
	var err error
	addr := net.JoinHostPort(d.cfg.Bind, strconv.Itoa(d.cfg.MetricsPort))
	if d.metrics, err = metricsserver.Start(ctx, metricsserver.Config{Addr: addr, Metrics: prometheus.GathererFunc(d.gather), Healthy: d.healthy}); err != nil {
		return listenError(err, "--metrics-port", d.cfg.MetricsPort)
	}
	d.endpoints.Metrics = "http://" + reachable(d.metrics.Addr()) + "/metrics"
	return nil
}

// healthy says what keeps a shard from being served.
func (d *Dev) healthy() error {
	select {
	case <-d.failed:
		return d.failure
	default:
	}
	members := d.members()
	for _, m := range members {
		if !slices.ContainsFunc(members, func(other *member) bool { return other.Shard == m.Shard && other.primary() }) {
			return fmt.Errorf("no primary of shard %d", m.Shard)
		}
	}
	return nil
}

// Endpoints says where everything is reached.
func (d *Dev) Endpoints() Endpoints {
	e := d.endpoints
	for _, m := range d.members() {
		e.Nodes = append(e.Nodes, m.Node)
	}
	return e
}

// Role says what a node is now. One that is down or unknown counts as loading.
func (d *Dev) Role(id string) node.Role {
	for _, m := range d.members() {
		if m.ID == id {
			return m.node.Role()
		}
	}
	return node.RoleLoading
}

// Failed is closed when a part that the rest needs has ended; Err says which.
func (d *Dev) Failed() <-chan struct{} { return d.failed }

// Err is what ended, once Failed is closed.
func (d *Dev) Err() error {
	select {
	case <-d.failed:
		return d.failure
	default:
		return nil
	}
}

func (d *Dev) fail(err error) {
	d.failOnce.Do(func() {
		d.failure = err
		close(d.failed)
	})
}

// untilClose runs a task in the background. The Dev fails if that ends before Close.
func (d *Dev) untilClose(what string, task func(context.Context) error) {
	ctx, cancel := context.WithCancel(context.Background())
	d.watching.Go(func() {
		<-d.stop
		cancel()
	})
	d.watching.Go(func() {
		if err := task(ctx); ctx.Err() == nil {
			d.fail(fmt.Errorf("dev: %s: %w", what, err))
		}
	})
}

// watch fails the Dev when ended delivers.
func (d *Dev) watch(ended <-chan error, what string) {
	d.watching.Add(1)
	go func() {
		defer d.watching.Done()
		select {
		case err := <-ended:
			if err == nil { // the channel was closed
				err = errors.New("for a reason it did not give")
			}
			d.fail(fmt.Errorf("dev: %s ended: %w", what, err))
		case <-d.stop:
		}
	}()
}

// Close stops everything in order; a primary commits what it has executed and
// lets go of the shard. It is idempotent.
func (d *Dev) Close() error {
	d.closeOnce.Do(func() { d.closeErr = d.close() })
	return d.closeErr
}

func (d *Dev) close() error {
	close(d.stop)
	d.watching.Wait()
	if d.lock == nil {
		return nil
	}
	errs := []error{removeEndpoints(d.cfg.Dir)}
	stop := func(what string, stop func() error) {
		began := time.Now()
		errs = append(errs, stop())
		d.cfg.Logger.Debug("stopped", "part", what, "took", time.Since(began).Round(time.Millisecond))
	}
	if d.control != nil {
		stop("control plane", d.control.stop)
	}
	stop("nodes", func() error { return stopInOrder(d.members()) })
	stop("audit log", d.audit.Close)
	if d.metrics != nil {
		stop("metrics", d.metrics.Close)
	}
	if d.s3 != nil {
		stop("s3", d.s3.Close)
	}
	if d.etcd != nil {
		stop("etcd", d.etcd.close)
	}
	if d.private != nil {
		errs = append(errs, d.private.remove())
	}
	if d.childLock != nil {
		errs = append(errs, d.childLock.Close())
	}
	return errors.Join(append(errs, d.lock.Close())...)
}

// listenError says which flag to change when an address cannot be had.
func listenError(err error, flag string, port int) error {
	switch {
	case errors.Is(err, syscall.EADDRINUSE):
		return fmt.Errorf("port %d is in use by another program, choose one with %s: %w", port, flag, err)
	case errors.Is(err, syscall.EACCES):
		return fmt.Errorf("port %d is not for this user, choose one from 1024 up with %s: %w", port, flag, err)
	case errors.Is(err, syscall.EADDRNOTAVAIL):
		return fmt.Errorf("this machine does not have the address, change --bind: %w", err)
	}
	return err
}
