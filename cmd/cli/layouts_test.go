package cli

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/cmd/cli/exit"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// layouts are the columns of the tables below.
var layouts = [...]struct {
	name           string
	shards, remain int // before and after resharding
	sharded        bool
}{{"standalone", 1, 1, false}, {"one", 1, 1, true}, {"three", 3, 3, true}, {"removed", 3, 2, true}}

// layoutKeys has one key for each of three shards. They are set to "old", and after any resharding to "new".
var layoutKeys = []string{"bar", "c", "foo"}

// outcome is an exit code and patterns for stdout followed by stderr. A pattern that begins with ! must not match.
type outcome struct {
	code     int
	patterns []string
}

func prints(patterns ...string) outcome  { return outcome{exit.OK, patterns} }
func fails(patterns ...string) outcome   { return outcome{exit.Failed, patterns} }
func misused(patterns ...string) outcome { return outcome{exit.Usage, patterns} }
func missing(patterns ...string) outcome { return outcome{exit.NotFound, patterns} }

// toolCase is a command line and its outcome on each layout. The last outcome also applies to the remaining layouts.
// $OLD is a time at which all keys were "old". $FILE0 and $FILE1 are configuration files that name a shard.
type toolCase struct {
	line string
	want []outcome
}

func tool(line string, want ...outcome) toolCase { return toolCase{line, want} }

var (
	everyChange = prints("SET bar old.*SET bar new", "SET c old.*SET c new", "SET foo old.*SET foo new", "!(SET.*){7}")
	noShard1    = missing("has no shard 1")
	noShard2    = missing("has no shard 2")
	omitShard   = misused("omit --shard")
)

var readingTools = []toolCase{
	tool("status", prints("primary +n0", "!n1"), prints("primary +n0", "0-16383"), prints("primary +n0.*primary +n1.*primary +n2"), prints("primary +n0.*primary +n1", "!primary +n2")),
	tool("status --sample 0 --shard 0", prints("primary +n0", "!primary +n1")),
	tool("status --sample 0 $FILE1", noShard1, noShard1, prints("primary +n1", "!primary +n0")),
	tool("doctor --quick --sample 0", prints("the log of shard 0", "!shard 1"), prints("the log of shard 0", "!shard 1"), prints("the log of shard 0.*the log of shard 2"), prints("the log of shard 1", "!the log of shard 2")),
	tool("doctor --quick --sample 0 $FILE0", prints("the log of shard 0", "!the log of shard 1")),

	tool("changes --once --from oldest", everyChange),
	tool("changes --once --from oldest --shard 0", everyChange),
	tool("changes --once --from oldest --shard 1", noShard1, omitShard),
	tool("changes --once --from oldest $FILE1", noShard1, everyChange),
	tool("changes --once --from $OLD", prints("(SET \\w+ new.*){3}", "!SET \\w+ old")),
	tool("changes --once --from oldest --match foo --json", prints(`"old".*"new"`, `!"shard"`), prints(`"shard":0,`), prints(`("shard":2,.*){2}`), prints(`"shard":2,.*"shard":[01],`)),
	tool("history foo", prints("SET foo old", "SET foo new", "!bar")),
	tool("history foo --shard 0", prints("SET foo old", "SET foo new")),
	tool("history foo --shard 2", noShard2, omitShard),

	tool("wal ls", prints("/0000/", "!/0001/")),
	tool("wal ls $FILE1", noShard1, noShard1, prints("/0001/", "!/0000/")),
	tool("wal cat", everyChange, everyChange, prints("SET bar old", "!SET c old")),
	tool("wal cat --shard 2", noShard2, noShard2, prints("SET foo old.*SET foo new", "!SET bar"), prints("SET foo old", "!SET foo new")),
	tool("wal verify", prints(`whole: entries 1 to \d+ of shard 0`)),
	tool("wal verify --shard 2", noShard2, noShard2, prints(`whole: entries 1 to \d+ of shard 2`)),
	tool("wal rotate-key", fails("encrypt")),

	tool("failover", fails("replica"), fails("replica"), fails(`one of the shards \[0 1 2\]`), fails(`one of the shards \[0 1\]`)),
	tool("failover $FILE0", fails("replica", "!one of the shards")),
	tool("failover --to n0 $FILE1", noShard1, prints("n0 is already the primary of shard 0")),
	tool("upgrade finalize", prints("nothing to finalize")),
	tool("reshard --shard 1", misused("use --shards")),
	tool("recover", fails("for shard 0.*nothing to recover"), fails(`shards \[0\] are up to date`), fails(`shards \[0 1 2\] are up to date`), fails(`shards \[0 1\] are up to date`)),
	tool("recover --shard 0", fails("for shard 0.*nothing to recover")),
}

