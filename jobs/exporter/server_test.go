package exporter

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sync/errgroup"

	"github.com/redoubtdb/redoubt/relay/observer"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/snapshottest"
	"github.com/redoubtdb/redoubt/test/testenv"
)

func fetchRDB(t *testing.T, from, file string) testenv.Command {
	return testenv.Command{Name: "redis-cli", Path: testenv.Tool(t, "redis-cli"), Args: []string{"-u", "redis://" + from, "--rdb", file}}
}

func TestLoginsAndFiles(t *testing.T) {
	testenv.Extended(t)
	s := startSource(t, 1)
	ours, port := s.primary(), peer{t, s.addr(0)}
	ours.refuses("SYNC", "redoubt export")
	ours.writeEveryType(testenv.RedisDebian, "k")
	digest := ours.do("DEBUG DIGEST")
	ours.do("ACL SETUSER mover on >hunter2 %R~* +psync; ACL SETUSER tenant on >pw ~a* +@all; ACL SETUSER app on >pw ~* +@all -psync; ACL SETUSER default >pw")
	s.serve()
	for script, want := range map[string]string{
		"SYNC": "NOAUTH", "AUTH mover wrong": "WRONGPASS", "AUTH tenant pw; PSYNC ? -1": "NOPERM", "AUTH app pw; SYNC": "NOPERM",
		"GET k": "only replicas", "PSYNC": "wrong number", "REPLCONF rdb-filter-only functions": "does not filter",
	} {
		port.refuses(script, want)
	}

	dir := t.TempDir()
	file := filepath.Join(dir, "dump.rdb")
	cluster.Expect(t, 0, fetchRDB(t, "mover:hunter2@"+port.addr, file))
	contains(t, startTarget(t, testenv.RedisDebian, "--dir", dir).do("DEBUG DIGEST"), digest)
	if content, err := os.ReadFile(file); err != nil || strings.Contains(string(content), "redoubt-") {
		t.Errorf("the file has shard state, or: %v", err)
	}
	s.exporter.Interrupt(patience)
	contains(t, s.exporter.Log(), `"audit":"export","outcome":"ok"`, `"actor":"mover"`, `"audit":"export","outcome":"denied"`, `"audit":"login","outcome":"denied"`)
	if strings.Contains(s.exporter.Log(), "hunter2") {
		t.Error("the log has a password")
	}
}

// distantListener makes its connections appear to come from another host.
type distantListener struct{ net.Listener }

type distantConn struct{ net.Conn }

func (l distantListener) Accept() (net.Conn, error) {
	nc, err := l.Listener.Accept()
	return distantConn{nc}, err
}

func (distantConn) RemoteAddr() net.Addr { return &net.TCPAddr{IP: net.IPv4(192, 0, 2, 1), Port: 1} }

func TestOpenClusterIsNotExportedToOtherHosts(t *testing.T) {
	testenv.Extended(t)
	s := startSource(t, 1)
	l, err := net.Listen("tcp", s.addr(0))
	must(t, err)
	nodes := observer.New(s.Shard)
	defer nodes.Close()
	server := Server{Ports: []Port{{Shard: clusterlog.Shard{Fence: s.Shard}, Listener: distantListener{l}}}, DialNode: nodes.DialNode, Logger: slog.New(slog.DiscardHandler)}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var g errgroup.Group
	g.Go(func() error { return server.Run(ctx) })
	peer{t, s.addr(0)}.refuses("SYNC", "DENIED")
	peer{t, s.addr(0)}.refuses("AUTH default anything; SYNC", "DENIED")
	s.primary().do("ACL SETUSER open on nopass ~* +@all")
	peer{t, s.addr(0)}.refuses("AUTH open anything; SYNC", "DENIED")
	cancel()
	must(t, g.Wait())
}

