package exporter

import (
	"context"
	"errors"
	"net"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// configuredTarget is a server that has replicaof in its configuration.
type configuredTarget struct {
	peer
	redis *testenv.Redis
}

var withAOF = []string{"--appendonly", "yes"}

func (s *source) startConfigured(build testenv.RedisBuild, shard int, args ...string) configuredTarget {
	redis := build.Start(s.t, append([]string{"--replicaof", "127.0.0.1", strconv.Itoa(s.port + shard)}, args...)...)
	return configuredTarget{peer{s.t, redis.Addr}, redis}
}

func (c configuredTarget) awaitLink() {
	c.t.Helper()
	c.await("INFO replication", "master_link_status:up")
}

// crash kills the server once its data is on disk.
func (c configuredTarget) crash() {
	c.t.Helper()
	c.await("INFO persistence", "aof_rewrite_in_progress:0\r\naof_rewrite_scheduled:0")
	c.do("CONFIG SET appendfsync always")
	c.do("SAVE")
	c.redis.Kill()
}

func (c configuredTarget) restart() {
	c.t.Helper()
	c.crash()
	c.redis.Restart()
}

// keeps waits for the outcome of the server's next request for a sync, and requires that a key has survived it.
func (c configuredTarget) keeps(key string) {
	c.t.Helper()
	refusals := func() int { return strings.Count(c.redis.Process().Log(), string(errFinished)) }
	before := refusals()
	testenv.Eventually(c.t, patience, "the exporter answers the target", func(context.Context) error {
		if in, _ := c.try("INFO replication"); refusals() == before && !strings.Contains(in, "master_link_status:up") {
			return errors.New("neither refused nor synced")
		}
		return nil
	})
	if c.do("EXISTS", key) != "1" {
		c.t.Fatalf("the export has erased %q on the promoted target", key)
	}
}

func (s *source) restartExporter(flags ...string) {
	s.exporter.Kill()
	s.serve(flags...)
}

// After a restart, a target presents a new replication ID if it has loaded an RDB file, and none with an AOF.
func TestPromotedTargetIsNeverSynced(t *testing.T) {
	testenv.Extended(t)
	for _, build := range []testenv.RedisBuild{testenv.RedisDebian, testenv.Redis8, testenv.Valkey9} {
		for _, aof := range []string{"yes", "no"} {
			t.Run(string(build)+",appendonly="+aof, func(t *testing.T) {
				if build != testenv.Valkey9 || aof != "no" { // the other tests use Redis with an AOF
					testenv.Exhaustive(t)
				}
				promoteAndRestart(t, build, aof)
			})
		}
	}
}

func promoteAndRestart(t *testing.T, build testenv.RedisBuild, aof string) {
	s := startSource(t, 1)
	s.primary().do("SET old 1")
	s.serve()
	server := s.startConfigured(build, 0, "--appendonly", aof)
	server.awaitLink()
	s.says(0, "export --switch --to "+server.addr, "Remove any replicaof line")
	server.do("SET newer 1")
	server.restart()
	server.keeps("newer")
	s.awaitLog("sync refused")
	peer{t, s.addr(0)}.refuses("REPLCONF listening-port 1; SYNC", "the export has finished")
	cluster.Expect(t, 0, fetchRDB(t, s.addr(0), filepath.Join(t.TempDir(), "dump.rdb")))

	t.Log("a repeated switch makes it writable again")
	for range 2 {
		s.says(0, "export --switch --to "+server.addr, "2 keys", "not compared again")
		server.do("INCR newer")
	}

	t.Log("writes resume, the exporter restarts, and the target moves to another address")
	s.says(0, "export --resume-writes")
	s.primary().do("SET resumed 1")
	s.restartExporter("--to", server.addr)
	contains(t, s.exporter.Log(), "Protected since a switch: "+server.addr)
	server.crash()
	moved := s.startConfigured(build, 0, "--appendonly", aof, "--dir", server.redis.Dir())
	moved.keeps("newer")
	s.says(1, "export --switch --to "+moved.addr, "the export refuses it", "REPLICAOF NO ONE", "--allow-sync", "Nothing was changed")
	s.says(0, "export --status --to "+moved.addr, "not ready: the export refuses it")
	moved.crash()

	t.Log("an export to another server survives a restart, and does not expose the first")
	other := startTarget(t, build)
	s.says(1, "export --switch --to "+other.addr, "not a replica", "--allow-sync")
	s.says(0, "export --allow-sync --to "+other.addr)
	other.follow(s.addr(0))
	s.restartExporter()
	s.primary().do("SET resumed 2")
	other.await("GET resumed", "2")
	server.redis.Restart()
	server.keeps("newer")

	t.Log("the operator starts a new export to it")
	s.says(0, "export --allow-sync --to "+server.addr)
	server.await("GET resumed", "2")
	s.says(0, "export --switch --to "+server.addr, "2 keys")
	s.says(0, "export --status", "Protected since a switch: "+server.addr)
}

func TestSwitchAndExporterDieBetweenTwoPromotions(t *testing.T) {
	testenv.Extended(t)
	s := startSource(t, 0)
	_, err := etcdfence.OpenCluster(s.Client, s.Name, etcdfence.Options{}).CreateTopology(t.Context(), 2)
	must(t, err)
	var ours []peer
	for shard := range 2 {
		ours = append(ours, peer{t, s.StartNode(cluster.NodeOptions{Sharded: true, Shard: shard}).Addr})
	}
	ours[0].await("SET b 1", "OK")
	ours[1].await("SET a 1", "OK")
	s.serve()
	first, second := s.startConfigured(testenv.RedisDebian, 0, withAOF...), s.startConfigured(testenv.RedisDebian, 1, withAOF...)
	first.awaitLink()
	second.awaitLink()
	repeat := "export --switch --to " + first.addr + " --to " + second.addr
	contains(t, s.switchWith(patience, "REPLICAOF", func(net.Conn) { second.do("CLIENT KILL TYPE normal") }, first.peer, second.peer), "not confirmed")
	s.restartExporter()
	first.do("SET newer 1")
	first.restart()
	first.keeps("newer")

	t.Log("the second target may sync again, but only the operator can give up the first")
	s.says(1, repeat, "may have promoted it", "--allow-sync")
	second.awaitLink()
	first.keeps("newer")
	s.says(1, "export --allow-sync --to "+first.addr, "REPLICAOF NO ONE")
	first.do("REPLICAOF NO ONE")
	s.says(0, "export --allow-sync --to "+first.addr)
	first.follow(s.addr(0))
	s.says(0, repeat, "2 keys")

	s.says(0, "export --resume-writes")
	for _, server := range []configuredTarget{first, second} {
		server.do("SET newest 1")
		server.restart()
		server.keeps("newest")
	}
}

// The log has a stop that etcd's record lacks if a switch dies right after its commit, or was run by an earlier version.
func TestCommittedStopWithoutARecord(t *testing.T) {
	testenv.Extended(t)
	s := startSource(t, 1)
	s.primary().do("SET old 1")
	s.serve()
	server := s.startConfigured(testenv.RedisDebian, 0, withAOF...)
	server.awaitLink()
	_, history, _ := strings.Cut(server.do("INFO replication"), "master_replid:")
	s.primary().do("EXPORT STOP id 3600000; EXPORT COMMIT id", server.addr, history[:40])
	s.restartExporter()
	s.says(0, "export --switch --to "+server.addr, "1 key")
	server.do("SET newer 1")

	t.Log("an unreadable record admits no replica")
	const key = "/redoubt/shop/export"
	_, err := s.Client.Put(t.Context(), key, "{")
	must(t, err)
	peer{t, s.addr(0)}.refuses("PSYNC ? -1", "cannot check whether")

	_, err = s.Client.Delete(t.Context(), key)
	must(t, err)
	server.restart()
	server.keeps("newer")
	s.says(0, "export --resume-writes")
	peer{t, s.addr(0)}.refuses("PSYNC ? -1", "the export has finished")
	server.keeps("newer")
}
