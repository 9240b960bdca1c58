package sim

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/node"
	"github.com/redoubtdb/redoubt/test/bubble"
	"github.com/redoubtdb/redoubt/test/sim/fabric"
	"github.com/redoubtdb/redoubt/test/sim/memetcd"
	"github.com/redoubtdb/redoubt/test/sim/mems3"
	"github.com/redoubtdb/redoubt/wal"
)

// These tests are about a deposed primary that keeps its uncommitted writes. Most run without S3, so that no node can reload.

// overtakenWhileKept lets the replica take over from a primary with one uncommitted entry.
func overtakenWhileKept(s *scene) error {
	s.addReplica()
	resume := s.stopSealing()
	deposed := s.primary
	s.must("SET", "k", "committed")
	heal := s.cutFromEtcd(fabric.Drop)
	s.unanswered("SET", "k", "uncommitted")
	s.awaitNextTerm()
	heal()
	time.Sleep(3 * lease)
	resume()
	s.ok(s.AwaitHealthy(s.ctx))
	return s.reads(deposed, "k", "committed")
}

// servesNothing requires that the deposed primary shows no data.
func (s *scene) servesNothing() {
	s.t.Helper()
	for _, command := range [][]any{{"GET", "k"}, {"DEBUG", "RELOAD"}, {"SNAPSHOT", "BEGIN"}, {"FT.SEARCH", "index", "*"}, {"EVAL_RO", "return 1", 0}} {
		if got, err := s.primary.Do(s.ctx, command...); err == nil || !strings.Contains(err.Error(), "LOADING") {
			s.t.Fatalf("%v: got %v, %v", command, got, err)
		}
	}
}

// awaitSamePrimary requires that the primary also wins the next term.
func (s *scene) awaitSamePrimary() {
	s.t.Helper()
	was := s.primary
	if s.awaitNextTerm(); s.primary != was {
		s.t.Fatalf("%s has taken over from %s, which must now reload", s.primary.ID, was.ID)
	}
}

// awaitOpening returns when the log has grown, and drops the primary's requests from then on.
func (s *scene) awaitOpening(heal func()) (release func()) {
	s.t.Helper()
	before, err := s.Fence.State(s.ctx)
	s.ok(err)
	defer s.Fabric.Add(fabric.Rule{From: memetcd.Host, To: s.primary.ID, Delay: 50 * time.Millisecond})()
	heal()
	for deadline := time.Now().Add(recoverWithin); time.Now().Before(deadline); time.Sleep(5 * time.Millisecond) {
		if st, err := s.Fence.State(s.ctx); err == nil && st.Tail > before.Tail {
			return s.cutFromEtcd(fabric.Drop)
		}
	}
	s.t.Fatal("no term was opened")
	return nil
}

// overfillTheHead leaves an SPOP of nine of ten members waiting for room.
func (s *scene) overfillTheHead() (resumeSealing func()) {
	resumeSealing = s.nearlyFillTheHead()
	s.must("SET", "filler", incompressible(400))
	s.unanswered("SPOP", "set", 9)
	return resumeSealing
}

// leadBriefly opens a term in a shard without a primary, and resigns.
func leadBriefly(ctx context.Context, shard *etcdfence.Shard) error {
	st, err := shard.State(ctx)
	if err != nil {
		return err
	}
	tail := st.Sealed.Position()
	if st.Tail > tail.Seq {
		if err := shard.ReadHead(ctx, st.Tail, st.Tail, func(e *wal.Entry, _ int) error { tail = e.Position(); return nil }); err != nil {
			return err
		}
	}
	term, err := shard.Campaign(ctx, etcdfence.Candidate{NodeID: "other"}, tail)
	if err != nil {
		return err
	}
	return errors.Join(term.Append(ctx, tail.Next(wal.KindEpochOpened, term.Epoch(), time.Now().UnixMilli(), []byte("other"))), term.Close())
}

func inScene(t *testing.T, scenario func(*scene) error) {
	t.Helper()
	if err := stage(t, scenario); err != nil {
		t.Fatal(err)
	}
}

