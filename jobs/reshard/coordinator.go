package reshard

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/region/pairing/pairstore"
	"github.com/redoubtdb/redoubt/relay/observer"
	"github.com/redoubtdb/redoubt/wal"
)

// Rates, in bytes per second. Moved keys pass through etcd, so the default leaves room for the clients' writes.
const (
	DefaultRate = 16 << 20
	MinRate     = 1 << 10
)

const (
	// A round reads the state of every shard, so the pause between rounds grows with their number.
	roundPause    = 50 * time.Millisecond
	pausePerShard = 5 * time.Millisecond
	// maxRequests is how often the same slots are requested. The source makes several attempts at each request.
	maxRequests = 3
	retryPause  = time.Second
)

// Config says which cluster to reshard.
type Config struct {
	Etcd    *clientv3.Client // stays the caller's to close
	Cluster string
	Dialer  observer.Dialer // reaches the nodes' client ports; nil: TCP
	// StartsNodes is as in Cluster.
	StartsNodes bool
	// Prepare, unless nil, creates a new shard before the topology lists it. It may be called again for the same shard.
	Prepare func(ctx context.Context, shard int) error
	// Guards must hold for every write, such as the election of a control plane. A claim fails with etcdfence.ErrGuard.
	Guards []clientv3.Cmp
	// Sample is how long a plan for Load counts commands.
	Sample time.Duration
	Logger *slog.Logger // nil logs nothing
}

// Coordinator plans and runs the jobs of one cluster. It is for one goroutine, and starts none that outlives a call.
type Coordinator struct {
	cfg     Config
	cluster *etcdfence.Cluster

	job      *Job
	revision int64 // of the job in etcd, as last read or written

	requests  int              // made under this claim
	aborted   map[slot.Set]int // requests, by their slots
	attempts  map[string]int   // failed ones that were counted, by request
	retries   int
	lastAbort string
}

// Open returns a coordinator. It does no I/O.
func Open(cfg Config) *Coordinator {
	return &Coordinator{cfg: cfg, cluster: etcdfence.OpenCluster(cfg.Etcd, cfg.Cluster, etcdfence.Options{Logger: cfg.Logger})}
}

// Run plans, starts and finishes a job. An unfinished one is resumed and finished first. report may be nil.
func Run(ctx context.Context, cfg Config, goal Goal, bytesPerSecond int64, report func(Progress)) (Progress, error) {
	c := Open(cfg)
	err := c.Resume(ctx, nil)
	if err == nil {
		_, err = c.Finish(ctx, report)
	}
	if err != nil && !errors.Is(err, ErrNone) {
		return Progress{}, err
	}
	job, err := c.Plan(ctx, goal)
	if err != nil || job.Empty() {
		return Progress{Job: job}, err
	}
	if err := c.Start(ctx, job, bytesPerSecond); err != nil {
		return Progress{Job: job}, err
	}
	return c.Finish(ctx, report)
}

// StartsNodes is that of the Config.
func (c *Coordinator) StartsNodes() bool { return c.cfg.StartsNodes }

// Shards returns the number of shards that belong to the cluster. Error: ErrUnfinished, while that is changing.
func (c *Coordinator) Shards(ctx context.Context) (int, error) {
	topology, err := c.cluster.Topology(ctx)
	if err == nil {
		err = c.load(ctx)
	}
	switch {
	case err != nil:
		return 0, err
	case c.job.Unfinished():
		return 0, ErrUnfinished
	}
	return len(topology.Members()), nil
}

// Plan measures the cluster and plans a job. It changes nothing. Errors: ErrUnfinished, ErrRefused.
func (c *Coordinator) Plan(ctx context.Context, goal Goal) (*Job, error) {
	if _, err := c.checkRegion(ctx); err != nil {
		return nil, err
	}
	if err := c.load(ctx); err != nil {
		return nil, err
	}
	if c.job.Unfinished() {
		return nil, ErrUnfinished
	}
	if goal.Drain {
		if _, err := c.Draining(ctx); err != nil {
			return nil, err
		}
	}
	cluster, err := c.survey(ctx, goal.Rebalance == Load)
	if err == nil {
		err = c.markDraining(ctx, cluster)
	}
	if err != nil {
		return nil, err
	}
	return Plan(cluster, goal)
}

