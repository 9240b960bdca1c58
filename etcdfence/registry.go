package etcdfence

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/internal/etcd/etcdset"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/internal/sys/cadence"
	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// Registration keeps nodes/<id>, or relays/<id>, in etcd for as long as the process lives. It
// owns one goroutine, which renews the lease, registers anew when the lease was
// lost, and writes what Update says.
type Registration struct {
	c       *conn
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

// Register is that of Cluster, for a node of the shard. The registration is in the shard's own etcd.
func (s *Shard) Register(ctx context.Context, info NodeInfo) (*Registration, error) {
	return s.register(ctx, s.folders.nodes, info)
}

// CheckNodeID returns ErrIDInUse if a running node of another shard has an ID, which Register would take from it.
// It waits for the registration of a dead process to expire.
func (c *Cluster) CheckNodeID(ctx context.Context, id string, shard int) error {
	const every = 250 * time.Millisecond
	for began := time.Now(); ; {
		found, err := c.findNodes(ctx, needs(etcdset.Main), c.folders.nodes+id)
		if err != nil {
			return fmt.Errorf("read the registration of node %s: %w", id, err)
		}
		i := slices.IndexFunc(found, func(n NodeInfo) bool { return n.ID == id && n.Shard != shard })
		if i < 0 {
			return nil
		}
		if other := found[i]; time.Since(began) > c.o.NodeTTL+time.Second {
			return fmt.Errorf("%w: %s is a running node of shard %d, at %s; give every node of the cluster its own --node-id",
				ErrIDInUse, id, other.Shard, other.Address)
		}
		if err := backoff.Sleep(ctx, every); err != nil {
			return err
		}
	}
}

func (c *conn) register(ctx context.Context, folder string, info NodeInfo) (*Registration, error) {
	if err := CheckName(info.ID); err != nil {
		return nil, fmt.Errorf("register node: %w", err)
	}
	r := &Registration{c: c, folder: folder, id: info.ID, info: info, done: make(chan struct{}), wake: make(chan struct{}, 1), renewed: make(chan struct{}, 1)}
	err := c.retry(ctx, "register node", func() (err error) {
		if r.lease, err = c.grant(ctx, c.o.NodeTTL); err != nil {
			return err
		}
		_, err = c.do(ctx, "put", requestTimeout, clientv3.OpTxn(nil, r.put(info), nil))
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
		due := renewEvery(r.lease.ttl) - r.c.clk.read().since(renewed)
		if r.folder != r.c.folders.nodes { // a relay or an observer has a lease for each cluster, and renews them together
			due = min(due, cadence.Until(renewEvery(r.lease.ttl)))
		}
		timer := time.NewTimer(due)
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
			[]clientv3.Cmp{cond}, r.put(info), []clientv3.Op{clientv3.OpGet(r.key())}))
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

func (r *Registration) put(info NodeInfo) []clientv3.Op {
	ops := []clientv3.Op{clientv3.OpPut(r.key(), mustJSON(info), clientv3.WithLease(r.lease.id))}
	if info.Cluster.Copies {
		ops = append(ops, r.c.folders.putCopies(info, r.lease.id)...)
	}
	return ops
}
