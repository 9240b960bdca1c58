package exporter

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/jobs/importer"
	"github.com/redoubtdb/redoubt/relay/observer"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/testenv"
)

type tappedConn struct {
	net.Conn
	tap func(net.Conn, []byte)
}

func (c tappedConn) Write(b []byte) (int, error) {
	c.tap(c.Conn, b)
	return c.Conn.Write(b)
}

// switchWith runs a switch, during which something happens before a word is first sent outside of a transaction. It returns the error's text.
func (s *source) switchWith(timeout time.Duration, word string, happen func(net.Conn), targets ...peer) string {
	var once sync.Once
	tap := func(nc net.Conn, sent []byte) {
		if bytes.Contains(sent, []byte("\n"+word+"\r")) && !bytes.Contains(sent, []byte("MULTI")) {
			once.Do(func() { happen(nc) })
		}
	}
	nodes := observer.New(s.Shard)
	defer nodes.Close()
	sw := Switch{Timeout: timeout, Cluster: Cluster{
		Log: clusterlog.Open(s.Client, s.store(), nil, s.Name, nil),
		DialPrimary: func(ctx context.Context, shard clusterlog.Shard) (net.Conn, error) {
			nc, err := nodes.DialShard(ctx, shard.Fence, "")
			return tappedConn{nc, tap}, err
		},
	}}
	for _, p := range targets {
		sw.Targets = append(sw.Targets, importer.Server{Address: p.addr, Dial: func(ctx context.Context) (net.Conn, error) {
			nc, err := new(net.Dialer).DialContext(ctx, "tcp", p.addr)
			return tappedConn{nc, tap}, err
		}})
	}
	var err error
	sw.Shards, err = sw.Cluster.Shards(s.t.Context())
	must(s.t, err)
	_, err = sw.Run(s.t.Context())
	return fmt.Sprint(err)
}

func TestInterruptedSwitches(t *testing.T) {
	testenv.Exhaustive(t)
	s, server := startSource(t, 2), startTarget(t, testenv.RedisDebian)
	notSwitched := func(text string, parts ...string) {
		t.Helper()
		contains(t, text, append(parts, "No export stops")...)
		contains(t, server.do("ROLE"), "slave")
		s.primary().do("INCR n")
	}
	s.says(1, "export --switch --to "+server.addr, "not a replica", "Nothing was changed")
	s.serve()
	server.follow(s.addr(0))
	server.do("ACL SETUSER default -replicaof")
	s.says(1, "export --switch --to "+server.addr, "would refuse the promotion")
	server.do("ACL SETUSER default +replicaof")

	t.Log("the exporter stalls")
	notSwitched(s.switchWith(3*time.Second, "STOP", func(net.Conn) { s.exporter.Stop() }, server), "timed out")
	s.exporter.Cont()

	t.Log("a cancellation overtakes the commit")
	notSwitched(s.switchWith(patience, "COMMIT", func(net.Conn) {
		s.says(0, "export --status", "stopped until")
		s.awaitStatus("stopped by an export until", true)
		s.says(0, "export --cancel")
		s.awaitStatus("stopped by an export", false)
	}, server), "NOEXPORT")

	t.Log("the switch and the primary die, and the next primary resumes writes")
	notSwitched(s.switchWith(5*time.Second, "COMMIT", func(net.Conn) {
		s.failOver()
		s.primary().await("SET k v", "OK")
	}, server), "timed out")

	t.Log("the target is lost after the commit")
	notSwitched(s.switchWith(patience, "COMMIT", func(net.Conn) { server.do("CLIENT KILL TYPE normal") }, server))

	t.Log("the target differs")
	for change, want := range map[string]string{"SET k other": `key "k" differs`, "DEL k": "database 0 has 1 keys"} {
		server.do("CONFIG SET replica-read-only no; " + change + "; CONFIG SET replica-read-only yes")
		notSwitched(s.switchWith(patience, "never", nil, server), want)
	}
	s.primary().do("SET k v")

	t.Log("the promotion is lost, and a second switch finishes through a failover")
	contains(t, s.switchWith(patience, "REPLICAOF", func(nc net.Conn) { nc.Close() }, server), "not confirmed", "stay stopped")
	contains(t, s.switchWith(patience, "COMMIT", func(net.Conn) { server.do("CLIENT KILL TYPE normal") }, server), "stay stopped")
	s.says(1, "export --switch --to "+startTarget(t, testenv.RedisDebian).addr, "may have promoted "+server.addr)
	s.says(1, "import --cancel", "no import")
	s.says(1, "import --replace --from "+startTarget(t, testenv.RedisDebian).addr, "EXPORTING", "--resume-writes")
	contains(t, s.primary().do("READONLY; GET k"), "v")
	s.primary().refuses("SET k v", "EXPORTING")
	contains(t, s.switchWith(patience, "COMMIT", func(net.Conn) { s.failOver() }, server), "<nil>")
	contains(t, server.do("DEL nothing; DEBUG DIGEST"), s.primary().do("DEBUG DIGEST"))
}

