package importer

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/internal/resp/respreply"
	"github.com/redoubtdb/redoubt/jobs/importer/wire"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// TestImport gives each case a new cluster.
func TestImport(t *testing.T) {
	testenv.Extended(t)
	t.Parallel()
	cases := map[string]func(*testing.T, *peer){
		"goes on": goesOn, "lost replies": lostReplies, "acknowledges commits": acknowledgesCommits, "slow target": slowTarget,
		"from a replica": fromReplica, "source back empty": sourceBackEmpty, "transactions": transactions, "refusals": refusals,
		"taken over": takenOver, "differences": differences, "broken pause": brokenPause, "shards": shards,
		"unsupported": unsupported, "scan changes": scanChanges, "command line": commandLine,
		"failover to a replica": failoverToReplica, "failover without a replica": failoverWithoutReplica,
		"write quorum": writeQuorumExcludesImporter, "sentinel": sentinelIgnoresImporter, "source shuts down": sourceShutsDown,
		"valkey migration": valkeyMigration, "redis migration": redisMigration, "send fails after its reply": sendFailsAfterItsReply,
		"source refuses writes": sourceRefusesWrites, "source holds writes": sourceHoldsWrites, "pause has no end": pauseHasNoEnd,
	}
	for i, build := range []testenv.RedisBuild{testenv.Redis62, testenv.RedisDebian, testenv.Redis74, testenv.Redis8, testenv.Valkey9} {
		cases[string(build)] = func(t *testing.T, to *peer) {
			everyWay(t, to, startSource(t, build, "--repl-diskless-sync", []string{"no", "yes"}[i%2]))
		}
	}
	s := newSite(t)
	// Cases mostly wait, so more run at once than there may be processors.
	var wg sync.WaitGroup
	slots := make(chan struct{}, 4)
	for name, run := range cases {
		slots <- struct{}{}
		wg.Go(func() {
			defer func() { <-slots }()
			t.Run(name, func(t *testing.T) {
				run(t, s.cluster(t))
			})
		})
	}
	wg.Wait()
}

// everyWay imports by PSYNC, by DUMP, and by typed reads.
func everyWay(t *testing.T, to, from *peer) {
	from.fill(300)
	questions := from.fillOdd()
	same := func() {
		t.Helper()
		for _, q := range questions[1:] {
			to.want(q, from.do(q))
		}
		digest := questions[0]
		if from.info()["valkey_version"] != "" { // whose digest takes fields' expiries differently; they are compared above
			digest = "HPERSIST big:h FIELDS 1 7; HPERSIST key:8 FIELDS 1 f; " + digest
			defer from.do(expireFields)
		}
		to.want(digest, from.do(digest))
	}
	r := begin(t, config(to, from)).reach(PhaseFollowing)
	to.wantImporting()
	for i := range 100 {
		from.run(writes(i)...)
	}
	from.do("XREADGROUP GROUP g d COUNT 3 STREAMS big:x >; XACK big:x g 1-1; SWAPDB 1 2; SET brief x PX 1")
	from.await("EXISTS brief", "0")
	// The importer lists clients once, to look for Sentinels. Redis 6.2 does not name the subcommand.
	stats := strings.NewReplacer("cmdstat_client|list:calls=1,", "", "cmdstat_client:calls=1,", "").Replace(from.do("INFO commandstats"))
	if strings.Contains(stats, "cmdstat_client") || strings.Contains(stats, "cmdstat_config:") || strings.Contains(stats, "cmdstat_config|set") {
		t.Errorf("the source was touched before the switch:\n%s", stats)
	}
	got := r.switched()
	if got.Keys != from.info().Keys() || got.Compared == 0 || !got.PausedUntil.IsZero() {
		t.Errorf("result: %+v", got)
	}
	if !from.info().Before(7, 0) {
		from.wantRetired()
	}
	from.do(printedRelease(t, got))
	same()
	from.wantCopies(1)
	to.want("INCR scripted", "101")

	for _, barred := range []string{"-psync", "-psync -dump -memory"} {
		from.do("ACL SETUSER managed on >pw ~* +@all " + barred)
		c := config(to, from)
		c.Sources[0].User, c.Sources[0].Password, c.Replace, c.WritersStopped = "managed", "pw", true, true
		begin(t, c).switched()
		same()
	}
	from.wantCopies(1)
}