func TestRepeatedPausesOfEtcdNeedNoReload(t *testing.T) {
	inScene(t, func(s *scene) error {
		replica := s.addReplica()
		s.must("FT.CREATE", "index", "SCHEMA", "n", "NUMERIC")
		s.stopSealing()
		// Without a head start, the replica would win every election.
		defer s.Fabric.Add(fabric.Rule{From: s.primary.ID, To: memetcd.Host, Delay: 10 * time.Millisecond})()
		for i, pause := range []time.Duration{3 * time.Second, 6 * time.Second, 6 * time.Second, time.Minute} {
			s.Etcd.LoseQuorum()
			s.unanswered("EVAL", "redis.call('HSET', KEYS[2], 'n', redis.call('INCR', KEYS[1]))", 2, "k", "doc")
			time.Sleep(pause - replyTimeout)
			s.servesNothing()
			s.Etcd.Start()
			s.awaitSamePrimary()
			s.ok(s.AwaitHealthy(s.ctx))
			for _, n := range []*Node{s.primary, replica} {
				s.ok(s.reads(n, "k", fmt.Sprint(i+1)))
				if got, err := n.Do(s.ctx, "FT.SEARCH", "index", fmt.Sprintf("@n:[%d +inf]", i+1), "NOCONTENT"); fmt.Sprint(got) != "[1 doc]" {
					return fmt.Errorf("a search at %s: %v, %v", n.ID, got, err)
				}
			}
		}
		return nil
	})
}

// Only the primary is out of contact for long enough to hold a roll call, and its listing of the bucket times out.
func TestHeadStartOutlastsTheChecksAfterALapse(t *testing.T) {
	inScene(t, func(s *scene) error {
		s.addReplica()
		defer s.Fabric.Add(fabric.Rule{To: mems3.Host, Effect: fabric.Drop})()
		heal := s.cutFromEtcd(fabric.Refuse)
		s.unanswered("INCR", "k")
		for range 2 { // each start extends the leases, so the replica renews its registration but cannot take over
			s.Etcd.LoseQuorum()
			time.Sleep(time.Second)
			s.Etcd.Start()
			time.Sleep(1200 * time.Millisecond)
		}
		heal()
		s.awaitSamePrimary()
		return s.reads(s.primary, "k", "1")
	})
}

func TestSubscriberDoesNotSilentlyMissAKeptMessage(t *testing.T) {
	inScene(t, func(s *scene) error {
		s.Etcd.LoseQuorum()
		s.unanswered("EVAL", "redis.call('INCR', KEYS[1]) redis.call('PUBLISH', 'news', 'k')", 1, "k")
		time.Sleep(lease)
		if got, err := s.primary.Do(s.ctx, "DEBUG", "DIGEST"); err == nil {
			return fmt.Errorf("the uncommitted data has the digest %v", got)
		}
		c := commandtest.Dialer{Dial: s.Admin.Network.DialContext, Lifetime: recoverWithin}.Talk(s.t, s.primary.Addr)
		if got := c.Get("SUBSCRIBE news"); !strings.Contains(got, "news") {
			return fmt.Errorf("SUBSCRIBE: %s", got)
		}
		s.Etcd.Start()
		s.awaitSamePrimary()
		if got, err := c.R.ReadString('\n'); !errors.Is(err, io.EOF) {
			return fmt.Errorf("the subscriber got %q, %v", got, err)
		}
		return nil
	})
}

func TestDeposedPrimaryWhoseWritesArrivedIsAReplica(t *testing.T) {
	inScene(t, func(s *scene) error {
		s.addReplica()
		s.stopSealing()
		deposed := s.primary
		heal := s.Fabric.Add(fabric.Rule{From: memetcd.Host, To: deposed.ID, Effect: fabric.Drop})
		s.unanswered("INCR", "k")
		s.awaitNextTerm()
		s.must("INCR", "k")
		heal()
		s.ok(s.AwaitHealthy(s.ctx))
		return s.reads(deposed, "k", "2")
	})
}

func TestLeaseIsLostAgainBeforeTheKeptWritesCommit(t *testing.T) {
	inScene(t, func(s *scene) error {
		resume := s.stopSealing()
		heal := s.cutFromEtcd(fabric.Drop)
		s.unanswered("INCR", "k")
		time.Sleep(2 * lease)
		heal = s.awaitOpening(heal)
		time.Sleep(lease / 4)
		s.servesNothing() // although it leads
		time.Sleep(2 * lease)
		heal()
		s.awaitSamePrimary()
		s.ok(s.reads(s.primary, "k", "1"))
		resume()
		return s.reads(s.addReplica(), "k", "1")
	})
}

