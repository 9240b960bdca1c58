package nemesis

import (
	"context"
	"fmt"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// endLeaseEarly ends the lease of a primary that lives and has just renewed it, as a
// leader of etcd does that stood still for longer than a lease and goes on. The
// primary hears of that from nobody, and clients still reach it: until its own
// deadline what it answers must not be history.
func endLeaseEarly(ctx context.Context, e *Env) error {
	p, err := e.claimPrimary(ctx)
	if err != nil {
		return err
	}
	defer p.release()
	longer, l := e.lease(0, 0.25), links(p.Etcd)
	defer func() {
		e.logf("%s reaches etcd again", p.ID)
		l.heal()
	}()
	e.logf("etcd ends the lease of %s, which it does not hear", p.ID)
	e.record.hit(p.ID)
	l.drop(testenv.Up, testenv.Down)
	if err := e.revokeLease(ctx, p); err != nil {
		return err
	}
	if _, err := e.takeover(ctx, p); err != nil {
		return err
	}
	return backoff.Sleep(ctx, longer)
}

// revokeLease ends the lease of a primary's term behind its back. Nobody signs that
// the primary is dead.
func (e *Env) revokeLease(ctx context.Context, p target) error {
	return e.await(ctx, "etcd ends the lease of "+p.ID, func(ctx context.Context) error {
		st, err := e.C.State(ctx)
		if err != nil {
			return err
		}
		if st.Leader == nil || st.Leader.Epoch != p.epoch {
			return nil
		}
		ctx, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		if _, err := e.C.EtcdClient().Revoke(ctx, clientv3.LeaseID(st.Leader.LeaseID)); err != nil {
			return fmt.Errorf("revoke its lease: %w", err)
		}
		return nil
	})
}
