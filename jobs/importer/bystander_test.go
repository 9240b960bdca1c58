package importer

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/internal/resp/respreply"
	"github.com/redoubtdb/redoubt/jobs/importer/wire"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// documentedRights are those that docs/operating/migrating.md requires at a source.
const documentedRights = "~* +@read +@connection +@transaction +info +psync +replconf +function|list +cluster|nodes"

func (p *peer) hostPort() string { return strings.Replace(p.Address, ":", " ", 1) }

// addReplica returns a redis-server once it replicates from p.
func (p *peer) addReplica() *peer {
	r := startSource(p.t, testenv.RedisDebian)
	r.do("REPLICAOF " + p.hostPort())
	eventually(p.t, "the replica to follow", func() bool { return r.info()["master_link_status"] == "up" })
	return r
}

func (r *running) reports(problem string) {
	r.t.Helper()
	eventually(r.t, "the import to report "+problem, func() bool { return strings.Contains(r.progress.Load().Problem, problem) })
}

// The importer is the first replica to catch up, and FAILOVER still promotes the other one.
func failoverToReplica(t *testing.T, to *peer) {
	from := startSource(t, testenv.RedisDebian)
	begin(t, config(to, from)).reach(PhaseFollowing)
	next := from.addReplica()
	from.want("INCR n; WAIT 2 0", "2")
	next.proc.Stop()
	from.do("INCR n; FAILOVER")
	to.await("GET n", "2")
	eventually(t, "the importer to acknowledge all that it will", func() bool {
		in := from.info()
		if in["role"] != "master" || in["master_failover_state"] != "waiting-for-sync" {
			t.Fatalf("FAILOVER did not wait for the replica: %s, %s", in["role"], in["master_failover_state"])
		}
		return strings.Contains(in["slave0"], fmt.Sprintf(",offset=%d,", in.Offset()-1))
	})
	next.proc.Cont()
	next.await("INCR n", "3")
	to.await("GET n", "3")
}

// Without the importer, the source would refuse these failovers.
func failoverWithoutReplica(t *testing.T, to *peer) {
	from := startSource(t, testenv.RedisDebian)
	writable := func() {
		t.Helper()
		eventually(t, "the failover to end", func() bool { return from.info()["master_failover_state"] == "no-failover" })
		to.await("GET n", from.do("INCR n"))
	}
	r := begin(t, config(to, from)).reach(PhaseFollowing)
	from.do("INCR n; FAILOVER")
	writable()
	from.do("FAILOVER TO 127.0.0.1 0 FORCE TIMEOUT 1")
	writable()
	r.stop()

	from.do("ACL SETUSER mover on >pw " + documentedRights)
	c := config(to, from)
	c.Sources[0].User, c.Sources[0].Password = "mover", "pw"
	r = begin(t, c).reach(PhaseFollowing)
	from.do("INCR n; WAIT 1 0; FAILOVER")
	r.reports("send it FAILOVER ABORT")
	r.stop()
	begin(t, config(to, from))
	writable()
}

// A source waits for its replicas to acknowledge everything before it exits.
func sourceShutsDown(t *testing.T, to *peer) {
	from := startSource(t, testenv.RedisDebian, "--shutdown-timeout", "3600")
	begin(t, config(to, from)).reach(PhaseFollowing)
	from.do("INCR n")
	if code := from.proc.Terminate(patience); code != 0 {
		t.Errorf("exit code %d", code)
	}
	to.want("GET n", "1")
}

func writeQuorumExcludesImporter(t *testing.T, to *peer) {
	from := startSource(t, testenv.RedisDebian)
	other := from.addReplica()
	refusesWrites := func() {
		t.Helper()
		eventually(t, "NOREPLICAS", func() bool {
			_, err := from.try([]string{"DEL", "nothing"})
			return respreply.Code(err) == "NOREPLICAS"
		})
	}
	r := begin(t, config(to, from)).reach(PhaseFollowing)
	from.do("INCR n; WAIT 2 0; CONFIG SET min-replicas-to-write 2")
	r.reports("too few replicas (1, where min-replicas-to-write requires 2)")
	refusesWrites()
	from.do("CONFIG SET min-replicas-to-write 1")
	from.await("INCR n", "2")
	to.await("GET n", "2")
	r.stop()

	from.do("ACL SETUSER mover on >pw " + documentedRights)
	c := config(to, from)
	c.Sources[0].User, c.Sources[0].Password = "mover", "pw"
	r = begin(t, c).reach(PhaseFollowing)
	from.do("INCR n; WAIT 2 0")
	other.proc.Kill()
	r.reports("too few replicas (0, where min-replicas-to-write requires 1)")
	refusesWrites()
	from.do("PUBLISH news x") // which the switch has to catch up with
	r.switched()
	to.want("GET n", "3")
	from.wantCopies(2) // one is the replica's
}

func sentinelIgnoresImporter(t *testing.T, to *peer) {
	from, sentinel := startSource(t, testenv.RedisDebian), &peer{t: t}
	testenv.StartServer(t, "sentinel", func() []*testenv.Process {
		sentinel.Address = testenv.FreeAddr(t)
		_, port, _ := strings.Cut(sentinel.Address, ":")
		file := filepath.Join(t.TempDir(), "sentinel.conf")
		if err := os.WriteFile(file, fmt.Appendf(nil, "bind 127.0.0.1\nport %s\nsentinel monitor main %s 2\n", port, from.hostPort()), 0o600); err != nil {
			t.Fatal(err)
		}
		sentinel.proc = testenv.Start(t, testenv.Command{Name: "sentinel", Path: testenv.Tool(t, "redis-server"), Args: []string{file, "--sentinel"}})
		return []*testenv.Process{sentinel.proc}
	}, func() error {
		return sentinel.proc.Ready(patience, func(ctx context.Context) error { return testenv.PingRedis(ctx, sentinel.Address) })
	})
	sentinel.do("SENTINEL DEBUG INFO-PERIOD 100")
	from.await("PUBSUB NUMSUB __sentinel__:hello", "__sentinel__:hello 1")

	from.do("ACL SETUSER mover on >pw " + documentedRights)
	c := config(to, from)
	c.Sources[0].User, c.Sources[0].Password = "mover", "pw"
	begin(t, c).reach(PhaseFollowing)
	other := from.addReplica() // the INFO that shows it to Sentinel also has the importer
	eventually(t, "Sentinel to list the replica", func() bool { return strings.Contains(sentinel.do("SENTINEL REPLICAS main"), other.Address) })
	if got := sentinel.do("SENTINEL MASTER main"); !strings.Contains(got, "num-slaves 1 ") {
		t.Errorf("Sentinel lists %s", sentinel.do("SENTINEL REPLICAS main"))
	}
	to.await("GET n", from.do("INCR n"))
}

func TestWriteQuorumCountsGoodReplicas(t *testing.T) {
	for replica, counts := range map[string]bool{
		"port=6379,state=online,lag=10": true, "port=6379,state=online,lag=11": false, "port=6379,state=wait_bgsave,lag=0": false,
		"port=0,state=online,lag=0": false, "port=-1,state=online,lag=0": false,
	} {
		if err := assumedQuorum.check(wire.Info{"slave0": replica, "slave_priority": "100"}); (err == nil) != counts {
			t.Errorf("%s: %v", replica, err)
		}
	}
}
