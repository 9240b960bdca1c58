package node

import (
	"bytes"
	"context"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/snapshot/verdict"
	"github.com/redoubtdb/redoubt/test/keytest"
	"github.com/redoubtdb/redoubt/test/sim/fabric"
	"github.com/redoubtdb/redoubt/test/sim/mems3"
)

// RunRepair is admin.Shard.Repair, which only an external test can import.
var RunRepair func(ctx context.Context, c Config, keep etcdfence.RepairAction, progress func(string)) (changed bool, saved string, _ error)

// faultyShard is an encrypted shard of three nodes, whose memory a test corrupts.
type faultyShard struct {
	simulated
	key      string
	nodes    []*Node // the first leads at the start
	stopLead func()
	operator Config
}

func withFaultyShard(t *testing.T, test func(*testing.T, *faultyShard)) {
	key := keytest.File(t)
	simulate(t, func(t *testing.T, sim simulated) {
		s := &faultyShard{simulated: sim, key: key, operator: sim.config("operator")}
		s.stopLead = s.add("n1")
		waitRole(t, s.nodes[0], RolePrimary)
		s.add("n2")
		s.add("n3")
		s.write("SET key value-0")
		s.expect("GET key", "value-0")
		awaitTrue(t, "the replicas to register", func() bool {
			peers := s.nodes[0].replicas()
			return canTakeOver(peers, "n2") && canTakeOver(peers, "n3")
		})
		test(t, s)
	})
}

func (s *faultyShard) add(id string) (stop func()) {
	cfg := s.config(id)
	cfg.EncryptionKeys, cfg.SegmentAge = []string{s.key}, time.Second
	n, stop := beginNode(s.t, cfg)
	s.nodes = append(s.nodes, n)
	return stop
}

func (s *faultyShard) must(_ any, err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *faultyShard) write(request string) {
	s.t.Helper()
	for _, n := range s.nodes {
		if n.Role() == RolePrimary && strings.IndexAny(s.ask(n, request), "+:") == 0 {
			return
		}
	}
	s.t.Fatalf("%s was not acknowledged", request)
}

// expect waits until every node gives a reply.
func (s *faultyShard) expect(request, want string) {
	s.t.Helper()
	for _, n := range s.nodes {
		awaitTrue(s.t, n.cfg.NodeID+" to serve", func() bool { return n.Role() != RoleLoading })
		c := talk(s.t, n)
		c.Send("READONLY")
		c.Reply()
		awaitTrue(s.t, n.cfg.NodeID+" to answer "+request+" with "+want, func() bool {
			c.Send(request)
			return strings.Contains(c.Reply(), want)
		})
	}
}

func (s *faultyShard) corrupt(n *Node, change func(*keyspace.DB)) {
	n.engine.Lock()
	defer n.engine.Unlock()
	change(n.engine.Keyspace().DB(0))
}

func (s *faultyShard) setUnlogged(n *Node, key, value string) {
	s.corrupt(n, func(db *keyspace.DB) { db.SetString([]byte(key), []byte(value)) })
}

func (s *faultyShard) repair(keep etcdfence.RepairAction, changes bool) (saved string) {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.t.Context(), 3*time.Minute)
	defer cancel()
	var step string
	changed, saved, err := RunRepair(ctx, s.operator, keep, func(now string) { step = now })
	if err != nil || changed != changes {
		s.t.Fatalf("%s: changed %v, while %s: %v", keep, changed, step, err)
	}
	return saved
}

func (s *faultyShard) expectSaved(url, want string) {
	s.t.Helper()
	n := s.nodes[0]
	file, err := n.store.Get(s.t.Context(), strings.TrimPrefix(url, n.store.URL("")))
	s.must(nil, err)
	content, err := n.encryption.keys.OpenFile(s.t.Context(), bytes.NewReader(file))
	s.must(nil, err)
	if plain, err := io.ReadAll(content); err != nil || !bytes.Contains(plain, []byte(want)) || bytes.Contains(file, []byte(want)) {
		s.t.Fatalf("%s does not have %q encrypted: %q, %v", url, want, plain, err)
	}
}

func (s *faultyShard) awaitVerdict(want verdict.Outcome) {
	s.t.Helper()
	awaitTrue(s.t, "the verdict "+string(want), func() bool {
		r, _ := verdict.Read(s.t.Context(), s.nodes[0].shard)
		return r.Last != nil && r.Last.Outcome == want
	})
}