// The switch hangs before its commit, so only the cluster or another command can resume writes.
func TestWritesResumeWithoutExporterAndSwitch(t *testing.T) {
	testenv.Exhaustive(t)
	s := startSource(t, 1)
	ours := s.primary()
	abandon := func(timeout time.Duration, resume func()) {
		server := startTarget(t, testenv.RedisDebian)
		s.serve()
		server.follow(s.addr(0))
		contains(t, s.switchWith(timeout, "COMMIT", func(net.Conn) {
			ours.refuses("SET k v", "EXPORTING")
			s.exporter.Kill()
			resume()
			ours.await("SET k v", "OK")
		}, server), "not switched")
		if s.exporter.Running() {
			t.Fatal("the switch did not reach its commit")
		}
		contains(t, server.do("ROLE"), "slave")
	}
	abandon(10*time.Second, func() {})
	abandon(time.Hour, func() { s.says(0, "export --cancel") })
}

// The last write changes no count and no sampled key, so only the target's position shows that it is missing.
func TestSwitchWaitsForTheLastWrite(t *testing.T) {
	testenv.Extended(t)
	s, server := startSource(t, 1), startTarget(t, testenv.RedisDebian)
	ours := s.primary()
	s.serve()
	link := testenv.NewProxy(t, s.addr(0))
	server.follow(link.Addr())
	contains(t, s.switchWith(patience, "STOP", func(net.Conn) {
		ours.do("SET k old")
		server.await("GET k", "old")
		link.Delay(testenv.Down, 2*time.Second)
		ours.do("SET k last")
	}, server), "<nil>")
	contains(t, server.do("GET k"), "last")

	t.Log("a late key is not taken for a difference")
	s.says(0, "export --resume-writes")
	s.says(0, "export --allow-sync --to "+server.addr)
	link.Heal()
	server.follow(link.Addr())
	contains(t, s.switchWith(patience, "STOP", func(net.Conn) {
		link.Delay(testenv.Down, 2*time.Second)
		ours.do("SET late v")
	}, server), "<nil>")
}

func TestSwitchThatStillWaitsIsInterruptedNotCanceled(t *testing.T) {
	testenv.Extended(t)
	s, server := startSource(t, 1), startTarget(t, testenv.RedisDebian)
	s.serve()
	server.follow(s.addr(0))
	s.exporter.Stop()
	s.primary().do("INCR n")
	waiting := testenv.Start(t, s.Command("export", "--switch", "--to", server.addr))
	awaitOutput(t, waiting, "Interrupt this command")
	s.says(1, "export --cancel", "nothing was canceled", "interrupt that command")
	if waiting.Interrupt(patience) == 0 {
		t.Error("the switch has exited with code 0")
	}
	contains(t, waiting.Log(), "Nothing was changed")
	contains(t, server.do("ROLE"), "slave")
	s.primary().do("INCR n")
}