func goesOn(t *testing.T, to *peer) {
	from := startSource(t, testenv.RedisDebian, "--repl-backlog-size", "16kb")
	r := begin(t, config(to, from)).reach(PhaseFollowing)
	from.do("SELECT 5; INCR n; CLIENT KILL TYPE replica; INCR n")
	to.await("SELECT 5; GET n", "2")
	r.stop()
	from.do("SELECT 5; INCR n") // for which the stream has no SELECT
	r = begin(t, config(to, from))
	to.await("SELECT 5; GET n", "3")
	from.wantCopies(1)

	r.stop()
	from.do("SELECT 5; DEL n")
	from.fill(5000) // beyond the backlog
	begin(t, config(to, from)).switched()
	from.wantCopies(2)
	to.want("DEBUG DIGEST", from.do("DEBUG DIGEST"))
}

// lostReplies breaks the connection to the cluster, before batches arrive and after.
func lostReplies(t *testing.T, to *peer) {
	from := startSource(t, testenv.RedisDebian)
	from.fill(10000)
	var sent atomic.Int64
	c := config(to, from)
	c.Target = to.tapped(func(c net.Conn, b []byte) {
		end := bytes.Contains(b, []byte("\nEND\r"))
		if end || bytes.Contains(b, []byte("APPLY")) && sent.Add(1)%3 == 0 {
			if end || sent.Load()%2 == 0 {
				c.Write(b)
			}
			c.Close()
		}
	})
	r := begin(t, c).reach(PhaseFollowing)
	for i := range 8 {
		from.run(append(writes(i), []string{"WAIT", "1", "0"})...)
	}
	r.switched()
	to.want("DEBUG DIGEST", from.do("DEBUG DIGEST"))
	from.wantCopies(1)
	if n := from.info().Int("sync_partial_ok"); n > 0 {
		t.Errorf("the link to the source was made anew %d times", n)
	}
}

// sendFailsAfterItsReply breaks the connection to the cluster while no batch is unanswered.
func sendFailsAfterItsReply(t *testing.T, to *peer) {
	from := startSource(t, testenv.RedisDebian)
	var tapped atomic.Bool
	committed, commit := context.WithCancel(t.Context())
	defer commit()
	c := config(to, from)
	c.Target = to.tapped(func(c net.Conn, b []byte) {
		if bytes.Contains(b, []byte("first-key")) && !tapped.Swap(true) {
			_, _ = c.Write(b)
			<-committed.Done()
			c.Close()
		}
	})
	begin(t, c).reach(PhaseFollowing)
	from.do("SET first-key 1")
	to.await("GET first-key", "1")
	commit()
	from.do("SET second-key 2")
	to.await("GET second-key", "2")
}

// gated is a Config whose batches wait while shut is set.
func gated(t *testing.T, to, from *peer) (c Config, shut *atomic.Bool) {
	c, shut = config(to, from), new(atomic.Bool)
	c.Target = to.tapped(func(_ net.Conn, b []byte) {
		for bytes.Contains(b, []byte("APPLY")) && shut.Load() && t.Context().Err() == nil {
			time.Sleep(time.Millisecond)
		}
	})
	return c, shut
}

