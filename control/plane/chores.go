package plane

import (
	"context"
	"errors"
	"sync"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/internal/net/backoff"
)

const (
	// choreEvery is the pause between two tries of a chore, and so how far compaction stays behind.
	choreEvery = 2 * time.Second
	// choreTimeout bounds one try.
	choreTimeout = 30 * time.Second
)

// chores does what the elected control plane does for no one cluster, until ctx ends.
func (p *Plane) chores(ctx context.Context) {
	var all sync.WaitGroup
	defer all.Wait()
	if p.cfg.Metrics != nil {
		all.Go(func() { p.publishTokenMetrics(ctx) })
		all.Go(func() { p.publishMirrorMetrics(ctx) })
		all.Go(func() { p.publishCertificateMetrics(ctx) })
	}
	if p.cfg.EtcdIssuer != nil {
		all.Go(func() { p.until(ctx, "etcd's auth is not on yet", p.closeEtcd) })
		all.Go(func() { p.maintainEtcds(ctx) })
	}
}

// until tries something until it succeeds or ctx ends, and logs each new reason why it does not.
func (p *Plane) until(ctx context.Context, otherwise string, try func(context.Context) error, attrs ...any) {
	for said := ""; ; {
		one, cancel := context.WithTimeout(ctx, choreTimeout)
		err := try(one)
		cancel()
		if err == nil || ctx.Err() != nil {
			return
		}
		if err.Error() != said {
			said = err.Error()
			p.cfg.Logger.With(attrs...).Warn(otherwise, "why", said)
		}
		_ = backoff.Sleep(ctx, choreEvery)
	}
}

// compact does for the primaries what etcd lets only its root do once auth is on. It stays a pause
// behind, so that a watch that keeps up has a revision before it goes.
func (p *Plane) compact(ctx context.Context, name string) {
	var seen, done int64
	p.repeat(ctx, name, "cannot compact etcd", func(ctx context.Context, etcd *clientv3.Client) error {
		auth, err := etcd.AuthStatus(ctx)
		if err != nil {
			return err
		}
		to := seen
		if seen = auth.Header.Revision; !auth.Enabled || to == done {
			return nil
		}
		if _, err := etcd.Compact(ctx, to); err != nil && !errors.Is(err, rpctypes.ErrCompacted) {
			return err
		}
		done = to
		return nil
	})
}
