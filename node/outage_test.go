package node

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/test/keytest"
	"github.com/redoubtdb/redoubt/test/sim/fabric"
	"github.com/redoubtdb/redoubt/test/sim/mems3"
)

// switchedKV is a node's link to etcd. Once it is cut, the node can write nothing, as after a crash.
type switchedKV struct {
	clientv3.KV
	cut atomic.Bool
}

func (k *switchedKV) Do(ctx context.Context, op clientv3.Op) (clientv3.OpResponse, error) {
	if k.cut.Load() {
		return clientv3.OpResponse{}, errors.New("connection refused")
	}
	return k.KV.Do(ctx, op)
}

// outageShard is a simulated shard whose S3 can be taken down.
type outageShard struct {
	simulated
	first *Node
}

func withOutageShard(t *testing.T, change func(*Config), test func(*testing.T, *outageShard)) {
	simulate(t, func(t *testing.T, s simulated) {
		first := s.start(func(c *Config) {
			c.SegmentSize, c.SegmentAge, c.EnableDebugCommand = 64<<10, 20*time.Millisecond, "local"
			change(c)
		})
		test(t, &outageShard{s, first})
	})
}

// takeS3Down returns once the primary knows of the outage.
func (s *outageShard) takeS3Down() (restore func()) {
	s.t.Helper()
	restore = s.world.Fabric.Add(fabric.Rule{To: mems3.Host, Effect: fabric.Refuse})
	talk(s.t, s.first).Expect([2]string{"SET unsealed 1", "+OK"})
	awaitTrue(s.t, "the outage to be known", s.first.segments.Unavailable)
	return restore
}

func (s *outageShard) pieces() int64 {
	s.t.Helper()
	resp, err := s.first.cfg.Etcd.Get(s.t.Context(), "/redoubt/"+s.first.cfg.Cluster+"/shards/0000/pieces/", clientv3.WithPrefix(), clientv3.WithCountOnly())
	if err != nil {
		s.t.Fatal(err)
	}
	return resp.Count
}

// transfer debits, pushes so many incompressible kilobytes, and credits.
func transfer(kilobytes int) string {
	return fmt.Sprintf(`EVAL "redis.call('DECRBY', KEYS[1], 10) `+
		`for i = 1, ARGV[1] do local s = {} for j = 1, 25 do s[j] = redis.sha1hex(i .. ':' .. j) end redis.call('RPUSH', KEYS[2], table.concat(s)) end `+
		`return redis.call('INCRBY', KEYS[3], 10)" 3 debit list credit %d`, kilobytes)
}

// pushInTransaction runs a MULTI of so many scripts, each of which pushes 1 kB.
func pushInTransaction(t *testing.T, c *commandtest.Talker, scripts int) {
	t.Helper()
	c.Expect([2]string{"MULTI", "+OK"})
	for i := range scripts {
		value := hex.EncodeToString(noise[i*500:][:500])
		c.Expect([2]string{`EVAL "return redis.call('RPUSH', KEYS[1], ARGV[1])" 1 queue ` + value, "+QUEUED"})
	}
	c.Expect([2]string{"EXEC", fmt.Sprint("*", scripts)})
	for i := range scripts {
		if got := c.Line(); got != fmt.Sprint(":", i+1) {
			t.Fatalf("script %d of the transaction: %s", i+1, got)
		}
	}
}

