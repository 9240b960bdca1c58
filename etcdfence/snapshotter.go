package etcdfence

import (
	"context"
	"errors"
	"fmt"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"

	"github.com/redoubtdb/redoubt/internal/etcd/etcdkeys"
)

// snapshotterTTL is how long the place of a snapshotter stays taken that has died.
const snapshotterTTL = 10 * time.Second

// ErrSnapshotterExists: another process makes the shard's snapshots at this moment.
var ErrSnapshotterExists = errors.New("etcdfence: another process is already creating a snapshot of the shard")

func (k *keys) snapshotter() string { return k.shard + etcdkeys.ShardSnapshotter }

// Snapshotter is the one process that makes automatic snapshots of a shard, for as long as its
// key is in etcd. It owns the goroutine that renews the key's lease; Close ends it.
type Snapshotter struct {
	s        *Shard
	session  *concurrency.Session
	revision int64
}

// BecomeSnapshotter takes the place for a node, whose id is for people. Error:
// ErrSnapshotterExists.
func (s *Shard) BecomeSnapshotter(ctx context.Context, nodeID string) (*Snapshotter, error) {
	return s.lock(ctx, s.k.snapshotter(), nodeID)
}

// lock creates a key under a lease of its own.
func (s *Shard) lock(ctx context.Context, key, nodeID string) (*Snapshotter, error) {
	cli, err := s.Client(ctx)
	if err != nil {
		return nil, err
	}
	session, err := concurrency.NewSession(cli, concurrency.WithTTL(int(snapshotterTTL.Seconds())), concurrency.WithContext(ctx))
	if err != nil {
		return nil, fmt.Errorf("open an etcd session: %w", err)
	}
	p := &Snapshotter{s: s, session: session}
	resp, err := cli.Txn(ctx).If(clientv3.Compare(clientv3.CreateRevision(key), "=", 0)).
		Then(clientv3.OpPut(key, nodeID, clientv3.WithLease(session.Lease()))).Commit()
	if err == nil && !resp.Succeeded {
		err = ErrSnapshotterExists
	}
	if err != nil {
		p.Close()
		return nil, err
	}
	p.revision = resp.Header.Revision
	return p, nil
}

// Lost is closed when the place may be another's.
func (p *Snapshotter) Lost() <-chan struct{} { return p.session.Done() }

// Fence names the key and its CreateRevision, as key@revision: while that key is there, nobody
// else has the place. The key is in the shard's etcd, see Shard.Client.
func (p *Snapshotter) Fence() string { return fmt.Sprintf("%s@%d", p.s.k.snapshotter(), p.revision) }

// Close gives the place back, as far as etcd can be reached.
func (p *Snapshotter) Close() {
	p.session.Orphan()
	ctx, cancel := context.WithTimeout(context.Background(), snapshotterTTL)
	defer cancel()
	// Otherwise the lease ends by itself.
	_, _ = p.session.Client().Revoke(ctx, p.session.Lease())
}
