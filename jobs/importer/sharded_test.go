package importer

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/jobs/reshard"
	"github.com/redoubtdb/redoubt/test/testenv"
)

func TestImportIntoShards(t *testing.T) {
	testenv.Extended(t)
	t.Parallel()
	s := newSite(t)
	var wg sync.WaitGroup
	slots := make(chan struct{}, 3)
	for name, run := range map[string]func(*testing.T, *sharded){
		"spanning writes": spanningWrites, "shard behind": shardBehind, "crashes": shardCrashes,
		"interrupted": interruptedOnSomeShards, "source cluster": sourceCluster, "resharding": resharding,
	} {
		slots <- struct{}{}
		wg.Go(func() {
			defer func() { <-slots }()
			t.Run(name, func(t *testing.T) { run(t, s.sharded(t)) })
		})
	}
	wg.Wait()
}

func spanningWrites(t *testing.T, to *sharded) {
	from, rng := startSource(t, testenv.Redis8), seeded(t)
	from.fill(100)
	c := config(to.primaries[0], from)
	c.SkipUnsupported = true
	r := begin(t, c).reach(PhaseFollowing)
	to.wantImporting("111")
	from.do("FLUSHALL")
	from.fillOdd()
	from.do("RENAME big:h a; RENAME a b; COPY big:x a; RENAME a c; ARSET a 0 x; SET {b}2 v; RENAME a {b}2; SELECT 9; MSET a 1 b 2 c 3")
	for range 4 {
		from.writeSpanning(rng)
	}
	from.do("DEL {b}2")
	if got := r.switched(); got.Keys != from.info().Keys() || got.Compared == 0 {
		t.Errorf("result: %+v", got)
	}
	to.wantImporting("000")
	to.wantSame(from)
	from.wantCopies(1)

	begin(t, c).refused("the cluster has data")
	c.Replace, c.Scan, c.WritersStopped = true, true, true
	r = begin(t, c).reach(PhaseCopied)
	from.do(releaseSource + "; FUNCTION FLUSH; SELECT 9; DEL a b c")
	from.writeSpanning(rng)
	r.switched()
	to.wantSame(from)
}

// shardBehind stops the importer while one shard lacks writes that the others have.
func shardBehind(t *testing.T, to *sharded) {
	from := startSource(t, testenv.RedisDebian)
	from.fill(300)
	from.fillOdd()
	from.do("RPUSH a 1 2 3 4; SADD {a}s x")
	c := config(to.primaries[0], from)
	for _, step := range []struct {
		shard        int
		lost, writes string
	}{
		{0, "INCR", "SELECT 3; INCR b; INCR c; SELECT 4; INCR a; INCR b"},
		{0, "LPUSH", "MULTI; RPUSH a 5; INCR c; RPOPLPUSH a b; RPUSH a 6; EXEC"},
		{2, "RPOP", "MULTI; RPOPLPUSH a b; INCR c; EXEC; LPUSH b x"},
		{0, "RESTORE", "SUNIONSTORE {b}s {a}s; SADD {a}s y"},
		// The key has expired by the time that the cluster has it.
		{2, "{a}brief", "MULTI; SET {a}brief v PX 200; RENAME {a}brief {b}kept; PERSIST {b}kept; EXEC"},
	} {
		begin(t, c).reach(PhaseFollowing).caughtUp(from).stop()
		broken, cut := make(chan struct{}), c
		cut.Target = to.breaking(step.shard, step.lost, sync.OnceFunc(func() { close(broken) }))
		r := begin(t, cut).reach(PhaseFollowing)
		from.want(step.writes+"; WAIT 1 300", "0")
		<-broken
		r.stop()
	}
	begin(t, c).reach(PhaseFollowing).caughtUp(from).stop()
	to.wantSame(from)
	from.wantCopies(1)

	last := to.primaries[2]
	name, position, _ := strings.Cut(last.do("IMPORT STATUS"), " ")
	last.run(words("IMPORT RESUME SLOTS " + slot.Split(3)[2].String())[0], []string{"IMPORT", "APPLY", name, position, "2", "FUNCTION", "FLUSH"})
	begin(t, c).ask().refused(`library "lib"`)
	to.wantImporting("111")
}

func (r *running) caughtUp(sources ...*peer) *running {
	for _, p := range sources {
		p.await("PUBLISH any thing; WAIT 1 1000", "1")
	}
	return r
}

