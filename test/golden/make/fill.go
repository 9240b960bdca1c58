package main

import (
	"context"
	_ "embed"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/test/golden"
	"github.com/redoubtdb/redoubt/test/testenv"
)

//go:embed writes.txt
var writes string

// The same writes are in three places of the log, each time in databases of their own.
const (
	inSnapshot = 0  // sealed, and in the snapshot
	inSegments = 5  // sealed after the snapshot
	inHead     = 10 // never sealed
)

const patience = time.Minute

// filler writes into the database of a dev.
type filler struct {
	t    testenv.TB
	dev  *golden.Laptop
	dbs  golden.Databases
	sent map[string]bool // commands that were run
}

// fill makes all that is stored: a dev's folder in home, stopped.
func fill(t testenv.TB, program string) {
	ports := golden.Ports(t)
	f := &filler{t: t, sent: map[string]bool{}}
	f.use(golden.StartLaptop(t, program, home, ports, "--replicas", "0", "--segment-age", "50ms"))
	f.run(inHead, "set", "gone", "v")
	f.run(inHead, "flushall")
	f.all(inSnapshot)
	f.makeCluster()
	f.dev.Run("snapshot", "create", "--name", "golden")
	f.all(inSegments)
	f.dev.Sealed()
	f.dev.Stop()

	f.use(golden.StartLaptop(t, program, home, ports, "--replicas", "0", "--segment-age", "1000h"))
	f.all(inHead)
	f.spill()
	f.complete()
	f.run(golden.Over.DB, "set", golden.Over.Args[1], "soon", "px", "3000")
	f.dev.Stop()
}

func (f *filler) use(l *golden.Laptop) { f.dev, f.dbs = l, l.Databases() }

// run runs a command, which may refuse.
func (f *filler) run(db int, args ...string) golden.Exchange {
	f.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	f.sent[strings.ToLower(args[0])] = true
	done, err := f.dbs.Ask(ctx, []golden.Question{{DB: db, Args: args}})
	if err != nil {
		f.t.Fatalf("%v", err)
	}
	if strings.HasPrefix(done[0].Answer, "(error)") {
		f.t.Fatalf("%.200v: %s", done[0].Question, done[0].Answer)
	}
	return done[0]
}

// all runs every write command, with databases from first.
func (f *filler) all(first int) {
	f.t.Helper()
	for line := range strings.Lines(writes) {
		line = strings.TrimSuffix(line, "\n")
		if strings.HasPrefix(line, "#") {
			continue
		}
		q, err := golden.ParseQuestion(line)
		if err != nil {
			f.t.Fatalf("%v", err)
		}
		for i, arg := range q.Args {
			if db, ok := strings.CutPrefix(arg, "@"); ok { // another database
				n, err := strconv.Atoi(db)
				if err != nil {
					f.t.Fatalf("%s: %v", line, err)
				}
				q.Args[i] = strconv.Itoa(first + n)
			}
		}
		f.run(first+q.DB, q.Args...)
	}
	f.large(first)
	f.restore(first)
	f.transaction(first)
	f.indexes(strconv.Itoa(first))
}

// indexes runs the commands on search indexes, which exist only in database 0.
func (f *filler) indexes(suffix string) {
	f.t.Helper()
	for _, command := range []string{
		"ft.create users# prefix 1 user: schema name text", "ft.alter users# schema add age numeric",
		"ft.create dropped# on json schema $.n as n numeric", "ft.aliasadd people# dropped#", "ft.aliasupdate people# users#",
		"ft.aliasadd removed# users#", "ft.aliasdel removed#", "ft.dropindex dropped#",
	} {
		f.run(0, strings.Fields(strings.ReplaceAll(command, "#", suffix))...)
	}
}

// large makes values that are beyond the compact encodings.
func (f *filler) large(db int) {
	f.t.Helper()
	hash, set, zset, list := []string{"hset", "large:hash"}, []string{"sadd", "large:set"}, []string{"zadd", "large:zset"}, []string{"rpush", "large:list"}
	for i := range 700 {
		n := strconv.Itoa(i)
		hash = append(hash, "field-"+n, strings.Repeat(n, i%7))
		set = append(set, "member-"+n)
		zset = append(zset, n+".5", "member-"+n)
		list = append(list, strings.Repeat(n, i%20))
		f.run(db, "xadd", "large:stream", "7-"+strconv.Itoa(i+1), "n", n)
	}
	f.run(db, hash...)
	f.run(db, set...)
	f.run(db, zset...)
	f.run(db, list...)
	f.run(db, "set", "large:string", strings.Repeat("twenty thousand bytes ", 1000))
	f.run(db, "pexpireat", "large:hash", "4102444800789")
}

