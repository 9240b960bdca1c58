package mirror

import (
	"cmp"
	"context"
	"errors"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
	"github.com/redoubtdb/redoubt/snapshot/scrub"
)

const (
	// pollEvery is how often etcd is read. That takes no request to a bucket unless something has changed.
	pollEvery = time.Second
	// heartbeatEvery is how often the status is stored and the catalog is listed.
	heartbeatEvery = 5 * time.Second
	// scanEvery is how often the source's snapshots and the control plane's state are listed.
	scanEvery  = 10 * time.Second
	cleanEvery = time.Hour
	// fenceAge is how old the last check of the fence may be when the upload of a segment begins.
	fenceAge = time.Second
	// catalogAge is that age for everything that relies on the heartbeat's listing.
	catalogAge  = time.Minute
	etcdTimeout = 10 * time.Second
	// parallelShards bounds the shards that are copied at once. Each holds two segments in memory.
	parallelShards = 16
)

// Config says what a Copier copies. Its clients stay the caller's to close.
type Config struct {
	// Source needs no master key. With one, the users and parameters are encrypted in the destination.
	Source *clusterlog.Cluster
	To     *s3segments.Store
	// Term is 0 for a cluster that was never a standby and never had one. Otherwise it rises whenever the primary changes.
	Term uint64
	// Control and Server are the source's ControlFolder and ServerFolder. Either may be nil.
	Control, Server *s3segments.Store
	// Extra returns more values for the catalog. It is called every second, and may be nil.
	Extra func(context.Context) (map[string]string, error)
	// Retention is the destination's. The zero value is DefaultRetention.
	Retention Retention
	// TempDir holds one file of a snapshot at a time. Empty: the system's temporary directory.
	TempDir string
	// CheckStore requires a new destination to pass the quick conformance check.
	CheckStore bool
}

// Copier copies one cluster to one bucket. It is safe for concurrent use.
type Copier struct {
	dest      *destination
	logs      *logCopier
	snapshots *snapshotCopier
	control   *controlCopier
	reporter  *reporter
	scrubber  *scrubber
}

// New does no I/O.
func New(cfg Config) *Copier {
	cfg.Retention = cmp.Or(cfg.Retention, DefaultRetention)
	d := &destination{
		Config: cfg, journal: openJournal(cfg.To), repo: snapshot.Open(cfg.To, cfg.Source.Name, snapshot.Options{}),
		log: cfg.Source.Logger.With("mirror", cfg.To.URL("")), checked: storeCheck{turn: make(turn, 1)},
	}
	logs := &logCopier{destination: d, turn: make(turn, 1), baseTurn: make(turn, 1)}
	scrubs := &scrubber{destination: d, logs: logs}
	return &Copier{
		dest: d, logs: logs, scrubber: scrubs, control: &controlCopier{destination: d},
		snapshots: &snapshotCopier{destination: d, logs: logs, turn: make(turn, 1), source: cfg.Source.Snapshots.Catalog()},
		reporter:  &reporter{destination: d, logs: logs, scrubs: scrubs, beats: newHeartbeatWriter(cfg), started: time.Now().UTC(), failures: map[string]string{}},
	}
}

// Check reports whether the cluster can be mirrored to the destination, and leaves it unchanged.
// Errors: ErrOtherHistory, ErrFenced, ErrRegionalKey.
func (c *Copier) Check(ctx context.Context) error {
	cat, err := c.dest.journal.read(ctx, 0)
	if err != nil {
		return err
	}
	if _, err := c.dest.admit(ctx, cat); err != nil {
		return err
	}
	return c.dest.checkStore(ctx, cat)
}

// Flush returns nil once the destination has the settings, and everything that was sealed before the call. It waits for
// no snapshot but a base.
func (c *Copier) Flush(ctx context.Context) error {
	return inTurn(ctx, c.dest.checkFence, c.dest.copySettings, c.logs.copy, c.reporter.report)
}

// Once is Flush, and then copies the snapshots and the control plane's state, and cleans up.
func (c *Copier) Once(ctx context.Context) error {
	return inTurn(ctx, c.Flush, c.control.copy, c.snapshots.copy, c.dest.cleanUp)
}

// ReportRival records ErrTaken or ErrReplaced in the source's etcd. It does not touch the destination.
func (c *Copier) ReportRival(ctx context.Context, rival error) error {
	c.reporter.note("log", rival)
	return c.reporter.publish(ctx)
}

func inTurn(ctx context.Context, steps ...func(context.Context) error) error {
	for _, step := range steps {
		if err := step(ctx); err != nil {
			return err
		}
	}
	return nil
}

// task is one of Run's independent loops.
type task struct {
	name  string
	every time.Duration
	wake  <-chan struct{}
	step  func(context.Context) error
}

func (c *Copier) tasks(sealed <-chan struct{}) []task {
	return []task{
		{"log", pollEvery, sealed, c.logs.copy},
		{"users and parameters", pollEvery, nil, c.dest.copySettings},
		{"heartbeat", heartbeatEvery, nil, c.reporter.beat},
		{"status", pollEvery, nil, c.reporter.publishIfDue},
		{"snapshots", scanEvery, nil, c.snapshots.copy},
		{"control plane", scanEvery, nil, c.control.copy},
		{"clean-up", cleanEvery, nil, c.dest.cleanUp},
		{"scrub", pollEvery, nil, c.scrubber.step},
		{"repair", scrub.PollEvery, nil, c.scrubber.repairSource},
	}
}

// Run copies until ctx ends or the destination is fenced (ErrFenced). Other errors are logged, reported in the Status,
// and retried.
func (c *Copier) Run(ctx context.Context) error {
	g, ctx := errgroup.WithContext(ctx)
	sealed := make(chan struct{}, 1)
	g.Go(func() error { return watchSealed(ctx, c.dest.Source, sealed) })
	for _, t := range c.tasks(sealed) {
		g.Go(func() error { return c.repeat(ctx, t) })
	}
	return g.Wait()
}

func (c *Copier) repeat(ctx context.Context, t task) error {
	for {
		err := t.step(ctx)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if c.reporter.note(t.name, err); errors.Is(err, ErrFenced) {
			return errors.Join(err, c.reporter.publish(ctx))
		}
		wake, wait := t.wake, t.every
		if err != nil {
			wake, wait = nil, min(wait, time.Minute)
		}
		select {
		case <-wake:
		case <-time.After(wait):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}