func TestShardedExport(t *testing.T) {
	testenv.Exhaustive(t)
	s := startSource(t, 0)
	_, err := etcdfence.OpenCluster(s.Client, s.Name, etcdfence.Options{}).CreateTopology(t.Context(), 2)
	must(t, err)
	var ours, theirs []peer
	for shard := range 2 {
		ours = append(ours, peer{t, s.StartNode(cluster.NodeOptions{Sharded: true, Shard: shard, Flags: []string{"--segment-age", "1s"}}).Addr})
		theirs = append(theirs, startTarget(t, testenv.RedisDebian))
	}
	s.serve()
	for shard, key := range []string{"b", "a"} {
		ours[shard].await("SET "+key+" 1", "OK")
		theirs[shard].follow(s.addr(shard))
		ours[shard].do("INCR " + key)
	}
	s.says(2, "export --switch --to "+theirs[0].addr, "one --to for each")
	s.says(1, "export --switch --to "+theirs[1].addr+" --to "+theirs[0].addr, "it follows shard 1")
	contains(t, s.switchWith(patience, "REPLICAOF", func(nc net.Conn) { nc.Close() }, theirs...), "not confirmed")
	s.says(0, "export --switch --to "+theirs[0].addr+" --to "+theirs[1].addr, "2 keys", "Cluster clients cannot use those")
	for shard, key := range []string{"b", "a"} {
		ours[shard].refuses("INCR "+key, "EXPORTING")
		contains(t, theirs[shard].do("INCR "+key), "3")
	}

	s.says(0, "export --resume-writes")
	s.says(1, "import --replace --from "+theirs[0].addr+" --from "+theirs[1].addr, "--snapshot-uris")
	s.says(0, "export --allow-sync --to "+theirs[0].addr)
	theirs[0].follow(s.addr(0))
	testenv.Start(t, s.Command("reshard", "--shards", "1", "--yes"))
	s.awaitExit("the cluster is resharding")
	contains(t, theirs[0].do("EXISTS a"), "0")
}

func TestSnapshotAfterASwitch(t *testing.T) {
	testenv.Extended(t)
	s := startSource(t, 1)
	s.primary().do("SET k 1; EXPORT STOP id 3600000; EXPORT COMMIT id host:1 history")
	s.says(0, "snapshot create last")
	node := s.Primary()
	s.Crash(node)
	s.Restart(node)
	s.primary().await("EXPORT STATUS", "host:1")
	s.primary().refuses("INCR k", "EXPORTING")

	copied := cluster.New(t, "copy", s.Etcd, s.S3, cluster.Bare)
	copied.StoreURL = s.StoreURL
	copied.Run("snapshot", "import", "--from-cluster", s.Name, "--from-snapshot", "last")
	copied.AddNodes(1, cluster.NodeOptions{})
	contains(t, peer{t, copied.Primary().Addr}.do("INCR k"), "2")
}

func TestSwitchChecksIndexesUntilItsCommit(t *testing.T) {
	testenv.Extended(t)
	s, server := startSource(t, 1), startTarget(t, testenv.RedisDebian)
	s.serve()
	server.follow(s.addr(0))

	t.Log("an index is created after the first check")
	create := func(net.Conn) { s.primary().do("FT.CREATE docs SCHEMA title TEXT") }
	contains(t, s.switchWith(patience, "STOP", create, server), "lacks these search indexes", "No export stops")
	contains(t, server.do("ROLE"), "slave")
}

func TestSwitchRefusesATargetThatItCannotRelease(t *testing.T) {
	testenv.Extended(t)
	s, server := startSource(t, 1), startTarget(t, testenv.RedisDebian)
	s.serve()
	server.follow(s.addr(0))
	server.do("CONFIG SET min-replicas-to-write 9999; ACL SETUSER default -config|set")
	s.says(1, "export --switch --to "+server.addr, "send it CONFIG SET min-replicas-to-write 0", "Nothing was changed")

	server.do("ACL SETUSER default +config|set")
	s.says(0, "export --switch --to "+server.addr, "was sent CONFIG SET")
	server.do("SET k v")
}
