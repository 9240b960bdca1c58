package node

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3client"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/etcdfence"
)

// By every way to a replica a read has the last write, before and after a hand-over.
func TestFreshReadsAtEveryPort(t *testing.T) {
	first, second := relayed(t, func(c *Config) { c.ReplicaFreshReads = true })
	writer := commandtest.Talk(t, primaryPort(first))
	writer.Expect([2]string{"CLIENT FRESH ON", "+OK"})
	var readers []*commandtest.Talker
	for _, n := range []*Node{first, second} {
		c := talk(t, n)
		c.Expect([2]string{"READONLY", "+OK"}, [2]string{"CONFIG SET replica-fresh-timeout 60000", "+OK"})
		readers = append(readers, c)
	}
	const rounds = 30
	read := func(replica *Node, want uint64, readers ...*commandtest.Talker) {
		t.Helper()
		before := replica.engine.Fresh.Stats().Waits
		for range rounds {
			for _, c := range readers {
				if want, got := writer.Get("INCR k")[1:], c.Get("GET k"); got != want {
					t.Fatalf("read %s after %s was acknowledged", got, want)
				}
			}
		}
		if got := replica.engine.Fresh.Stats().Waits - before; got < want {
			t.Errorf("%d reads have waited, want %d", got, want)
		}
	}
	read(second, rounds, readers...)
	read(second, rounds, commandtest.Talk(t, readerPort(first)), commandtest.Talk(t, readerPort(second)))
	if got := first.engine.Fresh.Stats().Requests; got != 0 {
		t.Errorf("the primary has asked etcd %d times", got)
	}
	if err := first.shard.RequestHandover(t.Context(), etcdfence.Handover{}); err != nil {
		t.Fatal(err)
	}
	waitRole(t, second, RolePrimary)
	read(first, rounds, readers...)
	if got := writer.Get("CLIENT INFO"); !strings.Contains(got, " flags=rF ") {
		t.Errorf("a client that was moved: %s", got)
	}
}

// absentKV is an etcd that can be away.
type absentKV struct {
	clientv3.KV
	away atomic.Bool
}

func (k *absentKV) Do(ctx context.Context, op clientv3.Op) (clientv3.OpResponse, error) {
	if k.away.Load() {
		return clientv3.OpResponse{}, errors.New("away")
	}
	return k.KV.Do(ctx, op)
}

func TestFreshReadsNeedEtcd(t *testing.T) {
	primary := startNode(t, nil)
	cli := v3client.New(member.Server)
	t.Cleanup(func() { cli.Close() })
	kv := &absentKV{KV: cli.KV}
	cli.KV = kv
	cfg := primary.cfg
	cfg.NodeID, cfg.Etcd, cfg.Metrics = "n2", cli, nil
	replica := runNode(t, cfg)
	waitRole(t, replica, RoleReplica)
	c := talk(t, replica)
	expect := func(request, want string) {
		t.Helper()
		if got := c.Get(request); !strings.Contains(got, want) {
			t.Fatalf("%s: %q, want %q", request, got, want)
		}
	}
	expect("CLIENT FRESH ON", "+OK")
	expect("CONFIG SET replica-fresh-timeout 20", "+OK")
	kv.away.Store(true)
	expect("GET k", "-MASTERDOWN No fresh read: etcd has not answered")
	expect("INFO stats", "fresh_read_refusals:1\r")
	expect("CONFIG SET replica-fresh-timeout 60000", "+OK")
	kv.away.Store(false)
	talk(t, primary).Get("SET k there")
	expect("GET k", "there")

	// As when etcd was put back: the replica has more than the log.
	at := replica.engine.Position()
	ahead := at
	ahead.Seq += 10
	replica.engine.Skip(ahead)
	defer replica.engine.Skip(at)
	expect("GET k", "-MASTERDOWN No fresh read: etcd was restored from a backup")
}