// Start stores and claims the job that Plan has returned. It refuses if another job has started since, or if the
// cluster no longer allows this one.
func (c *Coordinator) Start(ctx context.Context, job *Job, bytesPerSecond int64) error {
	cluster, err := c.survey(ctx, false)
	if err == nil {
		err = obstacle(cluster.Shards)
	}
	if err != nil {
		return err
	}
	sameRole, err := c.checkRegion(ctx)
	if err != nil {
		return err
	}
	c.job = new(*job)
	c.job.Prepares = c.cfg.Prepare != nil
	c.job.State, c.job.Started, c.job.BytesPerSecond = Running, time.Now().UTC(), bytesPerSecond
	if err = c.claim(ctx, sameRole); errors.Is(err, ErrTakenOver) {
		return refuse("another resharding has started since this plan was made")
	}
	return err
}

// checkRegion refuses in a standby and during a switchover. The comparison holds until the region's phase changes.
func (c *Coordinator) checkRegion(ctx context.Context) (clientv3.Cmp, error) {
	record, unchanged, err := pairstore.Published(ctx, c.cfg.Etcd, c.cfg.Cluster)
	if refusal := record.CheckWritable(); refusal != nil {
		err = refuse("%v", refusal)
	}
	return unchanged, err
}

// Resume claims the unfinished job, and changes its rate unless that is nil. Error: ErrNone.
func (c *Coordinator) Resume(ctx context.Context, bytesPerSecond *int64) error {
	return c.takeOver(ctx, func(j *Job) {
		if bytesPerSecond != nil {
			j.BytesPerSecond = *bytesPerSecond
		}
	})
}

// Cancel claims the unfinished job, and makes Finish end it without further moves. Error: ErrNone.
func (c *Coordinator) Cancel(ctx context.Context) error {
	return c.takeOver(ctx, func(j *Job) { j.State = Cancelling })
}

func (c *Coordinator) takeOver(ctx context.Context, change func(*Job)) error {
	for {
		if err := c.load(ctx); err != nil {
			return err
		}
		if !c.job.Unfinished() {
			return ErrNone
		}
		change(c.job)
		if err := c.claim(ctx); !errors.Is(err, ErrTakenOver) {
			return err
		}
	}
}

// Last returns the last job, or nil, without claiming it.
func (c *Coordinator) Last(ctx context.Context) (*Job, error) {
	err := c.load(ctx)
	return c.job, err
}

// Status returns the progress of the last job, without claiming it.
func (c *Coordinator) Status(ctx context.Context) (Progress, error) {
	if err := c.load(ctx); err != nil || c.job == nil {
		return Progress{}, err
	}
	o, err := c.observe(ctx)
	switch {
	case err != nil:
		return Progress{}, err
	case c.job.Unfinished():
		return decide(c.job, o).progress, nil
	}
	return measure(c.job, o), nil
}

// Finish runs the claimed job to its end, and calls report, which may be nil, in each round. After an error the job
// is unfinished. Error: ErrTakenOver.
func (c *Coordinator) Finish(ctx context.Context, report func(Progress)) (at Progress, err error) {
	for {
		o, err := c.observe(ctx)
		if err != nil {
			return at, err
		}
		a, pause := decide(c.job, o), roundPause+time.Duration(len(o.slots))*pausePerShard
		if a.removesShard() {
			if err := c.confirmOwners(ctx, o); err != nil {
				a.states, pause = nil, retryPause
				a.wait("the primaries to confirm their slots: " + err.Error())
			}
		}
		again, failure := c.noteAborts(o.requests)
		at = a.progress
		if at.Retries, at.LastAbort = c.retries, c.lastAbort; report != nil {
			report(at)
		}
		if err := c.act(ctx, a); err != nil || failure != nil || a.finished {
			return at, errors.Join(err, failure)
		}
		if again {
			pause = retryPause
		}
		if err := backoff.Sleep(ctx, pause); err != nil {
			return at, err
		}
		// A coordinator that is only waiting has no write that could fail.
		if _, revision, err := c.cluster.Reshard(ctx); err != nil {
			return at, err
		} else if revision != c.revision {
			return at, ErrTakenOver
		}
	}
}

