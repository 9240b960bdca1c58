package sim

import (
	"errors"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/node"
	"github.com/redoubtdb/redoubt/test/sim/fabric"
	"github.com/redoubtdb/redoubt/test/sim/memetcd"
	"github.com/redoubtdb/redoubt/wal"
)

// These scenes stage the guards of replies, reads and failovers.

// uncommittedWrite sends a write whose append never reaches etcd.
func uncommittedWrite(s *scene) error {
	defer s.cutFromEtcd(fabric.Drop)()
	if _, err := s.primary.Do(s.ctx, "SET", "k", "uncommitted"); err == nil {
		return errors.New("a write was acknowledged that etcd has not seen")
	}
	return nil
}

// readOfUncommittedWrite reads a key while the append of its last write is lost.
func readOfUncommittedWrite(s *scene) error {
	defer s.cutFromEtcd(fabric.Drop)()
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() { _, _ = s.primary.Do(s.ctx, "SET", "k", "uncommitted") })
	time.Sleep(10 * time.Millisecond)
	if got, _ := s.primary.Do(s.ctx, "GET", "k"); got == "uncommitted" {
		return errors.New("a value was read that etcd has not seen")
	}
	return nil
}

// termEndsBeforeTheCommit lets the lease expire with a write in flight. The same node then wins the next term,
// and must serve only what a node gets from the log.
func termEndsBeforeTheCommit(s *scene) error {
	s.must("SET", "k", "committed")
	heal := s.cutFromEtcd(fabric.Drop)
	s.unanswered("SET", "k", "late")
	time.Sleep(2 * lease)
	heal()
	s.awaitNextTerm()
	s.ok(s.reads(s.primary, "k", "late"))
	return s.reads(s.addReplica(), "k", "late")
}

// crashAfterTheLastWrite promotes a replica whose last entry is an acknowledged write.
func crashAfterTheLastWrite(s *scene) error {
	s.addReplica()
	s.stopSealing()
	s.must("SET", "k", "acknowledged")
	s.primary.Kill()
	s.awaitNextTerm()
	return s.reads(s.primary, "k", "acknowledged")
}

// appendOfADeadPrimary delivers an append after the next primary has used its place in the log.
func appendOfADeadPrimary(s *scene) error {
	s.addReplica()
	s.stopSealing()
	deliver := s.cutFromEtcd(fabric.Hold)
	s.unanswered("SET", "k", "late")
	s.primary.Kill()
	s.awaitNextTerm()
	s.must("SET", "k", "acknowledged")
	st, err := s.Fence.State(s.ctx)
	s.ok(err)
	deliver()
	time.Sleep(10 * time.Millisecond)
	err = s.Fence.ReadHead(s.ctx, st.Sealed.Seq+1, st.Tail, func(*wal.Entry, int) error { return nil })
	if !errors.Is(err, wal.ErrChain) {
		s.ok(err)
	}
	return err
}

// replicaHasTheLastCopy restores etcd to before a write that only a replica still has.
func replicaHasTheLastCopy(s *scene) error {
	replica := s.addReplica()
	resume := s.stopSealing()
	backup := s.Etcd.Backup()
	s.must("SET", "k", "acknowledged")
	s.ok(s.AwaitHealthy(s.ctx))
	s.primary.Kill()
	s.Etcd.Stop()
	s.Etcd.Restore(backup)
	s.Etcd.Start()
	resume()
	time.Sleep(recoverWithin)
	if replica.Is(node.RolePrimary) {
		return errors.New("the replica continues a log that lacks an acknowledged write")
	}
	return s.reads(replica, "k", "acknowledged")
}

// writeBetweenFreshReads sends a write and a fresh read while etcd's answer for an earlier fresh read is in flight.
func writeBetweenFreshReads(s *scene) error {
	replica := s.addReplica()
	_, err := replica.Do(s.ctx, "CONFIG", "SET", "replica-fresh-reads", "yes")
	s.ok(err)
	defer s.Fabric.Add(fabric.Rule{From: memetcd.Host, To: replica.ID, Delay: 80 * time.Millisecond})()
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() { _, _ = replica.Do(s.ctx, "GET", "k") })
	time.Sleep(30 * time.Millisecond)
	s.must("SET", "k", "acknowledged")
	return s.reads(replica, "k", "acknowledged")
}
