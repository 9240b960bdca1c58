package sim

import (
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/node"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/test/sim/fabric"
	"github.com/redoubtdb/redoubt/test/sim/memetcd"
	"github.com/redoubtdb/redoubt/wal"
)

// These scenes stage the guards of the append protocol.

// overlap runs two commands so that the second is appended while the first one's append is subject to a rule.
func (s *scene) overlap(rule fabric.Rule, first, second []any) error {
	var wg sync.WaitGroup
	var errs [2]error
	remove := s.Fabric.Add(rule)
	wg.Go(func() { _, errs[0] = s.primary.Do(s.ctx, first...) })
	time.Sleep(10 * time.Millisecond)
	remove()
	_, errs[1] = s.primary.Do(s.ctx, second...)
	wg.Wait()
	return errors.Join(errs[:]...)
}

// replacedPredecessor gives etcd another history under the same epoch, as after a restore in which revisions repeat.
func replacedPredecessor(s *scene) error {
	s.stopSealing()
	s.must("SET", "k", "ours")
	st, err := s.Fence.State(s.ctx)
	s.ok(err)
	other := st.Sealed.Position().Next(wal.KindEffects, s.epoch, 1, nil)
	if other.Seq != st.Tail {
		s.t.Fatalf("the head has %d entries", st.HeadEntries)
	}
	_, err = s.Admin.Etcd.Put(s.ctx, fmt.Sprintf("/redoubt/%s/shards/0000/log/%020d", Cluster, other.Seq), string(wal.Encode(nil, other)))
	s.ok(err)
	if _, err := s.primary.Do(s.ctx, "SET", "k", "next"); err == nil {
		return errors.New("a write was acknowledged after an entry that it does not continue")
	}
	return nil
}

// lostPredecessor restores etcd within the lease, to before the last acknowledged write.
func lostPredecessor(s *scene) error {
	s.stopSealing()
	backup := s.Etcd.Backup()
	s.must("SET", "k", "lost")
	s.Etcd.Stop()
	s.Etcd.Restore(backup)
	s.Etcd.Start()
	if _, err := s.primary.Do(s.ctx, "SET", "k", "next"); err == nil {
		return errors.New("a write was acknowledged after a hole in the log")
	}
	if s.primary.Is(node.RolePrimary) {
		return errors.New("the primary still serves, although etcd has lost its last entry")
	}
	return nil
}

// retryAfterTrim loses the answer to an append and delays its retry. Meanwhile the next entry confirms it, and both are trimmed.
func retryAfterTrim(s *scene) error {
	lose := s.Fabric.Add(fabric.Rule{From: memetcd.Host, To: s.primary.ID, Effect: fabric.Drop})
	var wg sync.WaitGroup
	var first error
	wg.Go(func() { _, first = s.primary.Do(s.ctx, "SET", "a", "1") })
	time.Sleep(10 * time.Millisecond)
	delay := s.Fabric.Add(fabric.Rule{From: s.primary.ID, To: memetcd.Host, Delay: 400 * time.Millisecond})
	lose()
	time.Sleep(150 * time.Millisecond) // the retry is on its way
	delay()
	s.must("SET", "b", "1")
	wg.Wait()
	s.ok(first)
	time.Sleep(lease)
	if _, epoch := primary(s.t, s.Shard, 0); epoch != s.epoch {
		return errors.New("a healthy primary lost its term")
	}
	return nil
}

// flightsFillTheHead has SPOP, whose effect names the members, outgrow its admission while another entry is in flight.
// Each fits into the head alone.
func flightsFillTheHead(s *scene) error {
	s.nearlyFillTheHead()
	blocked := s.overlap(fabric.Rule{From: s.primary.ID, To: memetcd.Host, Delay: 100 * time.Millisecond},
		[]any{"SET", "filler", incompressible(400)}, []any{"SPOP", "set", 9})
	bytes, err := s.Fence.HeadBytes(s.ctx)
	s.ok(err)
	if bytes > headLimit {
		return fmt.Errorf("the head has %d bytes, its limit is %d", bytes, headLimit)
	}
	if bytes < 3400<<10 || !errors.Is(blocked, os.ErrDeadlineExceeded) {
		s.t.Fatalf("SPOP did not wait for room: the head has %d bytes, %v", bytes, blocked)
	}
	return nil
}

// nearlyFillTheHead stores a set of ten members of 100 KiB, and then leaves about 1 MiB of the head free.
func (s *scene) nearlyFillTheHead() (resumeSealing func()) {
	for range 10 {
		s.must("SADD", "set", incompressible(100))
	}
	time.Sleep(time.Second)
	resumeSealing = s.stopSealing()
	for range 6 {
		s.must("SET", "filler", incompressible(500))
	}
	time.Sleep(s3segments.LongestStall + time.Second) // writes no longer wait for the sealer
	return resumeSealing
}

func incompressible(kb int) []byte {
	b := make([]byte, kb<<10)
	_, _ = rand.Read(b)
	return b
}
