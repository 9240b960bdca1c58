package spread

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"

	"github.com/redoubtdb/redoubt/control/reconcile"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdwatch"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/internal/sys/cadence"
)

const (
	// helpEvery is how often a helper looks for a task, and checks the fences of those that it runs.
	helpEvery = time.Second
	// claimSeconds is how long a claim outlasts its helper.
	claimSeconds = 10
	// restFor is how long a helper claims nothing after a failure, which may be its machine's.
	restFor = time.Minute
	// maxResult keeps an output or a message within etcd's limit for a request.
	maxResult = 512 << 10
)

// Help runs tasks for other control planes until ctx ends.
func (p *Pool) Help(ctx context.Context) {
	var running sync.WaitGroup
	defer running.Wait()
	tasks := etcdwatch.NewFlag(ctx, p.cfg.Etcd, tasksPrefix)
	defer tasks.Close()
	for cadence.Sleep(ctx, helpEvery) == nil {
		if !p.Clock.Verdict().Believed() || !p.Fit() || !tasks.Take() {
			continue
		}
		// Only the newest task can be unclaimed.
		resp, err := p.txn(ctx, nil, clientv3.OpGet(tasksPrefix, clientv3.WithLastCreate()...))
		if err != nil {
			tasks.Raise()
			continue // the election reports that etcd is unavailable
		}
		for _, kv := range resp.Responses[0].GetResponseRange().Kvs {
			tasks.Raise() // this helper may have room for it later
			var r record
			if json.Unmarshal(kv.Value, &r) != nil || r.Claimed || r.Version != p.cfg.Version || r.Leader == p.instance ||
				!p.reserve(r.Needs, func(l load) bool { return l.helperTakes(r.Needs) }) {
				continue
			}
			running.Go(func() {
				defer p.release(r.Needs)
				if err := p.help(ctx, kv, r); err != nil && ctx.Err() == nil {
					p.cfg.Logger.Warn("a task for the leader has failed", "cluster", r.Cluster, "err", err)
					p.mu.Lock()
					defer p.mu.Unlock()
					p.failed = time.Now()
				}
			})
		}
	}
}

// help claims a task, runs it and stores the result. It does nothing if the task was taken meanwhile.
func (p *Pool) help(ctx context.Context, kv *mvccpb.KeyValue, r record) error {
	session, err := concurrency.NewSession(p.cfg.Etcd, concurrency.WithTTL(claimSeconds), concurrency.WithContext(ctx))
	if err != nil {
		return err
	}
	defer session.Close() // or else the claim expires
	key := string(kv.Key)
	held := claim{claimsPrefix + strings.TrimPrefix(key, tasksPrefix), session}
	r.Claimed, r.Helper = true, p.cfg.ID
	resp, err := p.txn(ctx, []clientv3.Cmp{unchanged(key, kv.ModRevision)},
		clientv3.OpPut(key, r.String(), clientv3.WithIgnoreLease()),
		held.put(""))
	if err != nil || !resp.Succeeded {
		return err
	}
	p.cfg.Logger.Info("running a task for the leader", "cluster", r.Cluster)
	fence := reconcile.Fence{Key: key, CreateRevision: kv.CreateRevision}
	out, failed := p.executeWhile(ctx, fence, held, r.Task)
	if len(out) > maxResult {
		failed = errors.New("the output is too large to return")
	}
	if r.Done = true; failed != nil {
		r.Error = fmt.Sprintf("%.*s", maxResult/16, failed)
	} else {
		r.Output = string(out)
	}
	for { // once more during a shutdown, so that the leader need not take the task for lost
		_, err := p.txn(context.WithoutCancel(ctx), []clientv3.Cmp{fence.Holds()}, clientv3.OpPut(key, r.String(), clientv3.WithIgnoreLease()))
		if err == nil || backoff.Sleep(ctx, helpEvery) != nil {
			return errors.Join(failed, err)
		}
	}
}

// claim is a helper's key for a task.
type claim struct {
	key     string
	session *concurrency.Session
}

// put cannot revive a claim that has expired, because it names the lease.
func (c claim) put(progress string) clientv3.Op {
	return clientv3.OpPut(c.key, progress, clientv3.WithLease(c.session.Lease()))
}

// executeWhile stops the task when its fence or its claim ends, or the machine becomes unfit. It publishes the task's
// progress with each check of the fence.
func (p *Pool) executeWhile(ctx context.Context, fence reconcile.Fence, held claim, t Task) ([]byte, error) {
	var watching sync.WaitGroup
	defer watching.Wait()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var progress atomic.Pointer[string] // nil: there is nothing new
	t.Progress = func(text string) { progress.Store(&text) }
	watching.Go(func() {
		for backoff.Sleep(ctx, helpEvery) == nil {
			if !p.Fit() {
				cancel(errors.New("its machine has become unfit"))
			}
			select {
			case <-held.session.Done():
				cancel(errors.New("the claim on the task has expired"))
			default:
				op := clientv3.OpGet(fence.Key, clientv3.WithCountOnly())
				if text := progress.Swap(nil); text != nil {
					op = held.put(*text)
				}
				resp, err := p.txn(ctx, []clientv3.Cmp{fence.Holds()}, op)
				if err == nil && !resp.Succeeded {
					cancel(errors.New("the leader no longer waits for the task"))
				}
			}
		}
	})
	return p.cfg.Execute(ctx, fence, t)
}
