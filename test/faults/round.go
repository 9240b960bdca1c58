package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/internal/broken"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/test/faults/audit"
	"github.com/redoubtdb/redoubt/test/faults/cluster"
	"github.com/redoubtdb/redoubt/test/faults/nemesis"
	"github.com/redoubtdb/redoubt/test/faults/resharder"
	"github.com/redoubtdb/redoubt/test/faults/resumption"
	"github.com/redoubtdb/redoubt/test/faults/workload"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// What every round's cluster is started with: the lease that users get, and a
// small head, which fills quickly when object storage is away.
const (
	leaseTTL  = 2 * time.Second
	headLimit = 4 << 20

	// slowRecovery is what has found that the shard was not back in time.
	slowRecovery = "recovery"
)

// round is one cluster's life.
type round struct {
	*config
	seed    uint64
	variant broken.Variant
	dir     string // what is left of it
	result  *result

	program *testenv.Program
	cluster *cluster.Cluster // shard 0, also for what all shards share
	env     *workload.Env
	loads   []workload.Workload
	journal *journal
	began   time.Time

	watch     *resharder.Watch // nil without -shards
	resharder *resharder.Resharder

	mu  sync.Mutex
	all []*shard // by number
}

// shard is a shard of a round, and the witness of its log.
type shard struct {
	*cluster.Cluster
	auditor *audit.Auditor
	retired bool // it has been removed; guarded by round.mu
}

// running returns the shards that should have nodes, including a spare one.
func (r *round) running() []*shard {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(r.all), func(s *shard) bool { return s.retired })
}

// members returns the shards that belong to the cluster.
func (r *round) members() []*shard {
	return slices.DeleteFunc(r.running(), func(s *shard) bool { return r.watch != nil && !slices.Contains(r.watch.Members(), s.Number) })
}

func newRound(c *config, seed uint64, v broken.Variant) *round {
	name := fmt.Sprintf("seed-%d", seed)
	if v != "" {
		name += "-" + string(v)
	}
	return &round{
		config: c, seed: seed, variant: v, dir: filepath.Join(c.out, name),
		result: &result{Seed: seed, Variant: string(v), Operations: map[string]int{}},
	}
}

// run is the whole round. errFound: it found a violation; any other error: it
// could not be judged.
func (r *round) run(ctx context.Context) (err error) {
	if err := errors.Join(os.RemoveAll(r.dir), os.MkdirAll(r.dir, 0o755)); err != nil {
		return err
	}
	r.began = time.Now()
	r.program = testenv.NewProgram("faults", filepath.Join(r.dir, "processes"))
	live := r.live
	if slices.Contains(r.only, lostLogHead) {
		live = r.loseLogHead
	}
	err = r.program.Catch(func() error { return live(ctx) })
	r.program.Close()
	if r.program.Failed() && err == nil {
		err = errors.New("a process said what none may say; see its log")
	}
	r.result.Took = time.Since(r.began)
	return errors.Join(err, r.leave(err))
}

// live is the round while its processes run.
func (r *round) live(ctx context.Context) (err error) {
	if err := r.start(ctx); err != nil {
		return fmt.Errorf("start: %w", err)
	}
	defer func() {
		for _, s := range r.all {
			err = errors.Join(err, s.auditor.Close())
		}
		err = errors.Join(err, r.env.Trace.Close(), r.journal.Close())
	}()
	if err := r.env.UseScripts(ctx); err != nil {
		return fmt.Errorf("start: %w", err)
	}
	loadErr := r.underLoad(ctx)
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	checkErr := r.check(ctx)
	r.measure()
	if kept, more := r.env.List(); len(kept) > 0 {
		r.note(kept, more)
		return errFound
	}
	return errors.Join(loadErr, checkErr, r.result.enough())
}

// start brings up the cluster, the witness of its log and the clients' memory.
func (r *round) start(ctx context.Context) error {
	trace, err := os.Create(filepath.Join(r.dir, "history.log"))
	if err != nil {
		return err
	}
	if r.journal, err = newJournal(r.dir, r.stdout); err != nil {
		return err
	}
	o := cluster.Options{
		LeaseTTL: leaseTTL, HeadLimit: strconv.Itoa(headLimit), Broken: string(r.variant), ZoneLatency: r.zones, Etcds: r.etcds,
		Plain: r.seed%4 == 0, // three rounds of four are encrypted
		// A broken variant tests the checks, whose scenarios are tuned to the timing of a bare cluster.
		Installed:      !r.bare && r.variant == "",
		VerifyInterval: 3 * time.Second,
		// Every second node, so that each round has primaries of both kinds.
		NoEventLoops: func(node int) bool { return (r.seed+uint64(node))%2 == 1 },
	}
	var shards []*cluster.Cluster
	if r.shards > 0 {
		shards = cluster.StartSharded(r.program, o, r.shards)
	} else {
		shards = append(shards, cluster.Start(r.program, o))
	}
	r.cluster = shards[0]
	r.env = workload.NewEnv(r.cluster.Targets(), fmt.Sprintf("%d:", r.seed), r.seed)
	r.env.Think, r.env.FieldExpiry = r.think, true
	r.env.Dial, r.env.Login = r.cluster.Access().Dial, r.cluster.Access().Login
	r.env.Trace = workload.NewTrace(trace)
	r.journal.begin(r.env.Clock, r)
	if r.shards == 0 {
		r.env.Ports = r.cluster.Ports()
	} else if err := r.startWatch(ctx); err != nil {
		return err
	}
	r.loads = workload.All(r.env)
	for _, c := range shards {
		if err := r.add(c); err != nil {
			return err
		}
	}
	return nil
}