func (s *faultyShard) awaitRequest(is func(etcdfence.RepairRequest) bool) (q etcdfence.RepairRequest) {
	s.t.Helper()
	awaitTrue(s.t, "the request", func() bool {
		r, _ := s.nodes[0].shard.Repair(s.t.Context())
		q = r.Request
		return is(q)
	})
	return q
}

func (s *faultyShard) storage() snapshot.Repair {
	storage, err := openForRepair(s.t.Context(), s.nodes[0], nil)
	s.must(nil, err)
	return storage
}

// expectHealthy checks that nodes start and follow, that snapshots work, and that nothing is left to repair.
func (s *faultyShard) expectHealthy() {
	s.t.Helper()
	s.awaitVerdict(verdict.Equal)
	s.add("new")
	s.write("SET after repaired")
	s.expect("GET after", "repaired")
	storage := s.storage()
	s.must(storage.Repo.Create(s.t.Context(), snapshot.CreateOptions{Shards: []snapshot.Source{storage.Source}}))
	s.repair(etcdfence.KeepLog, false)
	s.repair(etcdfence.KeepPrimary, false)
}

func TestRepairOfAReplica(t *testing.T) {
	withFaultyShard(t, func(t *testing.T, s *faultyShard) {
		primary, bad := s.nodes[0], s.nodes[1]
		unlock, err := primary.shard.LockReload(t.Context(), "another replica")
		s.must(nil, err)
		s.setUnlogged(bad, "key", "value-1")
		data := bad.engine.DataID.Load()
		s.must(primary.shard.RequestVerification(t.Context()))
		awaitTrue(t, "the evidence", func() bool { return bad.repair.Describe().Saved != "" })
		s.expectSaved(bad.repair.Describe().Saved, "value-1")

		s.must(nil, primary.shard.RequestHandover(t.Context(), etcdfence.Handover{To: "n2"}))
		time.Sleep(2 * handoverStands)
		if bad.termsWon.Load() > 0 || bad.Role() != RoleLoading || bad.engine.DataID.Load() != data {
			t.Fatalf("the replica is %v, and has led or reloaded out of turn", bad.Role())
		}
		unlock()
		s.expectHealthy()
		s.handOver(primary, bad)
		s.expect("GET key", "value-0")
	})
}

func TestRepairOfAPrimary(t *testing.T) {
	withFaultyShard(t, func(t *testing.T, s *faultyShard) {
		primary := s.nodes[0]
		s.setUnlogged(primary, "key", "value-1")
		data := primary.engine.DataID.Load()
		s.must(primary.shard.RequestVerification(t.Context()))
		s.awaitVerdict(verdict.PrimaryDiffers)
		time.Sleep(10 * time.Second)
		if primary.Role() != RolePrimary || primary.engine.DataID.Load() != data || !primary.registration().Repair.Disputed {
			t.Fatalf("without a request, the primary is %+v", primary.registration())
		}
		expectToStay(t, primary)
		if primary.settings.followEtcdLeader.Store(true); primary.placementFacts(0, 0).Enabled {
			t.Error("the primary would follow etcd's leader")
		}
		s.expectSaved(s.repair(etcdfence.KeepLog, true), "value-1")
		s.expectHealthy()
		s.expect("GET key", "value-0")
	})
}

// The first command is interrupted while the node waits for the snapshot lock.
func TestRepairOfADroppedEffect(t *testing.T) {
	withFaultyShard(t, func(t *testing.T, s *faultyShard) {
		primary := s.nodes[0]
		s.setUnlogged(primary, "key", "unlogged")
		var lock *etcdfence.Snapshotter
		s.must(primary.shard.RequestVerification(t.Context()))
		s.awaitVerdict(verdict.PrimaryDiffers)
		awaitTrue(t, "the lock", func() bool { lock, _ = primary.shard.BecomeSnapshotter(t.Context(), "test"); return lock != nil })
		s.must(primary.shard.RequestRepair(t.Context(), etcdfence.RepairRequest{Action: etcdfence.KeepPrimary, Node: "n1", Epoch: primary.opened.Load()}))
		s.awaitRequest(func(q etcdfence.RepairRequest) bool { return q.Claim != "" })
		ctx, interrupt := context.WithCancel(t.Context())
		defer interrupt()
		for _, keep := range []etcdfence.RepairAction{etcdfence.KeepLog, etcdfence.KeepPrimary} {
			if _, _, err := RunRepair(ctx, s.operator, keep, func(string) { interrupt() }); err == nil || (ctx.Err() == nil) != (keep == etcdfence.KeepLog) {
				t.Fatalf("%s during a repair: %v", keep, err)
			}
		}
		lock.Close()
		var acknowledged []string
		done := s.awaitRequest(func(q etcdfence.RepairRequest) bool {
			s.write("APPEND meanwhile x")
			acknowledged = append(acknowledged, "x")
			return q.Done
		})
		s.expectSaved(done.Saved, "value-0")
		s.expectHealthy()
		s.expect("GET key", "unlogged")
		s.expect("GET meanwhile", strings.Join(acknowledged, ""))
		for _, n := range s.nodes {
			if saved := n.repair.Describe().Saved; saved != "" {
				t.Errorf("%s kept the rejected version until a verification found it: %s", n.cfg.NodeID, saved)
			}
		}
	})
}

