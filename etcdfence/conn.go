package etcdfence

import (
	"context"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/internal/etcd/etcdset"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
)

const (
	// requestTimeout bounds one request that no lease waits for.
	requestTimeout = 5 * time.Second
	// firstRead bounds the first attempt of a read of few keys. Each further attempt gets twice as long, and goes to
	// another member.
	firstRead = 500 * time.Millisecond
)

// common is what all conns of one handle share.
type common struct {
	folders folders
	main    *clientv3.Client
	o       Options
	clk     clock
	log     *slog.Logger
	tune    tuning
}

// conn sends requests to one etcd cluster. A Cluster's conn is that of main. A Shard's own conn hides it, so that the
// methods of Shard and Term go to the shard's etcd.
type conn struct {
	*common
	// locate names the etcd. It is called before each request until it has given a final answer.
	locate func(context.Context) (name string, final bool, err error)
	bound  atomic.Pointer[etcdClient]
}

type etcdClient struct {
	*clientv3.Client
	name string
}

// removed reports whether the etcd has left the registry. The keys of its former shards are in main by then.
func (cli *etcdClient) removed() bool { return cli.name != etcdset.Main && cli.Ctx().Err() != nil }

// connTo returns a conn to a registered etcd. It does no I/O.
func (c *common) connTo(name string) *conn {
	return &conn{common: c, locate: func(context.Context) (string, bool, error) { return name, true, nil }}
}

// client makes one attempt to find the etcd's client.
func (c *conn) client(ctx context.Context) (*etcdClient, error) {
	was := c.bound.Load()
	if was != nil && !was.removed() {
		return was, nil
	}
	name, final, err := c.locate(ctx)
	if err != nil {
		return nil, err
	}
	cli, err := etcdset.Client(ctx, c.main, name)
	if err != nil {
		return nil, err
	}
	if !final {
		return &etcdClient{cli, name}, nil
	}
	c.bound.CompareAndSwap(was, &etcdClient{cli, name})
	return c.bound.Load(), nil
}

// connect is client, trying until ctx ends.
func (c *conn) connect(ctx context.Context) (cli *etcdClient, err error) {
	err = c.retryRead(ctx, "find the etcd cluster", func(ctx context.Context) (err error) {
		cli, err = c.client(ctx)
		return err
	})
	return cli, err
}

// lastClient is the client that the last request has used.
func (c *conn) lastClient() *etcdClient {
	if bound := c.bound.Load(); bound != nil {
		return bound
	}
	return &etcdClient{c.main, etcdset.Main}
}

// do sends one transaction, once.
func (c *conn) do(ctx context.Context, op string, timeout time.Duration, txn clientv3.Op) (*clientv3.TxnResponse, error) {
	ctx, cancel := attempt(ctx, timeout)
	defer cancel()
	cli, err := c.client(ctx)
	if err != nil {
		return nil, err
	}
	start := time.Now()
	resp, err := cli.Do(ctx, txn)
	c.o.Metrics.Request(op, time.Since(start), err)
	switch {
	case err == nil:
		return resp.Txn(), nil
	case cli.name != etcdset.Main:
		return nil, fmt.Errorf("etcd cluster %s: %s: %w", cli.name, op, err)
	}
	return nil, fmt.Errorf("etcd %s: %w", op, err)
}

// read gets several keys or ranges at one revision, linearizably, trying until ctx ends.
func (c *conn) read(ctx context.Context, gets ...clientv3.Op) (*clientv3.TxnResponse, error) {
	return c.readIf(ctx, nil, gets...)
}

// readIf is read, except that it gets nothing unless all conditions hold.
func (c *conn) readIf(ctx context.Context, conditions []clientv3.Cmp, gets ...clientv3.Op) (*clientv3.TxnResponse, error) {
	return c.readAfter(ctx, backoff.Backoff{}, conditions, gets...)
}

// readAfter is readIf with the caller's waits between attempts.
func (c *conn) readAfter(ctx context.Context, b backoff.Backoff, conditions []clientv3.Cmp, gets ...clientv3.Op) (resp *clientv3.TxnResponse, err error) {
	err = c.retryAfter(ctx, b, "read", withReadTimeouts(ctx, func(ctx context.Context) (err error) {
		resp, err = c.do(ctx, "read", requestTimeout, clientv3.OpTxn(conditions, gets, nil))
		return err
	}))
	return resp, err
}

// retryRead is retry with the timeouts of a small read.
func (c *conn) retryRead(ctx context.Context, what string, try func(context.Context) error) error {
	return c.retry(ctx, what, withReadTimeouts(ctx, try))
}

// withReadTimeouts gives each call of try twice the time of the one before.
func withReadTimeouts(ctx context.Context, try func(context.Context) error) func() error {
	timeout := firstRead
	return func() error {
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		timeout = min(2*timeout, requestTimeout)
		return try(ctx)
	}
}