// narrowed is the outcomes of a command that covers only shard 0.
func narrowed(why string) []outcome {
	return []outcome{noNote, noNote, prints(`^Note: .* covers only shard 0 \(` + why)}
}

var noNote = prints("!covers only")

var scopeNotes = []toolCase{
	tool("status --sample 0", noNote),
	tool("status --sample 0 --shard 0 --json", noNote),
	tool("status --sample 0 $FILE0", narrowed("selected by the configuration file")...),
	tool("doctor --quick --sample 0 --shard 0", narrowed("selected by --shard")...),
	tool("snapshot gc --dry-run --shard 0", narrowed("selected by --shard")...),
	tool("wal cat", narrowed("select another")...),
	tool("wal verify", narrowed("select another")...),
	tool("wal ls --shard 2", noShard2, noShard2, prints("covers only shard 2"), prints("covers only the removed shard 2")),
}

var writingTools = []toolCase{
	tool("snapshot create --name all $FILE0", prints("keys +3,", "!one moment"), prints("one moment.*keys +3,"), prints("one moment(.*keys +1,){3}"), prints("one moment", "keys +1,", "keys +2,")),
	tool("snapshot create --name past --at $OLD", prints("keys +3,"), prints("keys +3,"), prints("(keys +1,.*){3}")),
	tool("snapshot create --name part --shard 0", prints("keys +3,", "!only"), prints("keys +3,", "!only"), prints("holds only shard 0", "!1, slots")),
	tool("snapshot create --name early --at $OLD --shard 0", prints("keys +3,"), fails("remove --shard")),
	tool("snapshot create --name first --at-seq 1", prints("keys +0,"), fails("use --at in place of --at-seq")),
	tool("snapshot ls", prints("^all ", "^past ", "Shard 0 can be restored"), prints("^all ", "^past ", "!can be restored")),
	tool("snapshot show past --shard 1", prints("0, slots 0-16383"), prints("0, slots 0-16383"), prints("0, slots 0-5460.*2, slots 10923-16383")),
	tool("snapshot verify past --replay --shard 0", prints("ok, shard 0, 3 keys"), prints("ok, shard 0, 3 keys"), prints(`(ok, shard \d, 1 key.*){3}`)),

	tool("snapshot import $RDB", fails("the log of shard 0 ends at entry"), fails("the cluster is sharded")),
	tool("snapshot import $RDB --shards 2", fails("has been used before"), fails("the cluster exists")),
	tool("snapshot import $RDB --shards 2 --shard 0", misused("cannot be combined with --shard")),
	tool("snapshot import $RDB --cluster $NAME-a $FILE1", prints("Imported 2 keys as", "Shard 1 will start", "1, slots 0-16383")),
	tool("snapshot import --cluster $NAME-b --from-cluster $NAME --from-snapshot all", prints("0, slots 0-16383.*keys +3,")),
	tool("snapshot import --cluster $NAME-c --from-cluster $NAME --from-snapshot past --shards 3 $FILE1", prints("Shards 0 to 2 will start(.*keys +1,){3}")),
	tool("snapshot import --cluster $NAME-d --from-cluster $NAME --from-snapshot part", prints("keys +3,"), prints("keys +3,"), fails("only the data of shard 0")),

	tool("snapshot create --name second --shard 1", fails("shard 1.*not initialized"), fails("shard 1.*not initialized"), prints("holds only shard 1")),
	tool("snapshot gc --dry-run --keep-snapshots 1 --log-retention 0 --delete-named", prints("delete +snapshot all"), prints("delete +shards/0000/"), prints("delete +shards/0000/", "keep +snapshot second")),
	tool("snapshot gc --dry-run --keep-snapshots 1 --log-retention 0 --delete-named $FILE0", prints("delete +snapshot all"), prints("delete +shards/0000/", "!/0001/", "!snapshot second")),
	tool("snapshot rm past", prints("past was removed")),
	tool("snapshot show past", missing("past")),

	tool("restore --at $OLD --match foo --overwrite --yes --shard 0", prints("1 key"), omitShard),
	tool("restore --at $OLD --match foo --overwrite --yes $FILE1", noShard1, prints("1 key")),
}