func TestStalledReplicaAndRevokedUser(t *testing.T) {
	testenv.Exhaustive(t)
	s, redis := startSource(t, 1), testenv.StartRedis(t, "--masteruser", "mover", "--masterauth", "pw")
	ours, server := s.primary(), peer{t, redis.Addr}
	ours.do("ACL SETUSER mover on >pw %R~* +psync")
	s.serve()
	server.follow(s.addr(0))
	redis.Process().Stop()
	const size, writes = 256 << 10, 4 * maxBacklog / (256 << 10)
	for range writes {
		ours.do("INCR n; SET k", strings.Repeat("x", size))
	}
	redis.Process().Cont()
	server.await("GET n", fmt.Sprint(writes))
	if n := strings.Count(s.exporter.Log(), "full sync: sending"); n != 1 {
		t.Errorf("%d full syncs", n)
	}
	s.awaitLog("lag_entries=0")
	ours.do("ACL DELUSER mover")
	server.await("INFO replication", "master_link_status:down")
}

func TestExportStopsAtWhatTheTargetCannotHold(t *testing.T) {
	testenv.Extended(t)
	s, server := startSource(t, 1), startTarget(t, testenv.RedisDebian, "--databases", "4")
	for _, tt := range []struct{ write, inStream, inFile string }{
		{"JSON.SET doc $ 1", `JSON.SET, on key "doc"`, `a JSON document, in key "doc"`},
		{"HSETEX h EX 10000 FIELDS 1 a 1", `with an expiry), on key "h"`, `with an expiry, in key "h"`},
		{"XADD x IDMP p i * f v", `XIDMPRECORD, on key "x"`, `released entries, in key "x"`},
		{"SELECT 4; SET k v", "database 4", "database 4"},
	} {
		s.primary().do("FLUSHALL; SET kept yes")
		s.serve("--to", server.addr)
		server.follow(s.addr(0))
		s.primary().do("MULTI; DEL kept; " + tt.write + "; EXEC")
		s.awaitExit("redis-7.0", tt.inStream)
		server.do("REPLICAOF NO ONE")
		s.serve("--to", server.addr)
		contains(t, cluster.Expect(t, 1, fetchRDB(t, s.addr(0), filepath.Join(t.TempDir(), "dump.rdb"))), tt.inFile)
		peer{t, s.addr(0)}.do("PING")
		server.replicaOf(s.addr(0))
		s.awaitExit(tt.inFile)
		contains(t, server.do("REPLICAOF NO ONE; GET kept"), "yes")
	}
}

func TestExportStopsAtARepair(t *testing.T) {
	testenv.Exhaustive(t)
	s, server := startSource(t, 1), startTarget(t, testenv.RedisDebian)
	s.primary().do("SET k right")
	s.awaitSealed()
	must(t, snapshottest.PublishWrong(t.Context(), snapshot.Open(s.store(), s.Name, snapshot.Options{}), s.Shard, "k"))
	s.serve()
	server.follow(s.addr(0))
	s.says(1, "export --switch --to "+server.addr, "differs")
	s.says(0, "repair --keep primary")
	s.awaitExit("a repair has replaced")
	s.serve()
	server.await("GET k", "right")
	s.says(0, "export --switch --to "+server.addr)
}

func TestReplicaKeepsWritesThatEtcdHasLost(t *testing.T) {
	testenv.Exhaustive(t)
	s, server := startSource(t, 0), startTarget(t, testenv.RedisDebian)
	node := s.AddNode(cluster.NodeOptions{Flags: []string{"--segment-age", "1h"}})
	s.Etcd.Kill(0)
	backup := s.Etcd.SaveData()
	s.Etcd.Restart(0)
	s.serve()
	server.follow(s.addr(0))
	s.primary().await("SET k v", "OK")
	server.await("GET k", "v")
	node.Kill()
	s.Etcd.Kill(0)
	s.Etcd.PutBack(backup)
	s.Etcd.Restart(0)
	s.awaitExit("the log does not continue")
	contains(t, server.do("GET k"), "v")
}
