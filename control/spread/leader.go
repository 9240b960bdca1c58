package spread

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/reconcile"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
)

const (
	// offerFor is how long helpers get to claim a task.
	offerFor = helpEvery * 3 / 2
	// checkEvery is how often the leader reads a task.
	checkEvery = 250 * time.Millisecond
)

// ErrLost reports that a helper has not returned a result. It is fenced, but a request of its task may still be in flight.
var ErrLost = errors.New("lost contact with the control plane that ran the task")

// Run runs a task on one machine, and returns its output. f is the election key. After a helper's failure, of which
// only the text is known, the task's retry runs on this machine. After a failure here, the helpers are asked first.
func (p *Pool) Run(ctx context.Context, f reconcile.Fence, t Task) ([]byte, error) {
	o := &offer{p: p, fence: f, id: rand.Text(), task: t}
	defer o.remove(ctx)
	here, err := o.place(ctx)
	if err != nil {
		return nil, err
	}
	if here {
		defer p.release(t.Needs)
		out, err := p.cfg.Execute(ctx, f, t)
		if err != nil && ctx.Err() == nil && !errors.Is(err, reconcile.ErrPermanent) {
			p.failedOn.Store(t.subject(), onLeader)
			err = fmt.Errorf("on control plane %s: %w", p.cfg.ID, err)
		}
		return out, err
	}
	defer p.countElsewhere(-1)
	out, err := o.await(ctx)
	if err != nil {
		p.failedOn.Store(t.subject(), onHelper)
	}
	return out, err
}

func (p *Pool) countElsewhere(n int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.elsewhere += n
}

// offer is the leader's side of a task.
type offer struct {
	p      *Pool
	fence  reconcile.Fence
	id     string
	task   Task
	posted bool // the task's key may exist
}

func (o *offer) key() string { return tasksPrefix + o.id }

// place waits until a slot on this machine is reserved, or a helper has claimed the task.
func (o *offer) place(ctx context.Context) (here bool, err error) {
	p, needs := o.p, o.task.Needs
	select {
	case p.turn <- struct{}{}:
		defer func() { <-p.turn }()
	case <-ctx.Done():
		return false, context.Cause(ctx)
	}
	failed, _ := p.failedOn.LoadAndDelete(o.task.subject())
	keep := failed == onHelper
	for since, last := time.Now(), 0; err == nil; err = backoff.Sleep(ctx, checkEvery) {
		reserved := p.reserve(needs, func(l load) bool {
			if l.elsewhere < last && !l.fits(needs) { // a helper has become free
				since = time.Now()
			}
			last = l.elsewhere
			declined := keep || time.Since(since) >= offerFor
			return (declined || failed != onLeader) && l.leaderTakes(needs, declined)
		})
		claimed, err := o.update(ctx, !reserved && !keep)
		if reserved && (claimed || err != nil) {
			p.release(needs)
		}
		if claimed {
			p.countElsewhere(1)
		}
		if reserved || claimed || err != nil {
			return !claimed, err
		}
	}
	return false, err
}

// update posts or withdraws the task, unless it is claimed.
func (o *offer) update(ctx context.Context, offered bool) (claimed bool, _ error) {
	for offered || o.posted {
		kvs, err := o.read(ctx, o.key(), lastKey, o.fence.Key)
		if err != nil {
			return false, err
		}
		task, last, lease := kvs[0], kvs[1], clientv3.WithLease(clientv3.LeaseID(kvs[2].Lease))
		if claimed := task.GetVersion() > 1; claimed || offered && task != nil {
			return claimed, nil
		}
		op := clientv3.OpDelete(o.key())
		if o.posted = true; offered {
			op = clientv3.OpPut(o.key(), record{Task: o.task, Version: o.p.cfg.Version, Leader: o.p.instance}.String(), lease)
		}
		conditions := []clientv3.Cmp{o.fence.Holds(), unchanged(o.key(), task.GetModRevision()), unchanged(lastKey, last.GetModRevision())}
		if resp, err := o.p.txn(ctx, conditions, op, clientv3.OpPut(lastKey, "", lease)); err == nil && resp.Succeeded {
			o.posted = offered
			break
		}
		_ = backoff.Sleep(ctx, checkEvery) // the next read shows what has happened
	}
	return false, nil
}

// await returns the result of a claimed task.
func (o *offer) await(ctx context.Context) ([]byte, error) {
	for {
		kvs, err := o.read(ctx, o.key(), claimsPrefix+o.id)
		var r record
		if err == nil && kvs[0] != nil {
			err = json.Unmarshal(kvs[0].Value, &r)
		}
		switch {
		case err != nil:
			return nil, fmt.Errorf("%w: %w", ErrLost, err)
		case r.Done && r.Error != "":
			return nil, fmt.Errorf("on control plane %s: %s", r.Helper, r.Error)
		case r.Done:
			return []byte(r.Output), nil
		case kvs[0] == nil || kvs[1] == nil:
			return nil, fmt.Errorf("%w: %s", ErrLost, r.Helper)
		}
		if text := kvs[1].Value; len(text) > 0 && o.task.Progress != nil {
			o.task.Progress(string(text))
		}
		_ = backoff.Sleep(ctx, checkEvery) // read reports the end of ctx
	}
}

// read returns some keys under the fence, with nil for an absent one. It tries until ctx ends.
func (o *offer) read(ctx context.Context, keys ...string) ([]*mvccpb.KeyValue, error) {
	var ops []clientv3.Op
	for _, key := range keys {
		ops = append(ops, clientv3.OpGet(key))
	}
	for ; ctx.Err() == nil; _ = backoff.Sleep(ctx, checkEvery) {
		resp, err := o.p.txn(ctx, []clientv3.Cmp{o.fence.Holds()}, ops...)
		if err != nil {
			continue
		}
		if !resp.Succeeded {
			return nil, o.fence.Lost()
		}
		kvs := make([]*mvccpb.KeyValue, len(keys))
		for i, r := range resp.Responses {
			if found := r.GetResponseRange().Kvs; len(found) > 0 {
				kvs[i] = found[0]
			}
		}
		return kvs, nil
	}
	return nil, context.Cause(ctx)
}

// remove fences the helper. Once ctx has ended it makes one attempt, and leaves the rest to the end of the term.
func (o *offer) remove(ctx context.Context) {
	for o.posted {
		_, err := o.p.txn(context.WithoutCancel(ctx), nil, clientv3.OpDelete(o.key()))
		if err == nil || backoff.Sleep(ctx, checkEvery) != nil {
			return
		}
	}
}