func acknowledgesCommits(t *testing.T, to *peer) {
	from := startSource(t, testenv.RedisDebian)
	c, shut := gated(t, to, from)
	r := begin(t, c).reach(PhaseFollowing)
	from.want("INCR n; WAIT 1 0", "1")
	to.want("GET n", "1")
	if replica := from.info()["slave0"]; !strings.Contains(replica, ",port=0,") {
		t.Errorf("Sentinel could reach %s", replica)
	}
	shut.Store(true)
	from.want("INCR n; WAIT 1 400", "0")
	eventually(t, "a lag", func() bool { return r.progress.Load().LagBytes > 0 })
	shut.Store(false)
	to.await("GET n", "2")
}

// slowTarget takes nothing while the source writes much more than it would buffer.
func slowTarget(t *testing.T, to *peer) {
	from := startSource(t, testenv.Redis62, "--client-output-buffer-limit", "replica", "4mb", "0", "0")
	c, shut := gated(t, to, from)
	shut.Store(true)
	r := begin(t, c).reach(PhaseCopying)
	for range 24 {
		from.run([]string{"SET", "k", strings.Repeat("x", 900<<10)})
		eventually(t, "the buffer to drain", func() bool { return strings.Contains(from.do("CLIENT LIST TYPE replica"), " omem=0 ") })
	}
	from.do("SETEX lives 1000 x")
	offset := from.info().Offset()
	eventually(t, "the write to be known", func() bool { return r.progress.Load().LagBytes >= offset })
	latest := time.Now().Add(1000 * time.Second).UnixMilli()
	shut.Store(false)
	r.switched()
	from.wantCopies(1)
	if at, _ := strconv.ParseInt(to.do("PEXPIRETIME lives"), 10, 64); at > latest+10 || at < 0 {
		t.Errorf("the key lives %d ms too long", at-latest)
	}
}

func fromReplica(t *testing.T, to *peer) {
	primary, from := startSource(t, testenv.RedisDebian), startSource(t, testenv.RedisDebian)
	from.do("REPLICAOF " + strings.Replace(primary.Address, ":", " ", 1))
	eventually(t, "the replica to follow", func() bool { return from.info()["master_link_status"] == "up" })
	primary.do("SELECT 4; INCR n; WAIT 1 0")
	r := begin(t, config(to, from)).reach(PhaseFollowing)
	primary.do("SELECT 4; INCR n")
	to.await("SELECT 4; GET n", "2")
	r.ask().refused("it is a replica")

	r = begin(t, config(to, primary)).reach(PhaseFollowing)
	primary.wantCopies(1) // the replica's
	r.stop()
	primary.do("SELECT 4; INCR n; WAIT 1 0")
	r = begin(t, config(to, from)).reach(PhaseFollowing)
	from.do("REPLICAOF NO ONE; SELECT 4; INCR n")
	r.switched()
	to.want("SELECT 4; GET n", "4")
	from.wantCopies(1)
}

func sourceBackEmpty(t *testing.T, to *peer) {
	from := startSource(t, testenv.RedisDebian)
	from.fill(100)
	r := begin(t, config(to, from)).reach(PhaseFollowing)
	from.restart()
	r.refused("came back with 0 keys")
	other := startSource(t, testenv.RedisDebian)
	other.fill(200)
	begin(t, config(to, other)).ask().refused("has different data")
	if err := End(t.Context(), to.Server, false); err != nil {
		t.Fatal(err)
	}
	if err := End(t.Context(), to.Server, true); !errors.Is(err, ErrNoImport) {
		t.Errorf("giving up what has ended: %v", err)
	}
	to.want("SET one more; DBSIZE", "101")
}

func transactions(t *testing.T, to *peer) {
	from := startSource(t, testenv.RedisDebian)
	c := config(to, from)
	c.Target = to.tapped(func(_ net.Conn, b []byte) {
		if bytes.Contains(b, []byte("APPLY")) && bytes.Contains(b, []byte("debit")) != bytes.Contains(b, []byte("credit")) {
			t.Error("a batch has half a transaction")
		}
	})
	begin(t, c).reach(PhaseFollowing)
	from.do("MULTI; DECR debit; SET k " + strings.Repeat("x", 600<<10) + "; INCR credit; EXEC; WAIT 1 0")
	to.want("MGET debit credit", "-1 1")
}

