package sim

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/node"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot/keyring"
	"github.com/redoubtdb/redoubt/test/faults/audit"
	"github.com/redoubtdb/redoubt/test/faults/resharder"
	"github.com/redoubtdb/redoubt/test/faults/workload"
	"github.com/redoubtdb/redoubt/test/keytest"
	"github.com/redoubtdb/redoubt/test/sim/world"
)

// The nodes of a round have the default lease, and a small head that fills quickly while S3 is unavailable.
const (
	lease       = 2 * time.Second
	headLimit   = 4 << 20
	segmentSize = 256 << 10
	segmentAge  = 2 * time.Second
	verifyEvery = "2s"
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
	checkLimits   = "limits"
)

// round is the life of one shard, or of a sharded cluster, under a plan.
type round struct {
	*world.World
	admin *world.Process
	log   *slog.Logger
	plan  plan
	env   *workload.Env
	loads []workload.Workload
	keys  *keyring.Keys // nil: the log is plain

	cluster   *Sharded
	watch     *resharder.Watch
	resharder *resharder.Resharder

	clientsStall atomic.Bool // by the present fault

	mu     sync.Mutex
	shards []*member // by number

	result *result
}

// member is a shard of a round, and the auditor of its log.
type member struct {
	*Shard
	number  int
	client  *clientv3.Client // of the shard's etcd
	auditor *audit.Auditor
	retired bool // it has been removed; guarded by round.mu
}

// run executes a plan and checks what happened. It must be called inside bubble.Test. The result is
// complete when the test has ended.
func run(t *testing.T, p plan) *result {
	r := &round{plan: p, result: &result{plan: p}}
	err := r.start(t)
	if err == nil {
		err = r.underLoad(t.Context())
		if len(r.violations()) == 0 {
			err = errors.Join(err, r.check(t.Context()))
		}
		r.countMoves()
	}
	for _, s := range r.all() {
		r.result.failovers += len(s.auditor.Epochs()) - 1
		err = errors.Join(err, s.auditor.Close())
	}
	for _, w := range r.loads {
		r.result.operations += w.Operations()
	}
	r.result.writes, r.result.elapsed = r.env.Written.Load(), time.Duration(r.env.Clock.Now())
	r.result.violations, r.result.err = r.violations(), errors.Join(err, r.env.Trace.Close())
	return r.result
}

func (r *round) violations() []workload.Violation {
	kept, _ := r.env.List()
	return kept
}

// all returns the shards that the round has had.
func (r *round) all() []*member {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.shards)
}

// running returns the shards that should have nodes, including a spare one.
func (r *round) running() []*member {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(r.shards), func(s *member) bool { return s.retired })
}

// members returns the shards that belong to the cluster.
func (r *round) members() []*member {
	if r.watch == nil {
		return r.all()
	}
	numbers := r.watch.Members()
	return slices.DeleteFunc(r.all(), func(s *member) bool { return !slices.Contains(numbers, s.number) })
}

// start brings up the shards, the auditors of their logs, and the clients' state.
func (r *round) start(t *testing.T) (err error) {
	var masterKeys []string
	if r.plan.encrypted {
		masterKeys = []string{keytest.File(t)}
	}
	r.env = workload.NewEnv(nil, "", r.plan.seed)
	r.env.FieldExpiry, r.env.Trace = true, workload.NewTrace(history{&r.result.history})
	r.env.PortEvery = 5 // each of their connections costs a TLS handshake between nodes
	shards := r.startShards(t, func(c *node.Config) {
		c.LeaseTTL, c.HeadLimit, c.SegmentSize, c.SegmentAge, c.EncryptionKeys = lease, headLimit, segmentSize, segmentAge, masterKeys
		c.AppendsInFlight, c.ForceDefrag = r.plan.inFlight, r.plan.defrag
		c.StoredReplyBudget = r.plan.replyBudget
		c.VerifyInterval = verifyEvery
		c.Snapshots.ScrubInterval, c.Snapshots.ScrubRate = 5*time.Second, 8<<20
		if r.plan.tinyBudgets {
			c.MaxMemoryClients = strconv.Itoa(tinyClientMemory)
		}
	})
	r.World, r.admin, r.log = shards[0].World, shards[0].Admin, shards[0].log
	r.env.Targets, r.env.Dial = targets(shards[0]), r.Process(clientHost, Cluster).Network.DialContext
	r.env.Login = shards[0].login
	r.loads = slices.DeleteFunc(workload.All(r.env), func(w workload.Workload) bool { return !slices.Contains(r.plan.workloads, w.Name()) })
	if r.plan.tinyBudgets {
		r.startJobs()
	}
	if r.plan.encrypted {
		r.keys = keyring.New(keytest.Open(t, masterKeys...), r.admin.Store, Cluster)
	}
	for _, s := range shards {
		if err := r.add(t.Context(), s); err != nil {
			return err
		}
	}
	if r.cluster != nil {
		if r.watch, err = resharder.StartWatch(t.Context(), r.cluster.Etcd); err != nil {
			return err
		}
		t.Cleanup(r.watch.Close)
	}
	return bounded(t.Context(), r.env.UseScripts)
}