func TestRepairOfAnEntryThatCannotBeApplied(t *testing.T) {
	for name, c := range map[string]struct {
		keep        etcdfence.RepairAction
		kind, saved string
	}{
		"keep primary": {etcdfence.KeepPrimary, "list", "key\x07value-0"},
		"keep log":     {etcdfence.KeepLog, "string", "element"},
		"primary lost": {etcdfence.KeepLog, "string", ""},
	} {
		t.Run(name, func(t *testing.T) {
			withFaultyShard(t, func(t *testing.T, s *faultyShard) {
				primary := s.nodes[0]
				s.corrupt(primary, func(db *keyspace.DB) { db.Rename([]byte("key"), []byte("kex")) })
				s.write(`EVAL "redis.call('INCR','n') redis.call('LPUSH','key','element') return redis.call('INCR','n')" 0`)
				s.write("INCRBY n 40")
				awaitTrue(t, "the entry to be sealed", func() bool { return primary.sealedUpTo() == primary.committedSeq() })
				s.add("loading")
				for _, n := range s.nodes[1:] {
					awaitTrue(t, n.cfg.NodeID+" to halt", func() bool { return n.repair.Describe().Halted })
					if reply := s.ask(n, "DBSIZE"); !strings.HasPrefix(reply, "-LOADING") {
						t.Fatalf("%s answers %s", n.cfg.NodeID, reply)
					}
					if info := talk(t, n).Get("INFO replication"); !strings.Contains(info, "master_link_status:down") {
						t.Fatalf("%s serves nothing, but reports %s", n.cfg.NodeID, info)
					}
				}
				s.write("SET unsealed acknowledged")
				if c.saved == "" {
					s.stopLead()
					s.nodes = s.nodes[1:]
					time.Sleep(10 * time.Second)
					if _, _, err := RunRepair(t.Context(), s.operator, etcdfence.KeepPrimary, func(string) {}); err == nil || !strings.Contains(err.Error(), "no primary") {
						t.Fatalf("with only halted nodes: %v", err)
					}
				}
				if saved := s.repair(c.keep, true); c.saved != "" {
					s.expectSaved(saved, c.saved)
					s.expectSaved(saved, "acknowledged")
				}
				s.expectSaved(s.nodes[1].repair.Describe().Saved, "value-0")
				s.expectHealthy()
				s.expect("TYPE key", c.kind)
				s.expect("GET n", "42")
				s.expect("GET unsealed", "acknowledged")
			})
		})
	}
}

func TestRepairOfAWrongMerge(t *testing.T) {
	withFaultyShard(t, func(t *testing.T, s *faultyShard) {
		n, storage := s.nodes[1], s.storage()
		s.setUnlogged(n, "key", "merged wrongly")
		s.must(storage.Repo.CreateFromNode(t.Context(), snapshot.NodeOptions{
			Shard: storage.Source, Read: func(_ context.Context, w io.Writer) (snapshot.Shard, error) { return n.admin.DumpTo(w) },
		}))
		s.setUnlogged(n, "key", "value-0")
		s.must(n.shard.RequestVerification(t.Context()))
		s.expectSaved(s.awaitRequest(func(q etcdfence.RepairRequest) bool { return q.Done }).Saved, "merged wrongly")
		s.expectHealthy()
		s.expect("GET key", "value-0")
	})
}

