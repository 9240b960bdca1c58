package etcdfence

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/internal/base/backoff"
	"github.com/redoubtdb/redoubt/wal"
	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// Registration keeps nodes/<id>, or relays/<id>, in etcd for as long as the process lives. It
// owns one goroutine, which renews the lease, registers anew when the lease was
// lost, and writes what Update says.
type Registration struct {
	c       *Cluster
	folder  string // the key's, with its slash
	id      string
	ctx     context.Context
	cancel  context.CancelFunc
	done    chan struct{}
	wake    chan struct{} // capacity 1: info changed
	renewed chan struct{} // capacity 1
	lease   lease         // the goroutine's, once Register has returned

	mu      sync.Mutex
	info    NodeInfo
	err     error
	closing sync.Once
	endErr  error // of Close
}

// Register makes info known under the node's own lease, trying until ctx ends.
// A registration that an earlier process of the same node left behind is taken
// over. info.ID must satisfy CheckName.
func (c *Cluster) Register(ctx context.Context, info NodeInfo) (*Registration, error) {
	return c.register(ctx, c.folders.nodes, info)
}

// CheckNodeID returns ErrIDInUse if a running node of another shard has an ID, which Register would take from it.
// It waits for the registration of a dead process to expire.
func (c *Cluster) CheckNodeID(ctx context.Context, id string, shard int) error {
	const every = 250 * time.Millisecond
	for waited := time.Duration(0); ; waited += every {
		resp, err := c.read(ctx, clientv3.OpGet(c.folders.nodes+id))
		if err != nil {
			return fmt.Errorf("read the registration of node %s: %w", id, err)
		}
		var other NodeInfo
		if kv := kvOf(resp, 0); kv == nil || json.Unmarshal(kv.Value, &other) != nil || other.Shard == shard {
			return nil
		}
		if waited > c.o.NodeTTL+time.Second {
			return fmt.Errorf("%w: %s is a running node of shard %d, at %s; give every node of the cluster its own --node-id",
				ErrIDInUse, id, other.Shard, other.Address)
		}
		if err := backoff.Sleep(ctx, every); err != nil {
			return err
		}
	}
}

func (c *Cluster) register(ctx context.Context, folder string, info NodeInfo) (*Registration, error) {
	if err := CheckName(info.ID); err != nil {
		return nil, fmt.Errorf("register node: %w", err)
	}
	r := &Registration{c: c, folder: folder, id: info.ID, info: info, done: make(chan struct{}), wake: make(chan struct{}, 1), renewed: make(chan struct{}, 1)}
	err := c.retry(ctx, "register node", func() (err error) {
		if r.lease, err = c.grant(ctx, c.o.NodeTTL); err != nil {
			return err
		}
		_, err = c.do(ctx, "put", requestTimeout, clientv3.OpTxn(nil, []clientv3.Op{r.put(info)}, nil))
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("register node %s: %w", info.ID, err)
	}
	r.ctx, r.cancel = context.WithCancel(context.Background())
	go r.run()
	return r, nil
}

// Update replaces what is known of the node; the ID stays. It does not wait:
// updates that come faster than etcd takes them are merged into the last.
func (r *Registration) Update(info NodeInfo) {
	r.mu.Lock()
	info.ID = r.id
	r.info = info
	r.mu.Unlock()
	signal(r.wake)
}

// Renewed signals each time that etcd has confirmed the registration. Signals that are not received are merged.
func (r *Registration) Renewed() <-chan struct{} { return r.renewed }

// Done is closed when the registration has ended; Err then tells why.
func (r *Registration) Done() <-chan struct{} { return r.done }

// Err is nil while the node is registered and after Close; ErrReplaced when
// another process took over the node's id; else what etcd refused for good.
func (r *Registration) Err() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.err
}

// Close ends the registration and deletes it, trying for as long as its lease
// could last. It is idempotent.
func (r *Registration) Close() error {
	r.closing.Do(func() {
		r.cancel()
		<-r.done
		ctx, cancel := context.WithTimeout(context.Background(), r.lease.ttl)
		defer cancel()
		r.endErr = r.c.revoke(ctx, r.lease.id)
	})
	return r.endErr
}