func (r *round) startShards(t *testing.T, configure func(*node.Config)) (shards []*Shard) {
	if r.plan.shards == 0 {
		s := Start(t, Options{Seed: r.plan.seed, Login: r.plan.login, Log: alarmLog{r}, Configure: configure})
		for _, n := range s.Nodes {
			r.env.Ports = append(r.env.Ports, workload.Target{ID: "via-" + n.ID, Addr: n.PrimaryAddr})
		}
		return []*Shard{s}
	}
	r.env.UseCluster()
	r.cluster = StartSharded(t, ShardedOptions{Seed: r.plan.seed, Login: r.plan.login, Shards: r.plan.shards, Nodes: r.plan.nodes, Etcds: r.plan.etcds, Log: alarmLog{r}, Configure: configure})
	for n := range r.plan.shards {
		shards = append(shards, r.cluster.Shards[n])
	}
	return shards
}

func targets(s *Shard) (all []workload.Target) {
	for _, n := range s.Nodes {
		all = append(all, workload.Target{ID: n.ID, Addr: n.Addr})
	}
	return all
}

// add makes the next shard known to the round and its clients, and starts its auditor.
func (r *round) add(ctx context.Context, s *Shard) (err error) {
	m := &member{Shard: s, number: len(r.all())}
	if _, err := s.Fence.PlaceShard(ctx, m.number, ""); err != nil {
		return err
	}
	if m.client, err = s.Fence.Client(ctx); err != nil {
		return err
	}
	o := audit.Options{
		Connect: func() (*clientv3.Client, error) { return s.etcd().Client(r.admin.Host), nil },
		Cluster: Cluster, Shard: m.number, Segments: s3segments.NewShard(r.admin.Store, m.number), HeadLimit: headLimit,
		Clock: r.env.Clock, Violations: r.env.Violations,
	}
	if r.keys != nil {
		o.Keys = r.keys.Shard(m.number)
	}
	if m.auditor, err = audit.Start(o); err != nil {
		return err
	}
	if r.cluster != nil {
		r.env.Cluster.Add(targets(s))
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.shards = append(r.shards, m)
	return nil
}

// bounded gives fn as long as a shard has to recover.
func bounded(ctx context.Context, fn func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, recoverWithin)
	defer cancel()
	return fn(ctx)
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
	err := errors.Join(r.tend(ctx), r.awaitWrites(ctx))
	if r.cluster != nil {
		r.startResharding()
		defer r.resharder.Close()
	}
	for i := 0; err == nil && i < len(r.plan.steps) && len(r.violations()) == 0; i++ {
		err = r.step(ctx, i)
	}
	if r.cluster != nil && err == nil {
		err = r.finishResharding(ctx)
	}
	if errors.Is(err, context.DeadlineExceeded) {
		r.env.Report(checkRecovery, "%v", err)
		return r.checkMoves(ctx) // which may show the cause
	}
	return err
}

// step injects one fault, and waits until all shards have recovered and clients have written again.
func (r *round) step(ctx context.Context, i int) error {
	s := r.plan.steps[i]
	f := &fault{round: r, rand: rand.New(rand.NewPCG(r.plan.seed, uint64(1+i)))}
	r.clientsStall.Store(s.stallsClients())
	err := f.aim(ctx, s.at)
	if err == nil {
		err = r.watch.WhileInUse(ctx, f.number, func(ctx context.Context) error { return f.inject(ctx, s) })
	}
	f.heal()
	if err != nil {
		return fmt.Errorf("%v: %w", s, err)
	}
	r.log.Info("HEALED", "step", i)
	r.reportExits()
	if err := r.awaitHealthy(ctx); err != nil {
		return fmt.Errorf("after %v: %w", s, err)
	}
	r.clientsStall.Store(false)
	if err := r.checkMoves(ctx); err != nil {
		return err
	}
	return r.awaitWrites(ctx)
}

// awaitHealthy starts the nodes that are down, and waits until all have caught up.
func (r *round) awaitHealthy(ctx context.Context) error {
	for _, s := range r.running() {
		s.StartAll()
	}
	for _, s := range r.running() {
		if err := r.watch.WhileInUse(ctx, s.number, s.AwaitHealthy); err != nil {
			return fmt.Errorf("shard %d: %w", s.number, err)
		}
	}
	return r.tend(ctx)
}

// reportExits reports the nodes that have given up. No fault is a reason for that.
func (r *round) reportExits() {
	for _, s := range r.running() {
		for _, n := range s.Nodes {
			if err := n.Err(); err != nil && !errors.Is(err, node.ErrShardRemoved) {
				r.env.Report(checkExit, "%v", err)
			}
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