// recoveryTools run against an empty etcd.
var recoveryTools = []toolCase{
	tool("snapshot import $RDB", fails("run `redoubt recover`")),
	tool("recover --dry-run --json", prints(`^  "keys": 3`, "!members"), prints(`"members": \[\s+0\s+\]`), prints(`"members": \[\s+0,\s+1,\s+2\s+\]`), prints(`"removed": \[\s+2\s+\]`)),
	tool("recover --dry-run --shard 1", missing("nothing was ever sealed"), prints("Would recover shard 0", "list of shards would be rebuilt")),
	tool("recover $FILE0", prints("3 keys.*Shard 0 is rebuilt"), prints(`3 keys.*nodes of shards \[0\]`), prints(`(1 key,.*){3}nodes of shards \[0 1 2\]`), prints(`Shards \[2\] were removed.*nodes of shards \[0 1\]`)),
	tool("recover", fails("nothing to recover")),
}

// TestToolsOnEveryLayout runs each tool on a standalone cluster, one shard, three shards, and a cluster with a removed shard.
func TestToolsOnEveryLayout(t *testing.T) {
	testenv.Extended(t)
	t.Parallel()
	etcd, emptyEtcd, rdb := stores.StartEtcd(t, 1, stores.EtcdOptions{}), stores.StartEtcd(t, 1, stores.EtcdOptions{}), redisDump(t)
	for column, layout := range layouts {
		t.Run(layout.name, func(t *testing.T) {
			t.Parallel()
			f := newLayoutFixture(t, column, etcd, rdb)
			f.start(layout.shards)
			f.setAll("old")
			f.markTime("OLD")
			if layout.remain < layout.shards {
				mustCLI(t, f.args(fmt.Sprint("reshard --yes --shards ", layout.remain))...)
				f.stopFrom(layout.remain)
			}
			f.setAll("new")
			f.awaitSealed()
			f.check(readingTools)
			f.check(writingTools)
			f.check(scopeNotes)
			f.wantValues("new", "new", "old")

			f.awaitSealed()
			f.stopFrom(0)
			f.etcd = emptyEtcd
			f.check(recoveryTools)
			f.start(layout.remain)
			f.wantValues("new", "new", "old")
		})
	}
}

// layoutFixture is a cluster with one node in each shard.
type layoutFixture struct {
	t       *testing.T
	column  int
	etcd    *stores.Etcd
	vars    map[string]string
	clients []*redis.Client // by shard
	stops   []func()        // by shard
}

func newLayoutFixture(t *testing.T, column int, etcd *stores.Etcd, rdb string) *layoutFixture {
	layout := layouts[column]
	vars := map[string]string{"NAME": layout.name, "RDB": rdb, "S3": newClusterWithoutEtcd(t).s3.URL()}
	for shard := range 2 {
		file := filepath.Join(t.TempDir(), "node.yaml")
		if err := os.WriteFile(file, fmt.Append(nil, "shard: ", shard), 0o600); err != nil {
			t.Fatal(err)
		}
		vars[fmt.Sprint("FILE", shard)] = "--config " + file
	}
	if layout.sharded {
		if _, err := etcdfence.Open(etcd.Client(t), layout.name, 0, etcdfence.Options{}).SeedTopology(t.Context(), layout.shards); err != nil {
			t.Fatal(err)
		}
	}
	return &layoutFixture{t: t, column: column, etcd: etcd, vars: vars}
}