// shardCrashes has a planned failover, a crash of a primary and kills of the importer among writes.
func shardCrashes(t *testing.T, to *sharded) {
	from, rng := startSource(t, testenv.Valkey9), seeded(t)
	from.fill(1000)
	mover := testenv.Start(t, to.command("--from", from.Address))
	from.await("INCR n; WAIT 1 1000", "1")
	first, second := to.primaries[1], to.start(1, "second", "3s")
	leads := func(p *peer) { eventually(t, "a primary", func() bool { return p.info()["role"] == "master" }) }
	for _, fault := range []func(){
		func() { mover.Kill(); mover.Restart() },
		func() { first.proc.Terminate(patience); leads(second); first.proc.Restart() },
		func() { second.proc.Kill(); leads(first) },
		mover.Kill,
	} {
		from.await("INCR n; WAIT 1 1000", "1")
		keys := to.primaries[0].info().Keys()
		for to.primaries[0].info().Keys() == keys {
			from.writeSpanning(rng)
		}
		fault()
		from.writeSpanning(rng)
	}
	to.cli(0, "CROSSSLOT", "--from", from.Address, "--switch")
	to.wantSame(from)
	from.wantCopies(1)
}

func interruptedOnSomeShards(t *testing.T, to *sharded) {
	from := startSource(t, testenv.RedisDebian)
	from.fill(100)
	c, seed := config(to.primaries[0], from), to.primaries[0]
	fails := func(err error) {
		t.Helper()
		if err == nil {
			t.Fatal("it was not interrupted")
		}
	}

	// Nothing is replaced unless all shards have begun.
	seed.do("SET b live")
	c.Replace = true
	cut := c
	cut.Target = to.breaking(2, "BEGIN", func() {})
	_, err := Run(t.Context(), cut)
	fails(err)
	to.wantImporting("000")
	seed.want("GET b", "live")

	// What a killed importer leaves: some shards have begun, and then all, with the old data.
	seed.do("IMPORT BEGIN KEEP SLOTS " + slot.Split(3)[0].String())
	begin(t, config(seed, from)).refused("the cluster has data")
	to.wantImporting("000")
	for i, p := range to.primaries {
		p.do("IMPORT BEGIN KEEP SLOTS " + slot.Split(3)[i].String())
	}
	begin(t, config(seed, from)).reach(PhaseFollowing).stop()
	to.wantSame(from)

	fails(End(t.Context(), to.breaking(2, "REPLACE", func() {}), true))
	to.cli(1, "not complete", "--end")
	fails(End(t.Context(), to.breaking(2, "END", func() {}), true))
	to.wantImporting("001")
	to.cli(0, "aborted", "--cancel")
	if left := contents(to.primaries); len(left) > 0 {
		t.Fatalf("left after the abort: %q", left)
	}

	// Once a shard is open, the copy is live: whatever comes next opens the rest.
	for _, next := range []func(){
		func() { to.cli(0, "has ended", "--end") },
		func() { to.cli(1, "now all shards accept writes", "--cancel") },
		func() { to.cli(1, "now all shards accept writes", "--from", from.Address, "--switch") },
	} {
		ctx, kill := context.WithCancel(t.Context())
		now := make(chan struct{})
		close(now)
		cut.Target, cut.Switch, cut.WritersStopped = to.breaking(2, "END", kill), now, true
		if _, err := Run(ctx, cut); !errors.Is(err, ErrInterrupted) {
			t.Fatal(err)
		}
		next()
		to.wantImporting("000")
		to.wantSame(from)
	}

	r := begin(t, c).reach(PhaseFollowing)
	to.primaries[1].do("IMPORT END FORCE")
	from.do("INCR c")
	r.refused("no import is in progress")
	to.wantImporting("000")
}