// registerPause is the longest pause between attempts. When etcd comes back from a backup, a registration is how a
// running node reports the lost entries, and starting nodes wait only briefly for that.
const registerPause = 100 * time.Millisecond

func (r *Registration) run() {
	defer close(r.done)
	b := backoff.Backoff{Most: registerPause}
	var warned time.Time
	renewed := r.lease.sent
	for {
		timer := time.NewTimer(renewEvery(r.lease.ttl) - r.c.clk.read().since(renewed))
		var err error
		select {
		case <-timer.C:
			asked := r.c.clk.read()
			if _, _, err = r.c.renew(r.ctx, r.lease.id, renewTimeout(r.lease.ttl)); err == nil {
				renewed = asked
			}
		case <-r.wake:
			err = r.write()
		case <-r.ctx.Done():
		}
		timer.Stop()
		if leaseGone(err) {
			if err = r.again(); err == nil {
				renewed = r.lease.sent
			}
		}
		switch {
		case r.ctx.Err() != nil:
			return
		case err == nil:
			b.Reset()
			signal(r.renewed)
			continue
		case errors.Is(err, ErrReplaced), permanent(err) && !leaseGone(err):
			r.c.log.Error("node is no longer registered", "err", err)
			r.mu.Lock()
			r.err = err
			r.mu.Unlock()
			return
		}
		if time.Since(warned) >= backoff.Max {
			warned = time.Now()
			r.c.log.Warn("cannot renew the node's registration, retrying", "err", err)
		}
		signal(r.wake) // an update may have been lost
		_ = backoff.Sleep(r.ctx, b.Next())
	}
}

func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// again registers after the lease was lost.
func (r *Registration) again() error {
	l, err := r.c.grant(r.ctx, r.c.o.NodeTTL)
	if err != nil {
		return err
	}
	old := r.lease.id
	r.lease = l
	r.c.log.Info("the node's lease was lost, registering again")
	return r.swap(clientv3.Compare(clientv3.CreateRevision(r.key()), "=", 0), old)
}

// write puts the current info under the lease it is registered with.
func (r *Registration) write() error {
	return r.swap(clientv3.Compare(clientv3.LeaseValue(r.key()), "=", r.lease.id), r.lease.id)
}

// swap puts the current info if cond holds, or if what is there is older than this
// registration.
func (r *Registration) swap(cond clientv3.Cmp, old clientv3.LeaseID) error {
	r.mu.Lock()
	info := r.info
	r.mu.Unlock()
	for {
		resp, err := r.c.do(r.ctx, "put", requestTimeout, clientv3.OpTxn(
			[]clientv3.Cmp{cond}, []clientv3.Op{r.put(info)}, []clientv3.Op{clientv3.OpGet(r.key())}))
		if err != nil || resp.Succeeded {
			return err
		}
		kv := kvOf(resp, 0)
		switch {
		case kv == nil:
			cond = clientv3.Compare(clientv3.CreateRevision(r.key()), "=", 0)
		case kv.Lease == int64(old) || kv.Lease == int64(r.lease.id) || outdated(kv, info):
			cond = clientv3.Compare(clientv3.ModRevision(r.key()), "=", kv.ModRevision)
		default:
			return fmt.Errorf("%w: %s", ErrReplaced, kv.Value)
		}
	}
}

// outdated tells a registration of this process, or of one of the same node before it, that
// has come back with an etcd that was put back to an earlier state. To give way to that would
// end the process that has the data.
func outdated(kv *mvccpb.KeyValue, own NodeInfo) bool {
	var there NodeInfo
	if err := json.Unmarshal(kv.Value, &there); err != nil || there.Started.IsZero() {
		return false
	}
	return !there.Started.After(own.Started)
}

func (r *Registration) key() string { return r.folder + r.id }

func (r *Registration) put(info NodeInfo) clientv3.Op {
	return clientv3.OpPut(r.key(), mustJSON(info), clientv3.WithLease(r.lease.id))
}

// Nodes lists the registered nodes of the whole cluster, by id.
func (c *Cluster) Nodes(ctx context.Context) ([]NodeInfo, error) {
	v := nodesView{c: c, folder: c.folders.nodes}
	if _, err := v.Sync(ctx); err != nil {
		return nil, err
	}
	return v.list(), nil
}