// noteAborts counts failed attempts. again reports that a request was aborted and will be repeated, and the error
// that one was aborted too often.
func (c *Coordinator) noteAborts(requests []etcdfence.Move) (again bool, err error) {
	for _, r := range requests {
		if r.Cancelled || c.job.State == Cancelling {
			continue
		}
		what := fmt.Sprintf("the move of %d slots from shard %d to shard %d was aborted", r.Slots.Len(), r.Source, r.Target)
		failed := r.Attempts - 1
		if r.Reason != "" {
			what, failed = what+": "+r.Reason, max(1, r.Attempts)
		}
		if r.Phase == etcdfence.MoveAborted {
			if c.aborted[r.Slots]++; c.aborted[r.Slots] >= maxRequests {
				return false, errors.New(what)
			}
			again = true
		}
		if more := failed - c.attempts[r.ID]; more > 0 {
			c.retries, c.lastAbort, c.attempts[r.ID] = c.retries+more, what, failed
		}
	}
	return again, err
}

// act carries out one round. Every write is fenced by the job's revision.
func (c *Coordinator) act(ctx context.Context, a actions) (err error) {
	guards := append(slices.Clip(c.cfg.Guards), c.cluster.ReshardGuard(c.revision))
	do := func(write func() error) {
		if err == nil {
			err = write()
		}
	}
	for _, n := range c.job.Add {
		if c.cfg.Prepare != nil && a.states[n] == etcdfence.Joining {
			if err := c.cfg.Prepare(ctx, n); err != nil {
				return fmt.Errorf("create shard %d: %w", n, err)
			}
		}
	}
	if len(a.states) > 0 {
		_, err = c.cluster.UpdateTopology(ctx, func(t *etcdfence.Topology) error { setStates(t, a.states); return nil }, guards...)
	}
	for _, id := range a.cancel {
		do(func() error { return c.cluster.CancelMove(ctx, id, guards...) })
	}
	for _, id := range a.remove {
		do(func() error { return c.cluster.RemoveMove(ctx, id, guards...) })
	}
	for _, r := range a.request {
		c.requests++
		r.ID = fmt.Sprintf("%s-%d", c.job.Coordinator, c.requests)
		do(func() error { return c.cluster.RequestMove(ctx, r, guards...) })
	}
	if a.finished {
		c.job.State = map[State]State{Running: Done, Cancelling: Cancelled}[c.job.State]
		do(func() error { return c.store(ctx) })
	}
	if errors.Is(err, etcdfence.ErrGuard) || errors.Is(err, etcdfence.ErrTopologyGuard) {
		return ErrTakenOver
	}
	return err
}

func setStates(t *etcdfence.Topology, states map[int]etcdfence.ShardState) {
	for _, n := range slices.Sorted(maps.Keys(states)) {
		if entry := t.Shard(n); entry != nil {
			entry.State = states[n]
		} else {
			t.Shards = append(t.Shards, etcdfence.ShardEntry{Number: n, State: states[n]})
		}
	}
}

func (c *Coordinator) observe(ctx context.Context) (o *observation, err error) {
	o = new(observation)
	if o.requests, err = c.cluster.Moves(ctx); err != nil {
		return nil, err
	}
	if o.slots, err = c.cluster.Slots(ctx); err != nil {
		return nil, err
	}
	if o.topology, err = c.cluster.Topology(ctx); err != nil {
		return nil, err
	}
	o.nodes, err = c.cluster.Nodes(ctx)
	return o, err
}

func (c *Coordinator) load(ctx context.Context) error {
	text, revision, err := c.cluster.Reshard(ctx)
	if c.job, c.revision = nil, revision; err != nil || revision == 0 {
		return err
	}
	if err := json.Unmarshal(text, &c.job); err != nil {
		return fmt.Errorf("%w: the resharding job in etcd: %w", wal.ErrCorrupt, err)
	}
	return nil
}

func (c *Coordinator) claim(ctx context.Context, guards ...clientv3.Cmp) error {
	c.job.Coordinator = strings.ToLower(rand.Text()[:16])
	c.requests, c.aborted, c.attempts = 0, map[slot.Set]int{}, map[string]int{}
	return c.store(ctx, guards...)
}

func (c *Coordinator) store(ctx context.Context, guards ...clientv3.Cmp) error {
	text, err := json.Marshal(c.job)
	if err != nil {
		return err
	}
	revision, err := c.cluster.PutReshardIf(ctx, text, c.revision, append(guards, c.cfg.Guards...)...)
	switch {
	case errors.Is(err, etcdfence.ErrReshardChanged):
		return ErrTakenOver
	case err == nil:
		c.revision = revision
	}
	return err
}
