package sim

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/internal/crypto/keyring"
	"github.com/redoubtdb/redoubt/internal/test/faults/audit"
	"github.com/redoubtdb/redoubt/internal/test/faults/workload"
	"github.com/redoubtdb/redoubt/internal/test/keytest"
	"github.com/redoubtdb/redoubt/node"
	"github.com/redoubtdb/redoubt/s3segments"
)

// The nodes of a round have the default lease, and a small head that fills quickly while S3 is unavailable.
const (
	lease       = 2 * time.Second
	headLimit   = 4 << 20
	segmentSize = 256 << 10
	segmentAge  = 2 * time.Second
)

const (
	// writesBetweenFaults is how many writes must be acknowledged before the next fault.
	writesBetweenFaults = 100
	// clientHost is where the workloads run.
	clientHost = "clients"
)

// Factors for workload.Env.SlowDown. Virtual time costs CPU only for what happens in it, so clients are
// fast only while the shard is healthy.
const (
	paceHealthy = 1
	paceFault   = 8
	paceOutage  = 3000
)

// Checks of the round itself, as violations name them.
const (
	checkRecovery = "recovery"
	checkExit     = "exit"
)

// round is the life of one shard under a plan.
type round struct {
	*Shard
	plan    plan
	env     *workload.Env
	loads   []workload.Workload
	auditor *audit.Auditor
	keys    *keyring.Keys // nil: the log is plain

	result *result
}

// run executes a plan and checks what happened. It must be called inside synctest.Test. The result is
// complete when the test has ended.
func run(t *testing.T, p plan) *result {
	r := &round{plan: p, result: &result{plan: p}}
	err := r.start(t)
	if err == nil {
		err = r.underLoad(t.Context())
		if len(r.violations()) == 0 {
			err = errors.Join(err, r.check(t.Context()))
		}
		r.result.failovers, r.result.writes = len(r.auditor.Epochs())-1, r.env.Written.Load()
		err = errors.Join(err, r.auditor.Close(), r.env.Trace.Close())
	}
	r.result.violations, r.result.err, r.result.elapsed = r.violations(), err, time.Duration(r.env.Clock.Now())
	return r.result
}

func (r *round) violations() []workload.Violation {
	kept, _ := r.env.List()
	return kept
}

// start brings up the shard, the auditor of its log, and the clients' state.
func (r *round) start(t *testing.T) (err error) {
	var masterKeys []string
	if r.plan.encrypted {
		masterKeys = []string{keytest.File(t)}
	}
	r.env = workload.NewEnv(nil, "", r.plan.seed)
	r.Shard = Start(t, Options{Seed: r.plan.seed, Log: &r.result.log, Configure: func(c *node.Config) {
		c.LeaseTTL, c.HeadLimit, c.SegmentSize, c.SegmentAge, c.EncryptionKeys = lease, headLimit, segmentSize, segmentAge, masterKeys
		c.AppendsInFlight = r.plan.inFlight
	}})
	for _, n := range r.Nodes {
		r.env.Targets = append(r.env.Targets, workload.Target{ID: n.ID, Addr: n.Addr})
		r.env.Ports = append(r.env.Ports, workload.Target{ID: "via-" + n.ID, Addr: n.PrimaryAddr})
	}
	r.env.Dial = r.Process(clientHost, Cluster).Network.DialContext
	r.env.PortEvery = 5 // each of their connections costs a TLS handshake between nodes
	r.env.FieldExpiry, r.env.Trace = true, workload.NewTrace(history{&r.result.history})
	r.loads = slices.DeleteFunc(workload.All(r.env), func(w workload.Workload) bool { return !slices.Contains(r.plan.workloads, w.Name()) })

	o := audit.Options{
		Connect: func() (*clientv3.Client, error) { return r.Etcd.Client(r.Admin.Host), nil },
		Cluster: Cluster, Segments: s3segments.NewShard(r.Admin.Store, 0), HeadLimit: headLimit, Clock: r.env.Clock, Violations: r.env.Violations,
	}
	if r.plan.encrypted {
		r.keys = keyring.New(keytest.Open(t, masterKeys...), r.Admin.Store, Cluster)
		o.Keys = r.keys.Shard(0)
	}
	if err := r.env.UseScripts(t.Context()); err != nil {
		return err
	}
	r.auditor, err = audit.Start(o)
	return err
}

// history is a buffer that a workload.Trace can close.
type history struct{ *bytes.Buffer }

func (history) Close() error { return nil }

// underLoad runs the faults, with the clients and the housekeeping alongside, until the first violation.
func (r *round) underLoad(ctx context.Context) error {
	ctx, stop := context.WithCancel(ctx)
	var wg sync.WaitGroup
	defer wg.Wait()
	defer stop()
	wg.Go(func() { r.env.Run(ctx, r.loads) })
	wg.Go(func() { r.keepHouse(ctx) })
	err := r.awaitWrites(ctx)
	for i := 0; err == nil && i < len(r.plan.steps) && len(r.violations()) == 0; i++ {
		err = r.step(ctx, i)
	}
	if errors.Is(err, context.DeadlineExceeded) {
		r.env.Report(checkRecovery, "%v", err)
		return nil
	}
	return err
}

// step injects one fault, and waits until the shard has recovered and taken writes again.
func (r *round) step(ctx context.Context, i int) (err error) {
	s := r.plan.steps[i]
	f := &fault{round: r, rand: rand.New(rand.NewPCG(r.plan.seed, uint64(1+i)))}
	if f.primary, f.epoch, err = r.AwaitPrimary(ctx, 0); err != nil {
		return err
	}
	r.log.Info("FAULT", "step", i, "fault", s, "primary", f.primary.ID, "epoch", f.epoch)
	r.env.SlowDown(paceFault)
	if s.noise != "" {
		f.undo(r.Fabric.Add(noises[s.noise](f)...))
	}
	err = faults[s.fault].inject(ctx, f)
	f.heal()
	if err != nil {
		return fmt.Errorf("%v: %w", s, err)
	}
	r.log.Info("HEALED", "step", i)
	r.reportExits()
	r.StartAll()
	if err := r.AwaitHealthy(ctx); err != nil {
		return fmt.Errorf("after %v: %w", s, err)
	}
	return r.awaitWrites(ctx)
}

// reportExits reports the nodes that have given up. No fault is a reason for that.
func (r *round) reportExits() {
	for _, n := range r.Nodes {
		if err := n.Err(); err != nil {
			r.env.Report(checkExit, "%v", err)
		}
	}
}

// awaitWrites lets the clients run at full speed until writesBetweenFaults more writes are acknowledged.
func (r *round) awaitWrites(ctx context.Context) error {
	r.env.SlowDown(paceHealthy)
	before := r.env.Written.Load()
	return await(ctx, "clients write", func(context.Context) error {
		if n := r.env.Written.Load() - before; n < writesBetweenFaults {
			return fmt.Errorf("%d writes are acknowledged", n)
		}
		return nil
	})
}
