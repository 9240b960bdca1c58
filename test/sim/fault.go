package sim

import (
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/test/faults/workload"
	"github.com/redoubtdb/redoubt/test/sim/fabric"
	"github.com/redoubtdb/redoubt/test/sim/mems3"
)

// faults are what a step can do, by name. A fault's weight is its share of the steps. When inject has
// returned, its rules are removed and the nodes that are down are started.
var faults = map[string]struct {
	weight int
	inject func(context.Context, *fault) error
}{
	"crash-primary":     {6, crashPrimary},
	"lost-replies":      {0, lostReplies}, // see newPlan
	"step-clock":        {0, stepClock},   // see newPlan
	"etcd-pauses":       {0, etcdPauses},  // see newPlan
	"stop-primary":      {2, stopPrimary},
	"pause-primary":     {5, pausePrimary},
	"planned-failover":  {6, plannedFailover},
	"crash-all":         {2, crashAll},
	"crash-replica":     {1, crashReplica},
	"lagging-replica":   {2, laggingReplica},
	"partition-primary": {6, partitionPrimary},
	"end-lease-early":   {3, endLeaseEarly},
	"lost-answers":      {2, lostAnswers},
	"lost-requests":     {3, lostRequests},
	"slow-answers":      {3, slowAnswers},
	"late-append":       {3, lateAppend},
	"etcd-election":     {2, etcdElection},
	"etcd-outage":       {1, etcdOutage},
	"etcd-restored":     {2, etcdRestored},
	"s3-outage":         {1, s3Outage},
	"late-segment":      {2, lateSegment},
}

// noises are lesser faults, which last as long as the fault that they accompany. None prevents a failover.
var noises = map[string]func(*fault) []fabric.Rule{
	"slow-etcd": func(f *fault) []fabric.Rule {
		return []fabric.Rule{{To: f.etcd().Host(), Delay: f.between(0, 30*time.Millisecond)}, {From: f.etcd().Host(), Delay: f.between(0, 30*time.Millisecond)}}
	},
	"slow-replica": func(f *fault) []fabric.Rule {
		return []fabric.Rule{{From: f.etcd().Host(), To: f.replica().ID, Delay: f.between(100*time.Millisecond, 400*time.Millisecond)}}
	},
	"slow-s3": func(f *fault) []fabric.Rule {
		return []fabric.Rule{{From: f.primary.ID, To: mems3.Host, Delay: f.between(0, time.Second)}}
	},
	"nodes-apart": func(f *fault) []fabric.Rule { return fabric.Between(f.primary.ID, f.replica().ID, fabric.Drop) },
	"late-clients": func(f *fault) []fabric.Rule {
		return []fabric.Rule{{From: clientHost, To: f.primary.ID, Effect: fabric.Hold}}
	},
}

// fault is a step in progress.
type fault struct {
	*round
	*member // that is hit
	rand    *rand.Rand
	primary *Node // when the step began
	epoch   int64 // of that primary
	undos   []func()
}

// inject runs a step's fault on the shard that aim has chosen.
func (f *fault) inject(ctx context.Context, s step) (err error) {
	if f.primary, f.epoch, err = f.AwaitPrimary(ctx, 0); err != nil {
		return err
	}
	f.log.Info("FAULT", "fault", s, "primary", f.primary.ID, "epoch", f.epoch)
	f.env.SlowDown(paceFault)
	if s.noise != "" {
		f.add(noises[s.noise](f)...)
	}
	return faults[s.fault].inject(ctx, f)
}

// key returns a key that the shard serves.
func (f *fault) key(name string) string { return f.watch.Key(f.number, name) }

// undo registers what ends a part of the fault, and returns it for an earlier call. It must be idempotent.
func (f *fault) undo(end func()) func() {
	f.undos = append(f.undos, end)
	return end
}

// add applies rules until the fault is healed, or remove is called.
func (f *fault) add(rules ...fabric.Rule) (remove func()) { return f.undo(f.Fabric.Add(rules...)) }

func (f *fault) heal() {
	for _, end := range slices.Backward(f.undos) {
		end()
	}
}

func (f *fault) coin() bool { return f.rand.IntN(2) == 0 }

func (f *fault) between(least, most time.Duration) time.Duration {
	return least + time.Duration(f.rand.Int64N(int64(most-least)))
}

// wait lets a random time pass.
func (f *fault) wait(least, most time.Duration) { time.Sleep(f.between(least, most)) }

// outage lets minutes pass. The clients are at their usual pace for the first leases.
func (f *fault) outage() {
	time.Sleep(2 * lease)
	f.env.SlowDown(paceOutage)
	f.wait(time.Minute, 4*time.Minute)
	f.env.SlowDown(paceFault)
}

// blocking is one of the ways in which messages fail to arrive.
func (f *fault) blocking() fabric.Effect {
	return []fabric.Effect{fabric.Hold, fabric.Drop, fabric.Refuse}[f.rand.IntN(3)]
}

// replica is a node other than the primary.
func (f *fault) replica() *Node {
	return f.Nodes[(slices.Index(f.Nodes, f.primary)+1+f.rand.IntN(len(f.Nodes)-1))%len(f.Nodes)]
}

// crash kills a node and reports it if it had exited before.
func (f *fault) crash(n *Node) {
	f.reportExits()
	f.log.Info("KILL", "node", n.ID)
	n.Kill()
}

// takeover waits until a later primary has acknowledged a write. The write is to the key by which the
// workload "quiet" detects stale reads. If another shard has that key, the primary must redirect to it.
func (f *fault) takeover(ctx context.Context) error {
	return await(ctx, "a new primary takes a write", func(ctx context.Context) error {
		n, _, err := f.AwaitPrimary(ctx, f.epoch)
		if err == nil {
			_, err = n.Do(ctx, "INCR", workload.QuietKey)
		}
		if f.cluster != nil && redis.HasErrorPrefix(err, "MOVED") {
			return nil
		}
		return err
	})
}
