package plane

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdauth"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdset"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
)

// admitElsewhereTimeout is how long an unreachable etcd delays the first reconciliation of a cluster.
const admitElsewhereTimeout = 2 * time.Second

// maintainEtcds runs the chores of each registered etcd cluster until ctx ends. One that is unreachable delays no other.
func (p *Plane) maintainEtcds(ctx context.Context) {
	var all sync.WaitGroup
	defer all.Wait()
	running := map[string]context.CancelFunc{}
	start := func(name string) context.CancelFunc {
		ctx, cancel := context.WithCancel(ctx)
		all.Go(func() { p.compact(ctx, name) })
		if name != etcdset.Main {
			all.Go(func() { p.mirrorAuth(ctx, name) })
		}
		return cancel
	}
	running[etcdset.Main] = start(etcdset.Main) // also if the registry is unreadable
	p.repeat(ctx, etcdset.Main, "cannot list the etcd clusters", func(ctx context.Context, main *clientv3.Client) error {
		etcds, err := etcdset.List(ctx, main)
		if err != nil {
			return err
		}
		for name, stop := range running {
			if !slices.ContainsFunc(etcds, func(e etcdset.Etcd) bool { return e.Name == name }) {
				stop()
				delete(running, name)
			}
		}
		for _, e := range etcds {
			if running[e.Name] == nil {
				running[e.Name] = start(e.Name)
			}
		}
		return nil
	})
}

// repeat runs a chore on one etcd cluster, with pauses, until ctx ends.
func (p *Plane) repeat(ctx context.Context, name, otherwise string, chore func(context.Context, *clientv3.Client) error) {
	for ctx.Err() == nil {
		p.until(ctx, otherwise, func(ctx context.Context) error {
			etcd, err := etcdset.Client(ctx, p.cfg.Etcd, name)
			if err != nil {
				return err
			}
			return chore(ctx, etcd)
		}, "etcd", name)
		_ = backoff.Sleep(ctx, choreEvery)
	}
}

// mirrorAuth keeps the users of an additional etcd equal to those of the main one. It enables authentication once
// the main etcd has it: every client uses the main etcd too, so that locks none out.
func (p *Plane) mirrorAuth(ctx context.Context, name string) {
	var mirrored [2]uint64
	p.repeat(ctx, name, "cannot set up authentication in an additional etcd", func(ctx context.Context, etcd *clientv3.Client) error {
		main, err := p.cfg.Etcd.AuthStatus(ctx)
		if err != nil {
			return err
		}
		own, err := etcd.AuthStatus(ctx)
		if err != nil {
			return err
		}
		if revisions := [2]uint64{main.AuthRevision, own.AuthRevision}; revisions != mirrored {
			if err := etcdauth.Mirror(ctx, p.cfg.Etcd, etcd); err != nil {
				return err
			}
			mirrored = revisions
		}
		if !p.wantsAuth(name) || !main.Enabled || own.Enabled {
			return nil
		}
		concerns, err := etcdfence.OpenCluster(etcd, "any", etcdfence.Options{}).Concerns(ctx)
		if err != nil {
			return err
		}
		if len(concerns) > 0 {
			return errors.New(strings.Join(concerns, "; "))
		}
		return p.enableAuth(ctx, name, etcd)
	})
}

// admitElsewhere creates a cluster's user in the additional etcds, so that its first nodes are not refused there. It
// ignores failures, which mirrorAuth reports and repairs.
func admitElsewhere(ctx context.Context, main *clientv3.Client, c etcdauth.Cluster) {
	ctx, cancel := context.WithTimeout(ctx, admitElsewhereTimeout)
	defer cancel()
	etcds, err := etcdset.List(ctx, main)
	if err != nil {
		return
	}
	var all sync.WaitGroup
	defer all.Wait()
	for _, e := range etcds[1:] {
		all.Go(func() {
			if etcd, err := etcdset.Client(ctx, main, e.Name); err == nil {
				_ = etcdauth.AdmitCluster(ctx, etcd, c)
			}
		})
	}
}