func refusals(t *testing.T, to *peer) {
	from := startSource(t, testenv.RedisDebian, "--databases", "32")
	now := make(chan struct{})
	close(now)
	refused := func(with string, change func(*Config)) {
		t.Helper()
		c := config(to, from)
		c.Switch, c.Replace = now, true
		change(&c)
		if _, err := Run(t.Context(), c); !Permanent(err) || !strings.Contains(err.Error(), with) || strings.Contains(err.Error(), "hunter2") {
			t.Fatalf("got %v, want %q", err, with)
		}
		to.want("APPEND live x; GETRANGE live 0 3", "data")
	}
	to.do("SET live data")
	from.do("ACL SETUSER weak on nopass ~* +@all -client|unpause")
	refused("--replace", func(c *Config) { c.Replace = false })
	refused("no import is in progress", func(c *Config) { c.Resume = true })
	refused("the target itself", func(c *Config) { c.Sources[0] = to.Server })
	refused("--from and --to swapped", func(c *Config) { c.Target = from.Server })
	refused("user name or password", func(c *Config) { c.Sources[0].Password = "hunter2" })
	refused("cannot pause its writes", func(c *Config) { c.Sources[0].User = "weak" })
	refused("--writers-stopped", func(c *Config) { c.Scan = true })
	refused("shards of one Redis Cluster", func(c *Config) { c.Sources = append(c.Sources, from.Server) })
	refused("--temp-dir", func(c *Config) { c.TempDir = filepath.Join(t.TempDir(), "none") })
	from.do("SETRANGE large 30000000 x")
	to.do("CONFIG SET maxmemory 10mb")
	refused("maxmemory", func(*Config) {})
	from.do("SELECT 20; SET k v")
	refused("--databases 21", func(*Config) {})

	to.do("IMPORT BEGIN REPLACE; IMPORT APPLY source half 3 SET k v")
	if err := End(t.Context(), to.Server, false); err == nil {
		t.Error("half a copy was opened")
	}
	if err := End(t.Context(), to.Server, true); err != nil {
		t.Fatal(err)
	}
	to.want("DEL k", "0")
}

func takenOver(t *testing.T, to *peer) {
	from := startSource(t, testenv.RedisDebian)
	first := begin(t, config(to, from)).reach(PhaseFollowing)
	second := begin(t, config(to, from)).reach(PhaseFollowing)
	from.do("INCR n")
	first.refused("another importer")
	to.await("GET n", "1")
	to.do("IMPORT END FORCE")
	from.do("INCR n")
	second.refused("no import is in progress")
	to.want("INCR n", "2")
}

// tamper changes the copy and leaves its position.
func tamper(to *peer, command string) {
	name, position, _ := strings.Cut(to.do("IMPORT STATUS"), " ")
	args := strings.Fields(command)
	to.run([]string{"IMPORT", "RESUME"}, append([]string{"IMPORT", "APPLY", name, position, fmt.Sprint(len(args))}, args...))
}

func differences(t *testing.T, to *peer) {
	from := startSource(t, testenv.RedisDebian, "--repl-ping-replica-period", "3600")
	from.do("SET k v")
	begin(t, config(to, from)).reach(PhaseFollowing).stop()
	tamper(to, "SET k w")
	begin(t, config(to, from)).ask().refused(`key "k" differs`)
	tamper(to, "MSET k v extra 1")
	begin(t, config(to, from)).ask().refused("1 keys at the source")
	to.wantImporting()
	if !strings.Contains(from.do("INFO commandstats"), "client|unpause") {
		t.Error("the source was left paused")
	}
	from.do("RPUSH extra x") // which fails in the copy
	begin(t, config(to, from)).switched()
	to.want("DEBUG DIGEST", from.do("DEBUG DIGEST"))
}