// sourceCluster gives one address. That node crashes, and then a slot moves to a new shard.
func sourceCluster(t *testing.T, to *sharded) {
	nodes := startSourceCluster(t, testenv.Valkey9, "0 8191", "8192 16383", "", "")
	low, high, heir, added := nodes[0], nodes[1], nodes[2], nodes[3]
	heir.await("CLUSTER REPLICATE "+low.do("CLUSTER MYID"), "OK")
	low.await("INCR b; WAIT 1 1000", "1")
	rng := seeded(t)
	write := func(primaries ...*peer) {
		for range 100 {
			script := words(fmt.Sprintf("INCR n%d; RPUSH {%[1]d}l %d x; RPOPLPUSH {%[1]d}l {%[1]d}m", rng.IntN(100), rng.Int32()))
			for _, p := range primaries {
				_, _ = p.try(script...) // the others redirect
			}
		}
	}
	write(low, high)
	r := begin(t, config(to.primaries[0], low)).reach(PhaseFollowing)
	write(low, high)
	low.await("CONFIG SET repl-ping-replica-period 3600; INCR b; WAIT 2 1000", "2")
	eventually(t, "the replica to have all", func() bool { return heir.info().Offset() == low.info().Offset() })
	low.proc.Kill()
	heir.do("CLUSTER FAILOVER TAKEOVER")
	write(heir, high)
	heir.await("INCR b; WAIT 1 1000", "1")
	high.await("INCR a; WAIT 1 1000", "1")
	to.wantSame(heir, high)
	high.wantCopies(1)

	set, id := "CLUSTER SETSLOT "+high.do("CLUSTER KEYSLOT a"), added.do("CLUSTER MYID")
	added.do(set + " IMPORTING " + high.do("CLUSTER MYID"))
	high.do(set + " MIGRATING " + id + "; MIGRATE " + added.hostPort() + " a 0 60000")
	r.reports("slots are migrating")
	for _, p := range []*peer{added, high, heir} {
		p.do(set + " NODE " + id)
	}
	added.do("INCR a")
	write(heir, high)
	r.switched()
	to.wantSame(heir, high, added)

	// Only a running import waits for the cluster's gossip.
	awaitAgreement(t, heir, high, added)
	begin(t, Config{Target: to.primaries[0].Server, Sources: []Server{heir.Server, high.Server}, Replace: true}).refused("add a source for each of " + added.Address)
	to.cli(0, "Point your applications", "--from", added.Address, "--scan", "--replace", "--switch", "--writers-stopped")
	to.wantSame(heir, high, added)
}

// resharding removes shard 0, and races with an import.
func resharding(t *testing.T, to *sharded) {
	from, ctx := startSource(t, testenv.RedisDebian), t.Context()
	from.fill(200)
	coordinator := reshard.Open(reshard.Config{Etcd: to.etcd.Client(t), Cluster: to.name})
	must(t, coordinator.Start(ctx, &reshard.Job{Remove: []int{0}, Moves: []reshard.Move{{Slots: slot.SetOf(slot.Split(3)[0]), Target: 2}}}, 0))
	to.cli(1, "being resharded", "--from", from.Address)

	// An importer that has only an address cannot see the job, and wins.
	r := begin(t, config(to.primaries[0], from)).reach(PhaseFollowing)
	if _, err := coordinator.Finish(ctx, nil); err == nil || !strings.Contains(err.Error(), "an import") {
		t.Fatalf("resharding during an import: %v", err)
	}
	r.stop()
	to.cli(0, "Point your applications", "--from", from.Address, "--switch")
	must(t, coordinator.Resume(ctx, nil))
	_, err := coordinator.Finish(ctx, nil)
	must(t, err)
	to.primaries[0].proc.Wait(patience)
	to.primaries = to.primaries[1:]
	to.wantSame(from)

	from.do(releaseSource + "; DEL key:1; MSET a 1 b 2 c 3")
	to.cli(0, "Point your applications", "--from", from.Address, "--switch", "--replace")
	to.wantSame(from)
}

func TestFlushesCompleteInOrder(t *testing.T) {
	var q flushQueue
	var done []int
	first, second := q.add(2, func() { done = append(done, 1) }), q.add(1, func() { done = append(done, 2) })
	second()
	if first(); len(done) > 0 {
		t.Fatalf("done too early: %v", done)
	}
	if first(); !slices.Equal(done, []int{1, 2}) {
		t.Errorf("done: %v", done)
	}
}

func TestAnnouncedAddresses(t *testing.T) {
	for _, c := range []struct{ seed, announced, want string }{
		{"redis://seed", "127.0.0.2:7000@17000,node.test,shard-id=1", "127.0.0.2:7000"},
		{"rediss://seed", "127.0.0.2:7000@17000,node.test", "node.test:7000"},
		{"rediss://seed", "::1:7000@17000,,tls-port=0", "[::1]:7000"},
		{"redis://seed", ":7000@17000", "seed:7000"},
	} {
		seed, err := ParseURL(c.seed)
		must(t, err)
		l := parseLayout("id " + c.announced + " myself,master - 0 0 1 connected 0-5 7 [7->-other]\n")
		if got := (&directory{seed: seed}).server(l.shards["id"]); got.Address != c.want || !l.moving || l.shards["id"].slots != "0-5 7" {
			t.Errorf("%s: %s, %+v", c.announced, got, l)
		}
	}
}
