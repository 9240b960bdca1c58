package etcdfence

import (
	"context"
	"fmt"
	"log/slog"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

const (
	// requestTimeout bounds one request that no lease waits for.
	requestTimeout = 5 * time.Second
	// firstRead bounds the first attempt of a read of few keys, every further one
	// twice as much as the one before: the next one goes to another member, which
	// answers if the first has stalled.
	firstRead = 500 * time.Millisecond
)

// Cluster is what the shards of a cluster share in etcd: users, parameters, and the
// registrations of nodes, relays and observers. Its methods may be called concurrently.
type Cluster struct {
	cli     *clientv3.Client
	name    string
	folders folders
	o       Options
	clk     clock
	log     *slog.Logger
	tune    tuning
}

// tuning are bounds that only tests change; 0 is the usual.
type tuning struct {
	audit      time.Duration // see etcdwatch.Watcher
	queueLen   int
	queueBytes int64
	pageBytes  int64         // aimed at for one page of a paged read
	spillStall time.Duration // see spillStall
	spaceEvery time.Duration // see spaceEvery
	oneLease   bool          // a term keeps its lease after an etcd election
}

// OpenCluster returns a handle for a cluster; it does no I/O. The client stays the
// caller's to close. name must satisfy CheckName.
func OpenCluster(cli *clientv3.Client, name string, o Options) *Cluster {
	o = o.withDefaults()
	return &Cluster{
		cli: cli, name: name, folders: newFolders(name), o: o, clk: newClock(o.Now), log: o.Logger.With("cluster", name),
		tune: tuning{pageBytes: 4 << 20, spillStall: spillStall, spaceEvery: spaceEvery},
	}
}

// do sends one transaction, once.
func (c *Cluster) do(ctx context.Context, op string, timeout time.Duration, txn clientv3.Op) (*clientv3.TxnResponse, error) {
	ctx, cancel := attempt(ctx, timeout)
	defer cancel()
	start := time.Now()
	resp, err := c.cli.Do(ctx, txn)
	c.o.Metrics.Request(op, time.Since(start), err)
	if err != nil {
		return nil, fmt.Errorf("etcd %s: %w", op, err)
	}
	return resp.Txn(), nil
}

// read gets several keys or ranges at one revision, linearizably, trying
// until ctx ends.
func (c *Cluster) read(ctx context.Context, gets ...clientv3.Op) (*clientv3.TxnResponse, error) {
	return c.readIf(ctx, nil, gets...)
}

// readIf is read, except that it gets nothing unless all conditions hold.
func (c *Cluster) readIf(ctx context.Context, conditions []clientv3.Cmp, gets ...clientv3.Op) (*clientv3.TxnResponse, error) {
	var resp *clientv3.TxnResponse
	timeout := firstRead
	err := c.retry(ctx, "read", func() (err error) {
		resp, err = c.do(ctx, "read", timeout, clientv3.OpTxn(conditions, gets, nil))
		timeout = min(2*timeout, requestTimeout)
		return err
	})
	return resp, err
}