// add makes the next shard known to the round and its clients, and starts its witness.
func (r *round) add(c *cluster.Cluster) error {
	auditor, err := audit.Start(audit.Options{
		Endpoints: c.Etcd.Endpoints(), Cluster: cluster.Name, Shard: c.Number,
		Segments: s3segments.NewShard(c.Store(), c.Number), HeadLimit: headLimit, Keys: c.Keys(),
		Clock: r.env.Clock, Violations: r.env.Violations,
	})
	if err != nil {
		return err
	}
	for _, n := range c.Nodes {
		r.journal.detail("%s at %s, behind a proxy at %s", n.ID, n.Direct, n.Addr)
	}
	if r.shards > 0 {
		r.env.Cluster.Add(c.Targets())
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.all = append(r.all, &shard{Cluster: c, auditor: auditor})
	return nil
}

// underLoad runs the clients and, beside them, snapshots, clean-ups and the
// faults; it returns when all is healed and the clients have ended.
func (r *round) underLoad(ctx context.Context) error {
	lctx, stop := context.WithCancel(ctx)
	var wg sync.WaitGroup
	// Also when a fault panics its way out, as testenv's Fatalf does.
	defer func() { stop(); wg.Wait() }()
	wg.Go(func() { r.env.Run(lctx, r.loads) })
	wg.Go(func() { r.keepHouse(lctx) })
	if r.shards > 0 {
		if err := r.startResharding(ctx); err != nil {
			return err
		}
		defer r.resharder.Close()
	}
	err := r.inject(lctx)
	err = errors.Join(err, r.heal(ctx, "after the last fault was healed"))
	if r.shards > 0 && err == nil {
		err = r.finishResharding(ctx)
	}
	return err
}

// heal undoes all faults, and reports a shard that does not become healthy.
func (r *round) heal(ctx context.Context, when string) (err error) {
	for _, s := range r.running() {
		err = errors.Join(err, r.watch.WhileInUse(ctx, s.Number, func(context.Context) error { return s.Heal() }))
	}
	hctx, cancel := context.WithTimeout(ctx, healthyWithin)
	defer cancel()
	for _, s := range r.running() {
		if herr := r.watch.WhileInUse(hctx, s.Number, s.WaitHealthy); herr != nil && ctx.Err() == nil {
			r.env.Report(slowRecovery, "shard %d is not well %v %s: %v", s.Number, healthyWithin, when, herr)
			break
		}
	}
	return err
}

// inject lets the faults happen, until one of them was survived badly.
func (r *round) inject(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	done := make(chan struct{})
	defer close(done)
	go func() {
		select {
		case <-r.env.Found():
			cancel()
		case <-done:
		}
	}()
	for lap := range r.laps {
		e := &nemesis.Env{
			C: r.cluster, Rand: rand.New(rand.NewPCG(r.seed, uint64(lap))), Lease: leaseTTL, Scale: r.scale, Log: r.journal.detail,
			PutBack: r.putBack, Transfer: r.env.RequestTransfer,
		}
		steps := nemesis.Schedule(r.seed+uint64(lap)<<32, r.names())
		for _, s := range steps {
			r.journal.detail("scheduled: %v", s)
		}
		var err error
		if r.shards > 0 {
			err = r.runOnShards(ctx, e, steps)
		} else {
			err = nemesis.Run(ctx, e, steps, func(ev nemesis.Event) { r.observe(ctx, 0, ev) })
		}
		switch {
		case errors.Is(err, nemesis.ErrNotRecovered):
			r.env.Report(slowRecovery, "%v", err)
			return nil
		case errors.Is(err, resumption.ErrViolated):
			r.env.Report("resumption", "%v", err)
			return nil
		case ctx.Err() != nil:
			return nil
		case err != nil:
			return err
		}
	}
	return nil
}

// putBack has the witness look away while etcd has an earlier state: what it has seen since
// then is not there.
func (r *round) putBack(earlier bool) {
	if earlier {
		r.all[0].auditor.Suspend()
	}
	r.env.PutBacks.Add(1)
	if !earlier {
		r.all[0].auditor.Resume()
	}
}

// observe notes a fault of a shard that is over.
func (r *round) observe(ctx context.Context, shard int, ev nemesis.Event) {
	clock, answers := r.env.Clock, r.env.Cluster.Answers(shard, r.env.Answers.List())
	f := fault{Name: ev.Name, With: ev.With, Node: ev.Node, At: clock.At(ev.Injected), End: clock.At(ev.End)}
	f.Outage = audit.LongestGap(answers, f.At, f.End)
	if !ev.Led.IsZero() {
		f.Takeover, _ = audit.Takeover(answers, f.At, ev.Node)
	}
	if ev.Err != nil {
		r.journal.detail("%s was not what it should have been: %v", ev.Name, ev.Err)
		f.Failed = true
	}
	r.result.Faults = append(r.result.Faults, f)
	r.journal.fault(f)
	if err := r.checkOnePrimary(ctx); err != nil {
		r.journal.detail("not judged yet who was primary: %v", err)
	}
}
