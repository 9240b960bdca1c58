package probe

import (
	"cmp"
	"context"
	"maps"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/internal/telemetry/insight"
	"github.com/redoubtdb/redoubt/relay/observer"
)

const (
	// Every is the time between two probes of a path that works.
	Every = 10 * time.Second
	// retryAfter is the pause before a path that has failed is probed again.
	retryAfter = time.Second
	// rereadEvery is how long the targets are used while every probe succeeds. It delays only those of a new shard,
	// and the suspicion of a primary's clock, for which the node compensates meanwhile.
	rereadEvery = time.Minute
	atOnce      = 32
)

// watched is one cluster, and the state of the goroutine that probes it.
type watched struct {
	address string
	closed  func(cluster string) string // see Config.ClosedPort
	metrics *Metrics
	read    func(context.Context) (targets, error)
	probe   func(context.Context, observer.ProbeTarget) (insight.ProbeAnswer, time.Duration)
	stop    context.CancelFunc

	endpoint atomic.Pointer[fleet.Endpoint]
	last     atomic.Pointer[Cluster]
	connects connects
	ahead    atomic.Pointer[[]int] // see targets.clocksAhead

	targets  targets
	readAt   time.Time
	etcdAway bool
	failures insight.SustainedRate
}

func (w *watched) results() Cluster {
	if c := w.last.Load(); c != nil {
		return *c
	}
	return Cluster{}
}

// run probes all paths once in each period, and failed ones in between. Only the former count in the metrics, or an
// outage would weigh more than its duration. A random phase spreads the clusters and the machines over the period.
func (w *watched) run(ctx context.Context) {
	name := w.endpoint.Load().Cluster
	defer w.metrics.forget(name)
	for due := time.Now().Add(rand.N(Every)); ctx.Err() == nil; {
		now := time.Now()
		c := w.round(ctx, !now.Before(due))
		if ctx.Err() != nil { // the server is stopping, which says nothing about the cluster
			return
		}
		w.last.Store(&c)
		for ; !now.Before(due); due = due.Add(Every) {
			w.metrics.Record(name, c)
		}
		pause := time.Until(due)
		if c.fails() || !w.targets.serves {
			pause = min(pause, retryAfter)
		}
		_ = backoff.Sleep(ctx, pause) // the loop checks ctx
	}
}

// round probes all paths, or only those that are new or have failed.
func (w *watched) round(ctx context.Context, all bool) Cluster {
	c := w.results()
	reread := c.fails() || !w.targets.serves || time.Since(w.readAt) > rereadEvery
	if wasAway := w.etcdAway; reread && w.reread(ctx) && wasAway {
		c = Cluster{} // relays and nodes need a moment too, and those failures were etcd's
	}
	c = w.probePaths(ctx, c, all)
	// A client would follow a planned failover, so an outdated target is no failure.
	if was := w.targets; c.fails() && !reread && w.reread(ctx) && !w.targets.sameAs(was) {
		c = w.probePaths(ctx, c, false)
	}
	return c
}

// reread keeps the targets if etcd does not answer, so that the metrics cover that outage too.
func (w *watched) reread(ctx context.Context) (ok bool) {
	t, err := w.read(ctx)
	if w.etcdAway = err != nil; err == nil {
		w.targets, w.readAt = t, time.Now()
		w.connects.keep(t.primaries)
		ahead := t.clocksAhead()
		w.ahead.Store(&ahead)
	}
	return err == nil
}

func (t targets) sameAs(other targets) bool {
	return t.roots.Equal(other.roots) && t.status.ClusterEndpoint == other.status.ClusterEndpoint &&
		maps.EqualFunc(t.primaries, other.primaries, func(a, b etcdfence.NodeInfo) bool { return a.Key == b.Key })
}

func (w *watched) probePaths(ctx context.Context, last Cluster, all bool) Cluster {
	if !w.targets.serves {
		return Cluster{}
	}
	due := func(r Result) bool { return all || r.Outcome == "" || r.Outcome.Fails() }
	next := last
	next.Primaries = map[int]Result{}
	var mu sync.Mutex
	var probes errgroup.Group
	probes.SetLimit(atOnce)
	if due(last.Endpoint) {
		probes.Go(func() error {
			next.Endpoint, next.FailuresPerMinute = w.probeEndpoint(ctx, last.Endpoint)
			return nil
		})
	}
	for shard, n := range w.targets.primaries {
		probes.Go(func() error {
			r := last.Primaries[shard]
			if due(r) || r.Node != n.ID {
				r = w.probePrimary(ctx, r, n)
			}
			mu.Lock()
			defer mu.Unlock()
			next.Primaries[shard] = r
			return nil
		})
	}
	_ = probes.Wait() // failures are results
	return next
}

func (w *watched) probeEndpoint(ctx context.Context, last Result) (_ Result, failuresPerMinute float64) {
	e, node := *w.endpoint.Load(), ""
	if e.ClusterPort == 0 {
		node = w.targets.primaries[0].ID
	}
	to, private := w.targets.endpoint(e, w.address), w.closed(e.Cluster)
	to.Addr = cmp.Or(private, to.Addr)
	a, took := w.probe(ctx, to)
	if private != "" && a.Outcome.Fails() {
		a.Detail += "; it has closed its port, so that clients try another machine"
	}
	r := last.followedBy(a.Verdict, node, took, time.Now())
	switch {
	case !r.Outcome.Fails():
		failuresPerMinute = w.failures.Add(a.RelayFailures, time.Now())
	case r.For >= insight.RateWindow: // this failure is reported as such, and its refusals must not outlast it
		w.failures = insight.SustainedRate{}
	}
	return r, failuresPerMinute
}

func (w *watched) probePrimary(ctx context.Context, last Result, n etcdfence.NodeInfo) Result {
	if n.ID == "" {
		return last.followedBy(insight.Verdict{Outcome: insight.NoPrimary, Detail: "no primary is registered"}, "", 0, time.Now())
	}
	a, took := w.probe(w.connects.trace(ctx, n), w.targets.node(n))
	r := last.followedBy(a.Verdict, n.ID, took, time.Now())
	r.Interruptions = w.connects.interruptions(n)
	return r
}