// args expands a command line and adds the connection flags.
func (f *layoutFixture) args(line string) []string {
	if !strings.Contains(line, "--cluster ") {
		line += " --cluster $NAME"
	}
	line += " --store s3://shop-redoubt/prod --store-endpoint $S3 --store-path-style --etcd " + f.etcd.Endpoints()[0]
	return strings.Fields(os.Expand(line, func(name string) string { return f.vars[name] }))
}

func (f *layoutFixture) start(shards int) {
	for n := range shards {
		addr := testenv.FreeAddr(f.t)
		_, _, stop := runInBackground(f.t, f.args(fmt.Sprintf(
			"node --shard %d --node-id n%[1]d --az here --listen %s --metrics-listen %s --cluster-enabled=%t --segment-age 10ms --head-limit 64MiB --lease-ttl %v",
			n, addr, testenv.FreeAddr(f.t), layouts[f.column].sharded, longLease))...)
		f.clients, f.stops = append(f.clients, client(f.t, addr)), append(f.stops, stop)
	}
}

// stopFrom stops the nodes of a shard and of all later ones.
func (f *layoutFixture) stopFrom(shard int) {
	for _, stop := range f.stops[shard:] {
		stop()
	}
	f.clients, f.stops = f.clients[:shard], f.stops[:shard]
}

// do returns the reply of the node that accepts a command.
func (f *layoutFixture) do(command ...any) (reply string) {
	f.t.Helper()
	testenv.Eventually(f.t, testenv.Patience, fmt.Sprintf("a node accepts %v", command), func(ctx context.Context) (err error) {
		for _, c := range f.clients {
			if reply, err = c.Do(ctx, command...).Text(); err == nil {
				break
			}
		}
		return err
	})
	return reply
}

func (f *layoutFixture) setAll(value string) {
	for _, key := range layoutKeys {
		f.do("SET", key, value)
	}
}

func (f *layoutFixture) wantValues(values ...string) {
	f.t.Helper()
	for i, key := range layoutKeys {
		if got := f.do("GET", key); got != values[i] {
			f.t.Errorf("%s is %q, want %q", key, got, values[i])
		}
	}
}

// markTime sets a variable to a millisecond that lies strictly between the earlier and the later writes.
func (f *layoutFixture) markTime(name string) {
	mark := time.Now().Truncate(time.Millisecond).Add(time.Millisecond)
	f.vars[name] = mark.UTC().Format(time.RFC3339Nano)
	time.Sleep(time.Until(mark.Add(time.Millisecond)))
}

func (f *layoutFixture) awaitSealed() {
	f.t.Helper()
	for n := range f.clients {
		exitsWith(f.t, exit.OK, strings.Join(f.args(fmt.Sprint("wal ls --shard ", n)), " "), "- +- +0 .*head, in etcd")
	}
}

func (f *layoutFixture) check(cases []toolCase) {
	f.t.Helper()
	for _, c := range cases {
		want := c.want[min(f.column, len(c.want)-1)]
		stdout, stderr, code := cli(f.t, f.args(c.line)...)
		if strings.HasPrefix(c.line, "doctor") && code == exit.Code(exit.ErrUnhealthy) {
			code = exit.OK // its verdict on disks and clocks depends on the machine
		}
		for _, pattern := range want.patterns {
			expr, negated := strings.CutPrefix(pattern, "!")
			if code != want.code || regexp.MustCompile("(?ms)"+expr).MatchString(stdout+stderr) == negated {
				f.t.Errorf("redoubt %s: exit code %d, want %d and %q in\n%s%s", c.line, code, want.code, pattern, stdout, stderr)
				break
			}
		}
	}
}
