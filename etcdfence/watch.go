package etcdfence

import (
	"context"
	"errors"

	"github.com/redoubtdb/redoubt/internal/etcd/etcdwatch"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// errResync asks for a view to be read again.
var errResync = etcdwatch.ErrResync

// keepCurrent drives a view until ctx ends or the view fails for good.
func (c *conn) keepCurrent(ctx context.Context, v etcdwatch.View, key string, opts ...clientv3.OpOption) error {
	w := etcdwatch.Watcher{
		Log:   c.log,
		Audit: c.tune.audit, QueueLen: c.tune.queueLen, QueueBytes: c.tune.queueBytes,
		Passing: func(err error) (string, bool) {
			return "cannot read an entry from object storage", errors.Is(err, errUnresolved)
		},
	}
	for {
		cli, err := c.connect(ctx)
		if err != nil {
			return err
		}
		w.Client = cli.Client
		if c.bound.Load() == cli {
			return w.Keep(ctx, v, key, opts...)
		}
		if err := w.Keep(ctx, unplacedView{v, c}, key, opts...); !errors.Is(err, errPlaced) {
			return err
		}
	}
}

var errPlaced = errors.New("the shard has been placed")

// unplacedView is a view of a shard that has no etcd yet. It ends the watch of main once a read has found one.
type unplacedView struct {
	etcdwatch.View
	c *conn
}

func (v unplacedView) Sync(ctx context.Context) (int64, error) {
	rev, err := v.View.Sync(ctx)
	if err == nil && v.c.bound.Load() != nil {
		err = errPlaced
	}
	return rev, err
}

func (v unplacedView) Apply(context.Context, []*clientv3.Event, bool) error { return errResync }