// restore has values made from what DUMP says of others.
func (f *filler) restore(db int) {
	f.t.Helper()
	for i, key := range []string{"greeting", "user:1", "list", "numbers", "words", "scores", "events", "large:hash", "large:zset"} {
		dump, err := f.dbs(db).Dump(context.Background(), key).Result()
		if err != nil {
			f.t.Fatalf("dump %s: %v", key, err)
		}
		f.run(db, []string{"restore", "restore-asking"}[i%2], "restored:"+key, "4102444800999", dump, "absttl")
	}
}

// transaction makes a unit of several effects in two databases.
func (f *filler) transaction(db int) {
	f.t.Helper()
	ctx := context.Background()
	conn := f.dbs(db).Conn()
	defer conn.Close()
	for _, args := range [][]any{{"multi"}, {"set", "tx", "1"}, {"select", db + 1}, {"incr", "tx"}, {"lpush", "tx-list", "a"}, {"exec"}, {"select", db}} {
		if err := conn.Do(ctx, args...).Err(); err != nil {
			f.t.Fatalf("%v: %v", args, err)
		}
	}
}

// spill makes an entry that is too large for etcd. Its 16 letters are random, so that the
// log cannot compress it and the archive can.
func (f *filler) spill() {
	f.t.Helper()
	random, value := rand.New(rand.NewPCG(1, 2)), make([]byte, 1300<<10)
	for i := range value {
		value[i] = "abcdefghijklmnop"[random.IntN(16)]
	}
	f.run(inHead, "set", "spilled", string(value))
	files, err := filepath.Glob(filepath.Join(home, "s3", "redoubt", "dev", "shards", "0000", "spills", "*"))
	if err != nil || len(files) == 0 {
		f.t.Fatalf("no spilled entry: %v", err)
	}
}

// complete fails when there is a write command that was never run.
func (f *filler) complete() {
	f.t.Helper()
	commands, err := f.dbs(0).Command(context.Background()).Result()
	if err != nil {
		f.t.Fatalf("%v", err)
	}
	var missing []string
	for name, c := range commands {
		if strings.Contains(name, "|") {
			continue // a subcommand; sent has only first words
		}
		if slices.Contains(c.Flags, "write") && !f.sent[name] && name != "migrate" { // which a node refuses
			missing = append(missing, name)
		}
	}
	if len(missing) > 0 {
		f.t.Fatalf("writes.txt has no %q", missing)
	}
}

// makeCluster has the control plane make one of everything, and writes into the cluster.
func (f *filler) makeCluster() {
	f.t.Helper()
	file := filepath.Join(f.t.TempDir(), "password")
	if err := os.WriteFile(file, []byte(golden.Password+"\n"), 0o600); err != nil {
		f.t.Fatalf("%v", err)
	}
	for _, args := range [][]string{
		{"user", "create", golden.User, "--access-string", "on ~* +@all", "--password-file", file, "--tags", "team=golden"},
		{"user", "create", "reader", "--access-string", "on ~app:* +@read", "--authentication", "no-password-required"},
		{"acl", "create", "app", "--user-names", golden.User + ",reader"},
		{"parameter-group", "create", "small", "--description", "small encodings", "--parameters", "hash-max-listpack-entries=4,timeout=300"},
		{"cluster", "create", golden.Cluster, "--node-memory", "64MiB", "--num-replicas-per-shard", "0", "--acl-name", "app", "--parameter-group-name", "small", "--description", "of a release", "--tags", "team=golden", "--wait"},
	} {
		f.dev.Run(args...)
	}
	own := f.dbs
	f.dbs = f.dev.Cluster(golden.Cluster, golden.User, golden.Password)
	f.all(0)
	f.dbs = own
	f.dev.Run("snapshot", "create", "kept", "--cluster", golden.Cluster, "--tags", "team=golden")
	f.dbs = f.dev.Cluster(golden.Cluster, golden.User, golden.Password)
	f.run(0, "set", "after", "the snapshot")
	f.dbs = own
	f.dev.Run("parameter-group", "update", "small", "--parameters", "timeout=600")
}
