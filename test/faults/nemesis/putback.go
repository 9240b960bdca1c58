package nemesis

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/test/faults/cluster"
)

// writesMissed is by how many entries the older copy is behind at least.
const writesMissed = 20

// When a node is started anew, if one is.
const (
	beforeThat = iota // between the copy and its return
	onOldLog          // while etcd has the copy
)

// putBackEtcd replaces the disks of all members by a copy that was made a little
// earlier, as somebody does who restores a backup, and later brings the newest ones
// back. The copy is there before the lease has ended or after that. No node may go on from
// there, nor give up the data that it has.
func putBackEtcd(ctx context.Context, e *Env) (err error) {
	away, longer, restart := e.lease(0, 1), e.lease(0.25, 0.5), e.Rand.IntN(3)
	if e.coin() {
		away = 0
	}
	node := e.C.Nodes[e.Rand.IntN(len(e.C.Nodes))]
	copied, err := e.copyEtcd()
	if err != nil {
		return err
	}
	if restart == beforeThat { // the copy knows the process before as this node
		if err := e.restart(ctx, node); err != nil {
			return err
		}
	}
	if err := e.awaitEntries(ctx, writesMissed); err != nil {
		return err
	}
	e.tellPutBack(true)
	e.record.hit("")
	e.swapEtcd(copied)
	defer func() {
		e.logf("the newest disks are back")
		e.swapEtcd(copied)
		if restart == onOldLog {
			e.kill(node) // it refuses that log, and may be about to end
		}
		err = errors.Join(err, e.reviveEtcd(), e.revive(node.ID, node.Proc))
		e.tellPutBack(false)
	}()
	e.logf("etcd's disks are replaced by an older copy, and it is away for another %v", away)
	if err := backoff.Sleep(ctx, away); err != nil {
		return err
	}
	if err := e.reviveEtcd(); err != nil {
		return err
	}
	if restart == onOldLog {
		e.kill(node)
		// As its agent does. If it led, no lease holds the new process back.
		if err := e.C.Shard().RevokeLeader(ctx, node.ID); err != nil {
			return err
		}
		if err := e.revive(node.ID, node.Proc); err != nil {
			return err
		}
	}
	return e.watchOldLog(ctx, longer)
}

// tellPutBack tells whoever reads the log that it is another one now.
func (e *Env) tellPutBack(earlier bool) {
	if e.PutBack != nil {
		e.PutBack(earlier)
	}
}

// restart kills a node and returns when it serves again.
func (e *Env) restart(ctx context.Context, n *cluster.Node) error {
	e.kill(n)
	if err := e.revive(n.ID, n.Proc); err != nil {
		return err
	}
	return e.await(ctx, n.ID+" serves again", func(ctx context.Context) error { return e.C.WaitServing(ctx, n) })
}

// copyEtcd copies the disks of etcd, whose members stand still meanwhile.
func (e *Env) copyEtcd() (copied string, err error) {
	began := time.Now()
	defer func() {
		err = errors.Join(err, e.reviveEtcd())
		e.logf("etcd's disks were copied in %v", time.Since(began).Round(time.Millisecond))
	}()
	for i := range e.C.Etcd.Endpoints() {
		e.C.Etcd.Stop(i)
	}
	return e.C.Etcd.SaveData(), nil
}

func (e *Env) reviveEtcd() error {
	var all []error
	for _, p := range e.etcdProcesses() {
		all = append(all, p.Revive())
	}
	return errors.Join(all...)
}

// swapEtcd kills etcd and exchanges its disks with a copy.
func (e *Env) swapEtcd(copied string) {
	for i := range e.C.Etcd.Endpoints() {
		e.C.Etcd.Kill(i)
	}
	e.C.Etcd.SwapData(copied)
}

// awaitEntries writes until the log has grown by so many entries.
func (e *Env) awaitEntries(ctx context.Context, more uint64) error {
	first := uint64(0)
	return e.await(ctx, fmt.Sprintf("the log has %d more entries", more), func(ctx context.Context) error {
		if err := e.doOnPrimary(ctx, "SET", e.key("put-back"), first); err != nil {
			return err
		}
		st, err := e.C.State(ctx)
		if err != nil {
			return err
		}
		if first == 0 {
			first = st.Tail
		}
		if st.Tail < first+more {
			return fmt.Errorf("it ends with entry %d, and did with %d", st.Tail, first)
		}
		return nil
	})
}

// watchOldLog lets nodes look at the older log until the lease in it has ended, and for a
// while longer. Should one of them lead it, clients get the time to see what it answers.
func (e *Env) watchOldLog(ctx context.Context, d time.Duration) error {
	copied := int64(0) // the epoch that the copy was made in
	err := e.await(ctx, "the lease in the older log has ended", func(ctx context.Context) error {
		st, err := e.C.State(ctx)
		if err != nil || st.Leader == nil {
			return err
		}
		if copied == 0 {
			copied = st.Leader.Epoch
		}
		if st.Leader.Epoch == copied {
			return fmt.Errorf("%s leads under epoch %d", st.Leader.NodeID, copied)
		}
		return nil
	})
	if err != nil {
		return err
	}
	for until := time.Now().Add(d); time.Now().Before(until); {
		st, err := e.C.State(ctx)
		if err == nil && st.Leader != nil {
			e.logf("%s leads the older log, under epoch %d", st.Leader.NodeID, st.Leader.Epoch)
			return backoff.Sleep(ctx, 2*e.Lease)
		}
		if err := backoff.Sleep(ctx, pollEvery); err != nil {
			return err
		}
	}
	return nil
}
