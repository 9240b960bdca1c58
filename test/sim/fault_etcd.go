package sim

import (
	"context"
	"fmt"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/test/sim/fabric"
)

// partitionPrimary cuts the primary off from etcd, in one direction or both, while clients still reach it.
func partitionPrimary(ctx context.Context, f *fault) error {
	rules := fabric.Between(f.primary.ID, f.etcd().Host(), f.blocking())
	f.add([][]fabric.Rule{rules, rules[:1], rules[1:]}[f.rand.IntN(3)]...)
	if err := f.takeover(ctx); err != nil {
		return err
	}
	f.wait(0, lease/4)
	return nil
}

// endLeaseEarly revokes the lease of a primary that does not hear of it, as an etcd leader does after a long pause.
func endLeaseEarly(ctx context.Context, f *fault) error {
	f.add(fabric.Between(f.primary.ID, f.etcd().Host(), fabric.Drop)...)
	st, err := f.Fence.State(ctx)
	if err == nil && st.Leader != nil && st.Leader.Epoch == f.epoch {
		_, err = f.client.Revoke(ctx, clientv3.LeaseID(st.Leader.LeaseID))
	}
	if err != nil {
		return err
	}
	if err := f.takeover(ctx); err != nil {
		return err
	}
	f.wait(0, lease/4)
	return nil
}

// lostAnswers repeatedly loses etcd's answers for less than a lease, so that the primary has to find out what
// became of its appends.
func lostAnswers(_ context.Context, f *fault) error {
	for range 3 {
		remove := f.add(fabric.Rule{From: f.etcd().Host(), To: f.primary.ID, Effect: fabric.Drop})
		f.wait(lease/20, lease/2)
		remove()
		f.wait(0, lease/4)
	}
	return nil
}

// lostRequests loses and delays single requests and answers under full load, so that appends in flight overtake
// each other. Then the primary dies, and its successor shows what was stored.
func lostRequests(ctx context.Context, f *fault) error {
	f.env.SlowDown(paceHealthy)
	for range 8 {
		rule := fabric.Between(f.primary.ID, f.etcd().Host(), fabric.Drop)[f.rand.IntN(2)]
		if f.coin() {
			rule.Effect, rule.Delay = fabric.Pass, f.between(time.Millisecond, lease/2)
		}
		remove := f.add(rule)
		f.wait(time.Millisecond, 10*time.Millisecond)
		remove()
		f.wait(time.Millisecond, 20*time.Millisecond)
	}
	f.env.SlowDown(paceFault)
	f.crash(f.primary)
	return f.takeover(ctx)
}

// slowAnswers delays the answers to renewals by almost their timeout, and then lets no request through. A primary
// that counts its lease from the answer believes in it for longer than etcd does.
func slowAnswers(ctx context.Context, f *fault) error {
	f.add(fabric.Rule{From: f.etcd().Host(), To: f.primary.ID, Delay: lease / 3 * 9 / 10})
	f.wait(lease, 2*lease)
	f.add(fabric.Rule{From: f.primary.ID, To: f.etcd().Host(), Effect: fabric.Drop})
	time.Sleep(lease / 3)
	f.add(fabric.Rule{From: f.etcd().Host(), To: f.primary.ID, Effect: fabric.Drop})
	if err := f.takeover(ctx); err != nil {
		return err
	}
	f.wait(0, lease/4)
	return nil
}

