package sim

import (
	"context"
	"fmt"
	"io"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/node"
	"github.com/redoubtdb/redoubt/test/bubble"
	"github.com/redoubtdb/redoubt/test/sim/fabric"
	"github.com/redoubtdb/redoubt/test/sim/memetcd"
)

// The tests in this file use default settings, and take their figures from docs/concepts/guarantees.md. The figures
// are literals, so that a changed default fails them.

// Virtual time leaves out the CPU and the disks, so this bounds what timers and retries add to a pause.
func TestWritesResumeWithinTheRTO(t *testing.T) {
	const (
		oneLease = 2500 * time.Millisecond // "about 2 s"
		election = 2 * time.Second         // the longest that etcd takes by default
	)
	powerOff := func(f *forwarding, n *Node) {
		f.Fabric.Add(fabric.Between(n.ID, "", fabric.Drop)...)
		n.Kill()
	}
	stopEtcd := func(f *forwarding, outage time.Duration) {
		f.Etcd.LoseQuorum()
		time.AfterFunc(outage, f.Etcd.Start)
	}
	for name, c := range map[string]struct {
		fail func(*forwarding)
		rto  time.Duration
	}{
		"a planned failover": {func(f *forwarding) {
			err := f.Fence.RequestHandover(f.t.Context(), etcdfence.Handover{To: f.other.ID})
			if err != nil {
				f.t.Fatal(err)
			}
		}, 100 * time.Millisecond},
		"a replica loses power":   {func(f *forwarding) { powerOff(f, f.other) }, 500 * time.Millisecond},
		"the primary crashes":     {func(f *forwarding) { f.primary.Kill() }, oneLease},
		"the primary loses power": {func(f *forwarding) { powerOff(f, f.primary) }, oneLease},
		"the primary is frozen":   {func(f *forwarding) { f.t.Cleanup(f.primary.Pause()) }, oneLease},
		"the primary is cut off from etcd": {func(f *forwarding) {
			f.Fabric.Add(fabric.Between(f.primary.ID, memetcd.Host, fabric.Drop)...)
		}, oneLease},
		"etcd's leader fails": {func(f *forwarding) { stopEtcd(f, time.Second) }, 2 * time.Second},
		"a zone fails": {func(f *forwarding) {
			powerOff(f, f.primary)
			stopEtcd(f, election)
		}, 5 * time.Second},
		"etcd loses its quorum": {func(f *forwarding) { stopEtcd(f, 10*time.Second) }, 13 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				f := startForwarding(t, nil)
				client := f.connect()
				time.Sleep(lease) // the nodes learn of each other

				// The client keeps writing, because some failures begin to show only after a while.
				c.fail(f)
				var longest time.Duration
				for n := 1; n <= 100; n++ {
					sent := time.Now()
					client.Expect([2]string{"INCR n", fmt.Sprint(":", n)})
					longest = max(longest, time.Since(sent))
					time.Sleep(50 * time.Millisecond)
				}
				t.Logf("the longest write took %v", longest)
				if longest > c.rto {
					t.Errorf("the RTO is %v", c.rto)
				}
			})
		})
	}
}

func TestRestartOfAllNodesIsWithinTheRTO(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		s := defaultScene(t, nil)
		s.must("SET", "k", "v")
		for _, n := range s.Nodes {
			n.Kill()
		}
		restarted := time.Now()
		s.StartAll()
		s.awaitNextTerm()
		s.must("APPEND", "k", "w")
		if took := time.Since(restarted); took > 3*time.Second {
			t.Errorf("the first write was acknowledged after %v", took)
		}
		s.ok(s.reads(s.primary, "k", "vw"))
	})
}

// This is the RPO if etcd and all nodes are lost.
func TestWritesReachS3WithinTheRPO(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		const rpo = 11 // seconds: "about 10 s"
		s := defaultScene(t, nil)
		var tails []uint64 // by second
		for second := range 4 * rpo {
			s.must("INCR", "n")
			st, err := s.Fence.State(s.ctx)
			s.ok(err)
			tails = append(tails, st.Tail)
			if second >= rpo && st.Sealed.Seq < tails[second-rpo] {
				t.Fatalf("entry %d is %d s old, but S3 has only those up to %d", tails[second-rpo], rpo, st.Sealed.Seq)
			}
			time.Sleep(time.Second)
		}
	})
}

