package mirror

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/internal/etcd/etcdkeys"
	"github.com/redoubtdb/redoubt/s3segments/rolling"
)

// reporter stores a copier's Status in etcd and in the destination.
type reporter struct {
	*destination
	logs    *logCopier
	scrubs  *scrubber
	beats   *rolling.Writer
	started time.Time

	mu        sync.Mutex
	failures  map[string]string // by task
	published Status
}

// note records a task's result, and logs when it starts and stops failing.
func (r *reporter) note(task string, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	_, failing := r.failures[task]
	if err != nil {
		if r.failures[task] = task + ": " + err.Error(); !failing {
			r.log.Error("the mirror is failing", "task", task, "err", err)
		}
	} else if failing {
		delete(r.failures, task)
		r.log.Info("the mirror has resumed", "task", task)
	}
}

// status continues the stored reports for the destination, which it also returns. So a restart does not reset the lag.
func (r *reporter) status(ctx context.Context) (s Status, earlier []Status, err error) {
	earlier, err = Statuses(ctx, r.Source.Etcd, r.Source.Name)
	s = Status{Destination: r.To.URL(""), Term: r.Term, Started: r.started, Reported: time.Now().UTC(), Error: r.failure(), Scrub: r.scrubs.status.Load()}
	s.Sent, s.Received = r.To.Transferred()
	if reached := r.logs.reached.Load(); reached != nil {
		s.AsOf = reached.asOf.UTC()
	}
	earlier = slices.DeleteFunc(earlier, func(e Status) bool { return e.Destination != s.Destination })
	for _, e := range earlier {
		s.Scrub = cmp.Or(s.Scrub, e.Scrub)
		if s.Started = e.Started; e.AsOf.After(s.AsOf) {
			s.AsOf = e.AsOf
		}
	}
	return s, earlier, err
}

// failure returns the error of the log, or else of any other task.
func (r *reporter) failure() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return cmp.Or(r.failures["log"], last(slices.Sorted(maps.Values(r.failures))))
}

func (r *reporter) report(ctx context.Context) error { return inTurn(ctx, r.beat, r.publish) }

// beat tells the destination that the source is alive, even if it is idle.
func (r *reporter) beat(ctx context.Context) error {
	if err := r.update(ctx, fenceAge, nil); err != nil {
		return err
	}
	s, _, err := r.status(ctx)
	if err != nil {
		return err
	}
	beat := Heartbeat{Status: s, Tails: r.readTails(ctx)}
	if reached := r.logs.reached.Load(); reached != nil {
		beat.Ends = reached.ends
	}
	return r.beats.Write(ctx, encode(beat))
}

func (r *reporter) publishIfDue(ctx context.Context) error {
	r.mu.Lock()
	was := r.published
	r.mu.Unlock()
	if was.Scrub.answered() == r.scrubs.status.Load().answered() && time.Since(was.Reported) < heartbeatEvery && was.Lag(was.Reported) < silentAfter && !was.AsOf.IsZero() && was.Error == r.failure() {
		return nil
	}
	return r.publish(ctx)
}

// publish stores the status in etcd.
func (r *reporter) publish(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, etcdTimeout)
	defer cancel()
	s, earlier, err := r.status(ctx)
	if err != nil {
		return err
	}
	cluster := r.Source.Name
	ops := []clientv3.Op{clientv3.OpPut(s.key(cluster), string(encode(s)))}
	for _, e := range earlier {
		if e.key(cluster) != s.key(cluster) { // the mirror has joined or left a pair
			ops = append(ops, clientv3.OpDelete(e.key(cluster)))
		}
	}
	exists := clientv3.Compare(clientv3.CreateRevision(etcdkeys.Shard(cluster, 0)+etcdkeys.ShardSealed), ">", 0)
	if _, err := r.Source.Etcd.Txn(ctx).If(exists).Then(ops...).Commit(); err != nil {
		return fmt.Errorf("store the mirror's status: %w", err)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.published = s
	return nil
}