// WatchNodes calls fn with all registered nodes of the cluster, by id, now and
// after each change, until ctx ends. It survives etcd being away.
func (c *Cluster) WatchNodes(ctx context.Context, fn func([]NodeInfo)) error {
	return c.keepCurrent(ctx, &nodesView{c: c, folder: c.folders.nodes, fn: fn}, c.folders.nodes, clientv3.WithPrefix())
}

// progressEvery is the least interval at which WatchPeers reports nothing but the progress of other shards.
const progressEvery = time.Second

// WatchPeers is WatchNodes for a node of the shard. Every busy node updates its registration each second, so changes
// in Applied and Placement of other shards' nodes are merged. They may be late by the watch's audit interval.
func (s *Shard) WatchPeers(ctx context.Context, fn func([]NodeInfo)) error {
	v := &nodesView{c: s.Cluster, folder: s.folders.nodes, fn: fn, canWait: func(was, is NodeInfo) bool {
		was.Applied, was.Placement, was.Updated = is.Applied, is.Placement, is.Updated
		return is.Shard != s.id && was == is
	}}
	return s.keepCurrent(ctx, v, v.folder, clientv3.WithPrefix())
}

// nodesView is the view behind Nodes, WatchNodes, WatchPeers and WatchRelays.
type nodesView struct {
	c       *Cluster
	folder  string
	fn      func([]NodeInfo)
	canWait func(was, is NodeInfo) bool // nil: no change can

	nodes  map[string]NodeInfo // by key
	known  fingerprint         // of nodes, if they are of several shards
	told   []NodeInfo
	toldAt time.Time
	urgent bool // a change that cannot wait has not been told
}

func (v *nodesView) Sync(ctx context.Context) (int64, error) {
	l, changed, err := v.c.listIfChanged(ctx, v.folder, v.known)
	if err != nil {
		return 0, fmt.Errorf("list nodes: %w", err)
	}
	if !changed {
		return l.rev, nil
	}
	v.nodes, v.known = make(map[string]NodeInfo), fingerprint{}
	for _, kv := range l.kvs {
		if err := v.set(kv); err != nil {
			return 0, err
		}
	}
	if v.spansShards() {
		v.known = l.fingerprint()
	}
	v.tell()
	return l.rev, nil
}

func (v *nodesView) spansShards() bool {
	shards := map[int]bool{}
	for _, n := range v.nodes {
		shards[n.Shard] = true
	}
	return len(shards) > 1
}

func (v *nodesView) Apply(_ context.Context, events []*clientv3.Event, last bool) error {
	v.known = fingerprint{}
	for _, ev := range events {
		if ev.Type != clientv3.EventTypePut {
			delete(v.nodes, string(ev.Kv.Key))
			v.urgent = true
		} else if err := v.set(ev.Kv); err != nil {
			return err
		}
	}
	if last && (v.urgent || time.Since(v.toldAt) >= progressEvery) {
		v.tell()
	}
	return nil
}

func (v *nodesView) set(kv *mvccpb.KeyValue) error {
	var n NodeInfo
	if err := json.Unmarshal(kv.Value, &n); err != nil {
		return fmt.Errorf("%w: etcd key %s: %v", wal.ErrCorrupt, kv.Key, err)
	}
	was, existed := v.nodes[string(kv.Key)]
	v.urgent = v.urgent || !existed || v.canWait == nil || !v.canWait(was, n)
	v.nodes[string(kv.Key)] = n
	return nil
}

func (v *nodesView) list() []NodeInfo {
	out := make([]NodeInfo, 0, len(v.nodes))
	for _, key := range slices.Sorted(maps.Keys(v.nodes)) { // a key ends with the ID
		out = append(out, v.nodes[key])
	}
	return out
}

// tell calls fn when there is something new.
func (v *nodesView) tell() {
	now := v.list()
	v.urgent, v.toldAt = false, time.Now()
	if v.fn == nil || v.told != nil && slices.Equal(now, v.told) {
		return
	}
	v.told = now
	v.fn(slices.Clone(now))
}