func TestOpeningEntryExpiresNoKeyThatAKeptWriteProlongs(t *testing.T) {
	inScene(t, func(s *scene) error {
		replica := s.addReplica()
		_, err := replica.Do(s.ctx, "CONFIG", "SET", "replica-fresh-reads", "yes")
		s.ok(err)
		s.must("SET", "k", "session", "EX", 2)
		heal := s.cutFromEtcd(fabric.Drop)
		s.Etcd.LoseQuorum()
		s.unanswered("EXPIRE", "k", 3600)
		time.Sleep(4 * lease)
		s.Etcd.Start()
		defer s.awaitOpening(heal)()
		return s.reads(replica, "k", "session")
	})
}

// The restored log also ends within the primary's own entries, but before one that it has acknowledged.
func TestKeptWritesDoNotContinueARestoredLog(t *testing.T) {
	inScene(t, func(s *scene) error {
		resume := s.stopSealing()
		backup := s.Etcd.Backup()
		s.must("SET", "k", "acknowledged")
		s.Etcd.Stop()
		s.unanswered("SET", "k", "uncommitted")
		time.Sleep(2 * lease)
		newest := s.Etcd.Backup()
		s.Etcd.Restore(backup)
		s.Etcd.Start()
		resume()
		time.Sleep(recoverWithin)
		s.servesNothing()
		s.Etcd.Stop()
		s.Etcd.Restore(newest)
		s.Etcd.Start()
		s.awaitNextTerm()
		return s.reads(s.primary, "k", "acknowledged")
	})
}

// A write waits for room in the head, which only S3 can make.
func TestKeptWritesThatDoNotFit(t *testing.T) {
	depose := func(s *scene) (resumeSealing func()) {
		resumeSealing = s.overfillTheHead()
		s.Etcd.LoseQuorum()
		time.Sleep(3 * lease)
		s.Etcd.Start()
		return resumeSealing
	}
	members := func(s *scene, want int64) error {
		s.awaitNextTerm()
		if got, err := s.primary.Do(s.ctx, "SCARD", "set"); got != want {
			return fmt.Errorf("the set has %v members at %s, want %d (%v)", got, s.primary.ID, want, err)
		}
		return nil
	}
	t.Run("a sole node seals first", func(t *testing.T) {
		inScene(t, func(s *scene) error {
			resume := depose(s)
			time.Sleep(10 * lease)
			s.servesNothing()
			resume()
			return members(s, 1)
		})
	})
	t.Run("it asks for no head start", func(t *testing.T) {
		inScene(t, func(s *scene) error {
			s.addReplica()
			depose(s)
			defer s.Fabric.Add(fabric.Rule{From: s.primary.ID, To: memetcd.Host, Delay: 100 * time.Millisecond})()
			before, err := s.Fence.State(s.ctx)
			s.ok(err)
			s.ok(members(s, 10))
			if after, err := s.Fence.State(s.ctx); err != nil || after.Tail != before.Tail+1 {
				return fmt.Errorf("%d terms were opened: %v", after.Tail-before.Tail, err)
			}
			return nil
		})
	})
	t.Run("it resigns to a late replica", func(t *testing.T) {
		inScene(t, func(s *scene) error {
			heal := s.Fabric.Add(fabric.Rule{From: s.addReplica().ID, To: memetcd.Host, Effect: fabric.Drop})
			depose(s)
			time.Sleep(10 * lease)
			if st, err := s.Fence.State(s.ctx); err != nil || st.Leader == nil || !s.primary.Is(node.RoleLoading) {
				return fmt.Errorf("the deposed primary does not wait in a new term: %+v, %v", st.Leader, err)
			}
			heal()
			return members(s, 10)
		})
	})
}

func TestForwardedCommandsRunOnceAcrossAPauseOfEtcd(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		runExactlyOnce(t, false, func(f *forwarding) {
			t.Cleanup(f.Fabric.Add(fabric.Rule{To: mems3.Host, Effect: fabric.Refuse}))
			f.Etcd.LoseQuorum()
			time.Sleep(3 * time.Second)
			f.heal()
			f.Etcd.Start()
			if err := f.AwaitHealthy(t.Context()); err != nil || !f.primary.Is(node.RolePrimary) {
				t.Fatalf("%s does not lead again: %v", f.primary.ID, err)
			}
		})
	})
}