func brokenPause(t *testing.T, to *peer) {
	from := startSource(t, testenv.RedisDebian, "--appendonly", "yes")
	from.do("INCR n")
	long := fmt.Sprint(forever.Milliseconds()) // is sent when all has been compared
	write := func() {
		if _, err := from.try(words("CLIENT UNPAUSE; INCR n")...); err != nil {
			t.Error(err)
		}
	}
	c := config(to, from)
	c.Sources[0] = from.tapped(func(_ net.Conn, b []byte) {
		if bytes.Contains(b, []byte("\n"+long+"\r")) {
			write()
		}
	})
	begin(t, c).ask().refused("not switched: source " + from.Address + ": it accepted writes")
	to.wantImporting()
	from.do("INCR n")

	c = config(to, from)
	c.Sources[0] = from.before(long, func() { from.restart(); write() })
	begin(t, c).switched()
	to.want("GET n", from.do("GET n"))

	from.do(releaseSource)
	c = config(to, from)
	c.Target, c.Replace = to.before("END", write), true
	begin(t, c).ask().refused("later ones may be missing")
}

func shards(t *testing.T, to *peer) {
	start := func(slots string) (*peer, int) {
		bus := testenv.FreePort(t)
		p := startSource(t, testenv.Redis74, "--cluster-enabled", "yes", "--cluster-port", fmt.Sprint(bus), "--cluster-node-timeout", "300000")
		p.do("CLUSTER ADDSLOTSRANGE " + slots + "; CLUSTER SET-CONFIG-EPOCH " + fmt.Sprint(bus))
		return p, bus
	}
	low, _ := start("0 8191")        // has {b}
	high, bus := start("8192 16383") // has {a}
	highAt := strings.Replace(high.Address, ":", " ", 1)
	low.do(fmt.Sprintf("CLUSTER MEET %s %d", highAt, bus))
	low.await("SET {b}old 1", "OK")
	high.await("SET {a} 1", "OK")
	begin(t, config(to, low, high, low)).refused("the same shard")

	r := begin(t, config(to, low, high)).reach(PhaseFollowing)
	for _, p := range []*peer{low, high} {
		p.run([]string{"FUNCTION", "LOAD", library}, []string{"WAIT", "1", "0"})
	}
	low.wantCopies(1)
	low.do("FLUSHALL; SET {b} 2; SET {c} 3")
	to.await("MGET {a} {b} {b}old", "1 2 ")

	slot := "CLUSTER SETSLOT " + low.do("CLUSTER KEYSLOT b")
	high.do(slot + " IMPORTING " + low.do("CLUSTER MYID"))
	low.do(slot + " MIGRATING " + high.do("CLUSTER MYID") + "; MIGRATE " + highAt + " {b} 0 60000")
	high.do(slot + " NODE " + high.do("CLUSTER MYID") + "; INCR {b}")
	low.do(slot + " NODE " + high.do("CLUSTER MYID"))
	r.switched()
	to.want("MGET {a} {b} {c}", "1 3 3")

	c := config(to, low, high)
	c.Scan, c.Replace, c.WritersStopped = true, true, true
	begin(t, c).switched()
	to.want("FCALL seven 0; MGET {a} {b} {c}", "1 3 3")

	// A move that was given up half way leaves a key behind.
	slot = "CLUSTER SETSLOT " + low.do("CLUSTER KEYSLOT c")
	high.do(releaseSource + "; " + slot + " IMPORTING " + low.do("CLUSTER MYID") + "; ASKING; SET {c} stray; " + slot + " STABLE")
	c.Scan = false
	begin(t, c).ask().refused("a key exists in two sources")
}