func TestRepairOfAMissingSegment(t *testing.T) {
	withFaultyShard(t, func(t *testing.T, s *faultyShard) {
		primary := s.nodes[0]
		awaitTrue(t, "a segment", func() bool { return primary.sealedUpTo() == primary.committedSeq() })
		segments, err := primary.segments.List(t.Context())
		s.must(nil, err)
		s.must(nil, primary.store.Delete(t.Context(), segments[0].Key))
		done := func(q etcdfence.RepairRequest) bool { return q.Done }

		s.must(primary.shard.RequestRepair(t.Context(), etcdfence.RepairRequest{Action: etcdfence.KeepLog, Node: "n1", Epoch: primary.opened.Load()}))
		if q := s.awaitRequest(done); q.Error == "" || primary.Role() != RolePrimary {
			t.Fatalf("the primary gave way to an incomplete log: %+v", q)
		}
		s.must(nil, primary.shard.RequestSnapshot(t.Context(), "a segment is missing"))
		if q := s.awaitRequest(done); q.Error != "" || q.Node == "n1" {
			t.Fatalf("%+v", q)
		}
		s.add("new")
		s.expect("GET key", "value-0")
	})
}

func TestCorruptReplicaDoesNotReplaceDamagedStorage(t *testing.T) {
	withFaultyShard(t, func(t *testing.T, s *faultyShard) {
		primary := s.nodes[0]
		awaitTrue(t, "a segment", func() bool { return primary.sealedUpTo() == primary.committedSeq() })
		segments, err := primary.segments.List(t.Context())
		s.must(nil, err)
		s.must(nil, primary.store.Delete(t.Context(), segments[0].Key))
		for _, replica := range s.nodes[1:] {
			s.setUnlogged(replica, "key", replica.cfg.NodeID)
		}
		s.must(nil, primary.shard.RequestSnapshot(t.Context(), "a segment is missing"))
		if q := s.awaitRequest(func(q etcdfence.RepairRequest) bool { return q.Done }); q.Snapshot != "" || !strings.Contains(q.Error, "different data") {
			t.Fatalf("%+v", q)
		}
		s.repair(etcdfence.KeepPrimary, true)
		s.expect("GET key", "value-0")
	})
}

func TestNoSnapshotFromMemoryAfterAVoidRound(t *testing.T) {
	withFaultyShard(t, func(t *testing.T, s *faultyShard) {
		primary := s.nodes[0]
		heal := s.world.Fabric.Add(fabric.Rule{To: mems3.Host, Effect: fabric.Refuse})
		s.must(nil, primary.shard.RequestSnapshot(t.Context(), "a segment is missing"))
		time.Sleep(time.Minute) // of virtual time
		heal()
		if q := s.awaitRequest(func(q etcdfence.RepairRequest) bool { return q.Done }); !strings.Contains(q.Error, "could not be compared") {
			t.Fatalf("%+v", q)
		}
	})
}

func TestOutageKeepsTheVerdict(t *testing.T) {
	withFaultyShard(t, func(t *testing.T, s *faultyShard) {
		primary := s.nodes[0]
		s.setUnlogged(primary, "key", "value-1")
		s.must(primary.shard.RequestVerification(t.Context()))
		s.awaitVerdict(verdict.PrimaryDiffers)
		defer s.world.Fabric.Add(fabric.Rule{To: mems3.Host, Effect: fabric.Refuse})()
		request, err := primary.shard.RequestVerification(t.Context())
		s.must(nil, err)
		time.Sleep(time.Minute) // of virtual time
		if r, err := verdict.Read(t.Context(), primary.shard); err != nil || r.Served < request || r.Void == "" || r.Last.Outcome != verdict.PrimaryDiffers {
			t.Fatalf("%+v, %+v, %v", r, r.Last, err)
		}
	})
}

func TestRepairOfAFormerPrimaryWithoutStorage(t *testing.T) {
	withFaultyShard(t, func(t *testing.T, s *faultyShard) {
		bad, good := s.nodes[0], s.nodes[1]
		s.setUnlogged(bad, "key", "value-1")
		s.must(bad.shard.RequestVerification(t.Context()))
		s.awaitVerdict(verdict.PrimaryDiffers)
		s.handOver(bad, good)
		awaitTrue(t, "a segment", func() bool { return good.sealedUpTo() == good.committedSeq() })
		awaitTrue(t, "the replica to register", func() bool { return canTakeOver(good.replicas(), "n1") && bad.leader.Leader() != nil })
		for n, want := range map[*Node]string{bad: "data differs", good: "use the replica n3"} {
			if reply := s.ask(n, "SNAPSHOT BEGIN"); !strings.Contains(reply, want) {
				t.Fatalf("%s answers %s", n.cfg.NodeID, reply)
			}
		}
		segments, err := good.segments.List(t.Context())
		s.must(nil, err)
		s.must(nil, good.store.Delete(t.Context(), segments[0].Key))
		s.repair(etcdfence.KeepPrimary, true)
		s.expectSaved(bad.repair.Describe().Saved, "value-1")
		s.expectHealthy()
		s.expect("GET key", "value-0")
	})
}