// lateAppend holds the requests of a primary that then dies. They reach etcd while no node leads, while the
// next leader has not opened its epoch, or after that. In the first two cases only the fence refuses them.
func lateAppend(ctx context.Context, f *fault) error {
	release := f.add(fabric.Rule{From: f.primary.ID, To: f.etcd().Host(), Effect: fabric.Hold})
	f.wait(100*time.Millisecond, 300*time.Millisecond)
	f.crash(f.primary)
	for _, n := range f.Nodes { // lengthens the first two moments
		f.add(fabric.Rule{From: n.ID, To: f.etcd().Host(), Delay: 150 * time.Millisecond})
	}
	var err error
	switch moment := f.rand.IntN(3); moment {
	case 2:
		err = f.takeover(ctx)
	default:
		err = await(ctx, "the term has ended", func(ctx context.Context) error {
			st, err := f.Fence.State(ctx)
			if err == nil && (st.Leader == nil && moment == 1 || st.Leader != nil && st.Leader.Epoch == f.epoch) {
				err = fmt.Errorf("the leader is %v", st.Leader)
			}
			return err
		})
	}
	if err != nil {
		return err
	}
	release()
	return f.takeover(ctx)
}

// stopEtcd makes etcd unavailable, by a loss of its quorum or of its machines, until start is called.
func (f *fault) stopEtcd() (start func()) {
	reconnect := func() {}
	if f.coin() {
		f.etcd().LoseQuorum()
	} else {
		f.etcd().Stop()
		reconnect = f.add(fabric.Between("", f.etcd().Host(), fabric.Drop)...)
	}
	return f.undo(sync.OnceFunc(func() {
		f.etcd().Start()
		reconnect()
	}))
}

// etcdElection leaves etcd without a leader for a time that the primary's lease may or may not survive.
func etcdElection(_ context.Context, f *fault) error {
	start := f.stopEtcd()
	f.wait(lease/10, lease)
	start()
	f.wait(0, lease)
	return nil
}

// etcdPauses takes etcd away for longer than a lease, three times. The next pause may begin at any point of the election
// and of the commit of the deposed primary's kept writes, which slow requests draw out.
func etcdPauses(ctx context.Context, f *fault) error {
	f.add(fabric.Rule{To: f.etcd().Host(), Delay: f.between(0, 100*time.Millisecond)})
	for range 3 {
		start := f.stopEtcd()
		f.wait(lease, 2*lease)
		start()
		f.wait(0, lease)
	}
	return f.takeover(ctx)
}

// etcdOutage takes etcd down for minutes. A node may restart meanwhile.
func etcdOutage(ctx context.Context, f *fault) error {
	start := f.stopEtcd()
	if n := f.Nodes[f.rand.IntN(len(f.Nodes))]; f.coin() {
		f.crash(n)
		n.Start()
	}
	f.outage()
	start()
	return f.takeover(ctx)
}

// etcdRestored replaces etcd's state by a backup that lacks acknowledged writes, and later brings the newest
// state back. No node may continue the older log or give up its data. A node may restart before the restore,
// or on the older log.
func etcdRestored(ctx context.Context, f *fault) error {
	n, restart := f.Nodes[f.rand.IntN(len(f.Nodes))], f.rand.IntN(3)
	backup := f.etcd().Backup()
	if restart == 1 {
		f.crash(n)
		n.Start()
	}
	f.heal() // the noise, which may keep the clients from writing
	if err := f.AwaitHealthy(ctx); err != nil {
		return err
	}
	if err := f.awaitWrites(ctx); err != nil {
		return err
	}
	f.env.SlowDown(paceFault)

	f.auditor.Suspend()
	f.env.PutBacks.Add(1)
	f.etcd().Stop()
	newest := f.etcd().Backup()
	f.log.Info("RESTORE the backup")
	f.etcd().Restore(backup)
	defer func() {
		f.log.Info("RESTORE the newest state")
		f.etcd().Restore(newest)
		f.etcd().Start()
		f.env.PutBacks.Add(1)
		f.auditor.Resume()
		if restart == 2 { // it may have refused the older log, or be about to
			n.Kill()
			n.Start()
		}
	}()
	if f.coin() {
		f.wait(0, 4*lease)
	}
	f.etcd().Start()
	if restart == 2 {
		f.crash(n)
		if err := f.Fence.RevokeLeader(ctx, n.ID); err != nil {
			return err
		}
		n.Start()
	}
	f.wait(2*lease, 4*lease)
	return nil
}