func unsupported(t *testing.T, to *peer) {
	from := startSource(t, testenv.Redis8)
	from.do("SET k v")
	c := config(to, from)
	r := begin(t, c).reach(PhaseFollowing)
	from.do("ARSET early 0 x")
	r.refused("--skip-unsupported")
	for _, c.Scan = range []bool{false, true} {
		c.Replace, c.SkipUnsupported, c.WritersStopped = true, false, c.Scan
		begin(t, c).refused("--skip-unsupported")
		c.SkipUnsupported = true
		if r = begin(t, c); !c.Scan {
			r.reach(PhaseFollowing)
			from.do("ARSET late 0 x; SET moved v; RENAME late moved; EXPIRE early 100000; ARSET gone 0 x; DEL gone; ARSET k2 0 x; SET k2 v; ARSET emptied 0 x; ARDEL emptied 0")
		}
		if text := r.switched().String(); !strings.Contains(text, "early") {
			t.Errorf("what was left out is not named:\n%s", text)
		}
		to.want("DBSIZE", "2")
		from.wantCopies(3)
	}
}

func scanChanges(t *testing.T, to *peer) {
	from := startSource(t, testenv.RedisDebian, "--rename-command", "PSYNC", "")
	from.do("MSET same 1 changed 1 deleted 1 expiring 1")
	betweenPasses := func(script string) Config {
		c := config(to, from)
		c.Sources[0] = from.before("WITHCODE", func() { from.do(script) })
		return c
	}
	got, err := Run(t.Context(), betweenPasses("INCR changed; DEL deleted; SET added 1; EXPIRE expiring 100000"))
	if err != nil || got.Switched {
		t.Fatal(got, err)
	}
	for _, key := range []string{"same", "changed", "deleted", "added", "expiring"} {
		if strings.Contains(got.String(), strconv.Quote(key)) == (key == "same") {
			t.Errorf("wrong about %s:\n%v", key, got)
		}
	}
	to.want("DEBUG DIGEST", from.do("DEBUG DIGEST"))

	c, now := betweenPasses("INCR changed"), make(chan struct{})
	close(now)
	c.Switch, c.WritersStopped = now, true
	if _, err := Run(t.Context(), c); !errors.Is(err, ErrSwitch) {
		t.Errorf("with a writer: %v", err)
	}
	to.wantImporting()
	r := begin(t, c).reach(PhaseCopied)
	from.do("INCR changed")
	r.switched()
	to.want("GET changed", "4")
}

func commandLine(t *testing.T, to *peer) {
	files, port := testenv.NewTLS(t), fmt.Sprint(testenv.FreePort(t))
	from := startSource(t, testenv.RedisDebian, "--tls-port", port, "--tls-cert-file", files.CertFile, "--tls-key-file", files.KeyFile, "--tls-ca-cert-file", files.CAFile)
	// The rights that the manual names.
	from.do("SET k v; ACL SETUSER mover on >hunter2 ~* +@read +@connection +@transaction +info +psync +replconf +function|list +cluster|nodes")
	to.do("ACL SETUSER admin on >hunter2too ~* +@all")
	cert, key := files.Issue("mover")
	run := func(code int, want string, args ...string) string {
		t.Helper()
		out, got, err := testenv.Run(t.Context(), testenv.Command{Name: "import", Path: testenv.Redoubt(t), Env: []string{"REDOUBT_TO_PASSWORD=hunter2too"},
			Args: append([]string{"import", "--to", "redis://admin@" + to.Address}, args...), Forbid: append([]string{"hunter2"}, testenv.RedoubtForbid...)})
		if err != nil || got != code || !strings.Contains(out, want) {
			t.Fatalf("%q: exit %d, %v:\n%s", args, got, err, out)
		}
		return out
	}
	run(2, "%2F", "--from", "redis://:hunter2/x@"+from.Address)
	run(2, "takes no arguments", "redis://:hunter2@"+from.Address)
	run(1, "--from-ca", "--from", "rediss://mover:hunter2@127.0.0.1:"+port)
	out := run(0, "Point your applications", "--from", "rediss://mover@127.0.0.1:"+port, "--from-ca", files.CAFile, "--from-cert", cert, "--from-key", key,
		"--from-password-file", files.Write("password", []byte("\ufeffhunter2\r\n")), "--switch")
	if !strings.Contains(out, "wait without a reply") {
		t.Errorf("without --pause, the source must hold writes until it is released:\n%s", out)
	}
	run(1, "no import is in progress", "--cancel")
	to.want("GET k", "v")
}