func TestLargeUnitsCommitWithoutS3(t *testing.T) {
	for name, keys := range map[string][]string{"plain": nil, "encrypted": {keytest.File(t)}} {
		t.Run(name, func(t *testing.T) {
			withOutageShard(t, func(c *Config) { c.HeadLimit, c.EncryptionKeys = 32<<20, keys }, func(t *testing.T, s *outageShard) {
				awaitTrue(t, "the data key", func() bool { return keys == nil || s.first.leading.Load().encrypter.Load() != nil })
				secondKV := &switchedKV{}
				second := s.addReplica(s.first, "n2", func(c *Config) { secondKV.KV, c.Etcd.KV = c.Etcd.KV, secondKV })
				defer secondKV.cut.Store(false)
				restoreS3 := s.takeS3Down()
				c := talk(t, s.first)
				pushInTransaction(t, c, 2000)
				c.Expect([2]string{transfer(2000), ":10"})
				if got := s.pieces(); got < 6 {
					t.Fatalf("etcd holds %d pieces of two entries of 2 MB", got)
				}
				digest, tail := c.Ask("DEBUG DIGEST"), s.first.leading.Load().term.Tail().Seq
				whole := func(n *Node) {
					t.Helper()
					awaitTrue(t, n.cfg.NodeID+" to catch up", func() bool { return n.leading.Load() != nil || n.engine.Position().Seq >= tail })
					c := talk(t, n)
					c.Expect([2]string{"READONLY", "+OK"}, [2]string{"LLEN queue", ":2000"}, [2]string{"LLEN list", ":2000"}, [2]string{"DEBUG DIGEST", digest})
					if got := c.Get("MGET debit credit"); got != "[-10 10]" {
						t.Fatalf("%s has the accounts %s", n.cfg.NodeID, got)
					}
				}
				whole(second)

				if err := s.first.shard.RequestHandover(t.Context(), etcdfence.Handover{To: "n2"}); err != nil {
					t.Fatal(err)
				}
				waitRole(t, second, RolePrimary)
				waitRole(t, s.first, RoleReplica)
				whole(second)

				secondKV.cut.Store(true)
				if err := s.first.shard.RevokeLeader(t.Context(), "n2"); err != nil {
					t.Fatal(err)
				}
				waitRole(t, s.first, RolePrimary)
				whole(s.first)

				restoreS3()
				p := s.first.leading.Load()
				awaitTrue(t, "the head to be sealed", func() bool { return p.sealedSeq() == p.term.Tail().Seq })
				if pieces, head := s.pieces(), p.term.HeadBytes(); pieces != 0 || head != 0 {
					t.Fatalf("after sealing: %d pieces, %d bytes in the head", pieces, head)
				}
				whole(s.addReplica(s.first, "n3", nil))
			})
		})
	}
}

// The last unit that is admitted can still grow by the reserve, inline or in pieces.
func TestReserveOutlastsAFullHead(t *testing.T) {
	for _, kilobytes := range []int{500, 1200} {
		t.Run(fmt.Sprint(kilobytes, " kB"), func(t *testing.T) {
			withOutageShard(t, func(c *Config) { c.HeadLimit = 12 << 20 }, func(t *testing.T, s *outageShard) {
				s.takeS3Down()
				c, p := talk(t, s.first), s.first.leading.Load()
				const size = 200 << 10
				for p.Admit(size+100) == nil {
					c.Expect([2]string{fmt.Sprintf("*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$%d\r\n%s", size, noise[:size]), "+OK"})
				}
				c.Expect([2]string{transfer(kilobytes), ":10"})
				if got := c.Ask("SET refused 1"); !strings.HasPrefix(got, "-LOGFULL ") {
					t.Errorf("a write while the reserve is in use: %s", got)
				}
			})
		})
	}
}

func TestUnitBeyondTheReserveWaitsForS3(t *testing.T) {
	// The first fits into one etcd request, but not into the head.
	for _, kilobytes := range []int{800, 3000} {
		t.Run(fmt.Sprint(kilobytes, " kB"), func(t *testing.T) {
			withOutageShard(t, func(c *Config) { c.HeadLimit = int64(kilobytes) * 700 }, func(t *testing.T, s *outageShard) {
				restoreS3 := s.takeS3Down()
				writer, other, p := talk(t, s.first), talk(t, s.first), s.first.leading.Load()
				committed := p.Committed()
				writer.Send(transfer(kilobytes))
				awaitTrue(t, "the unit to be queued", func() bool { return p.appender.QueuedBytes() > p.term.HeadLimit() })
				if got := other.Get("GET unsealed"); got != "1" {
					t.Errorf("a read of another key: %s", got)
				}
				if got := other.Ask("SET refused 1"); !strings.HasPrefix(got, "-LOGFULL ") {
					t.Errorf("a write after the waiting unit: %s", got)
				}
				if writesWait(p) || p.Committed() != committed || s.pieces() != 0 {
					t.Fatalf("committed %d after %d, %d pieces, writes wait: %v", p.Committed(), committed, s.pieces(), writesWait(p))
				}
				restoreS3()
				if got := writer.Line(); got != ":10" || s.first.leading.Load() != p {
					t.Fatalf("when S3 is back: %s, term: %v", got, p.term.Err())
				}
				other.Expect([2]string{"LLEN list", fmt.Sprint(":", kilobytes)})
			})
		})
	}
}