func TestOnlyReplicasServeWithoutAQuorum(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		s := defaultScene(t, nil)
		s.must("SET", "k", "v")
		s.ok(s.AwaitHealthy(s.ctx))
		s.Etcd.LoseQuorum()
		for _, wait := range []time.Duration{lease, time.Minute} {
			time.Sleep(wait)
			for _, n := range s.Nodes {
				// Unlike Do, this client does not send READONLY, so it accepts only current data.
				db := impatientClient(s.Shard, n)
				got, err := db.Get(s.ctx, "k").Result()
				if err == nil {
					t.Errorf("%s answers as a primary: %s", n.ID, got)
				}
				err = db.Set(s.ctx, "k", "refused", 0).Err()
				if err == nil {
					t.Errorf("%s acknowledges a write", n.ID)
				}
				s.ok(db.Close())
				if n != s.primary {
					s.ok(s.reads(n, "k", "v"))
				}
			}
		}
		s.Etcd.Start()
		s.awaitNextTerm()
		s.ok(s.reads(s.primary, "k", "v"))
	})
}

// alarmedEtcd reports etcd's NOSPACE alarm while full is set. It still stores writes, so only the node can refuse them.
type alarmedEtcd struct {
	clientv3.Maintenance
	full *atomic.Bool
}

func (e alarmedEtcd) Status(ctx context.Context, endpoint string) (*clientv3.StatusResponse, error) {
	status, err := e.Maintenance.Status(ctx, endpoint)
	if err == nil && e.full.Load() {
		status.Errors = []string{"memberID:1 alarm:NOSPACE"}
	}
	return status, err
}

func TestWritesStopWhileEtcdIsFull(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		var full atomic.Bool
		s := defaultScene(t, func(c *node.Config) { c.Etcd.Maintenance = alarmedEtcd{c.Etcd.Maintenance, &full} })
		s.must("SET", "k", "v")

		full.Store(true)
		time.Sleep(recoverWithin)
		_, err := s.primary.Do(s.ctx, "APPEND", "k", "refused")
		if err == nil || !strings.Contains(err.Error(), "LOGFULL etcd has reached its quota") {
			t.Errorf("a write while etcd is full: %v", err)
		}
		s.ok(s.reads(s.primary, "k", "v"))

		full.Store(false)
		time.Sleep(recoverWithin)
		s.must("APPEND", "k", "w")
		s.ok(s.reads(s.primary, "k", "vw"))
	})
}

func TestTransactionsAndScriptsStayInTheirShard(t *testing.T) {
	withMoves(t, ShardedOptions{Shards: 3, Nodes: 1}, func(c *moveTest) {
		own, foreign := keyOfShard[0], keyOfShard[1]
		client := commandtest.Dialer{Dial: c.Shards[0].Admin.Network.DialContext, Lifetime: time.Hour}.Talk(c.t, c.primary(0).Addr)
		for _, step := range [][2]string{
			{"MULTI", "+OK"},
			{"SET " + own + " v", "+QUEUED"},
			{"SET " + foreign + " v", "-MOVED"},
			{"EXEC", "-EXECABORT"},
			{`EVAL "return redis.call('SET', KEYS[1], 'v')" 2 ` + own + " " + foreign, "-CROSSSLOT"},
			{`EVAL "return redis.call('SET', ARGV[1], 'v')" 1 ` + own + " " + foreign, "-ERR Script attempted to access a non local key"},
		} {
			if got := client.Get(step[0]); !strings.HasPrefix(got, step[1]) {
				c.t.Errorf("%s: got %q, want %q", step[0], got, step[1])
			}
		}
		c.want(0, "DBSIZE", "0")
		c.want(1, "DBSIZE", "0")
	})
}

// defaultScene is a scene of three nodes with default settings. configure may be nil.
func defaultScene(t *testing.T, configure func(*node.Config)) *scene {
	s := &scene{t: t, ctx: t.Context(), Shard: Start(t, Options{Log: io.Discard, Configure: configure})}
	s.awaitNextTerm()
	return s
}