// TestBrakeOfOldVersions has a later server stand in for Redis 5.
func TestBrakeOfOldVersions(t *testing.T) {
	from := startSource(t, testenv.Redis62)
	conn, in, err := from.inspect(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	in["redis_version"] = "5.0.14"
	a := &attempt{importer: new(importer)}
	b, err := a.chooseBrake(conn, in)
	if err = errors.Join(err, b.apply(conn, time.Hour)); err != nil {
		t.Fatal(err)
	}
	if _, err := conn.Do("INCR", "n"); respreply.Code(err) != "NOREPLICAS" {
		t.Errorf("a write gets %v", err)
	}
	if err := b.undo(t.Context(), from.Server); err != nil {
		t.Fatal(err)
	}
	from.want("INCR n", "1")
	in["number_of_cached_scripts"] = "1"
	if _, err := a.chooseBrake(conn, in); !errors.Is(err, ErrSwitch) {
		t.Errorf("with scripts: %v", err)
	}
}

func TestParseURL(t *testing.T) {
	for text, want := range map[string]string{
		"redis://h": "h:6379   false", " REDISS://u:s%2Fcret@[::1]:7/0": "[::1]:7 u s/cret true", "valkey://:se@cret@h/": "h:6379  se@cret false",
		"h:6379": "h:6379   false", "http://:secret@h": "", "redis://:secret@h/2": "", "redis://h:70000": "", "redis://u:1/secret@h": "", "redis://u:1#secret@h": "", "redis://:secret%@h": "",
	} {
		s, err := ParseURL(text)
		got := fmt.Sprintf("%v %s %s %t", s, s.User, s.Password, s.TLS != nil)
		if err == nil && got != want || err != nil && (want != "" || strings.Contains(err.Error(), "secret")) {
			t.Errorf("%q: %s, %v", text, got, err)
		}
	}
}

func TestOneShardBackEmpty(t *testing.T) {
	sources := []*source{{name: "a", info: wire.Info{"db0": "keys=900"}}, {name: "b", info: wire.Info{"db0": "keys=1"}}}
	if err := mayDrop(sources, map[string]position{"a": {Keys: 900}, "b": {Keys: 100}}, 1000); !Permanent(err) {
		t.Errorf("the copy would be dropped: %v", err)
	}
}

func TestImportNamesTheCommandThatEndsAnExportsStop(t *testing.T) {
	t.Parallel()
	to, from := newSite(t).cluster(t), startSource(t, testenv.RedisDebian)
	eventually(t, "the stop", func() bool {
		_, err := to.try([]string{"EXPORT", "STOP", "id", "600000"})
		return err == nil
	})
	_, err := Run(t.Context(), config(to, from))
	if !Permanent(err) || !strings.Contains(err.Error(), "--resume-writes") {
		t.Errorf("got %v", err)
	}
}

func TestFinishedScanReconnectsWhileItWaitsForTheSwitch(t *testing.T) {
	t.Parallel()
	to, from := newSite(t).cluster(t), startSource(t, testenv.RedisDebian)
	from.do("SET k v")
	c := config(to, from)
	c.Scan = true
	begin(t, c).reach(PhaseCopied)

	to.do("CLIENT KILL TYPE normal")
	before := to.do("IMPORT STATUS")
	eventually(t, "the importer to send again", func() bool { return to.do("IMPORT STATUS") != before })
}
