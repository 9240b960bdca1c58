package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/internal/test/stores"
	"github.com/redoubtdb/redoubt/internal/test/testenv"
	"github.com/redoubtdb/redoubt/node/keyspace"
	"github.com/redoubtdb/redoubt/snapshot/rdb"
)

// loadBound bounds one load of a file, and one import.
const loadBound = 15 * time.Minute

// loadKind is what a file has of which servers load.
type loadKind struct {
	name string
	fill func(db *keyspace.DB, n int)
}

// loadKinds are the files of -load n.
var loadKinds = []loadKind{
	{"strings of 64 bytes", func(db *keyspace.DB, n int) {
		for i := range n {
			db.SetString(keyName(i), fileWord(i, 0, 64))
		}
	}},
	{"hashes of 10 fields, a tenth as many", func(db *keyspace.DB, n int) {
		for i := range max(1, n/elements) {
			h, err := db.HashForWrite(keyName(i))
			if err != nil {
				panic(err) // the database was empty
			}
			for j := range elements {
				h.Set(fmt.Append(nil, "field", j), fileWord(i, j, 16))
			}
		}
	}},
	{"one sorted set of as many members", func(db *keyspace.DB, n int) {
		z, err := db.ZSetForWrite([]byte("board"))
		if err != nil {
			panic(err) // the database was empty
		}
		for i := range n {
			z.Set(keyName(i), float64(i/3))
		}
	}},
}

// fileWord is a text of n bytes that does not compress.
func fileWord(i, j, n int) []byte {
	const letters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_"
	b := make([]byte, n)
	x := uint64(i*elements+j+1) * 0x9e3779b97f4a7c15
	for k := range b {
		x ^= x << 13
		x ^= x >> 7
		x ^= x << 17
		b[k] = letters[x>>32&63]
	}
	return b
}

// loaded is one start of a server on a file.
type loaded struct {
	load  time.Duration // as the server says
	cpu   time.Duration // of its process by then
	ready time.Duration // from the start of the process until it takes a write
}

// runLoad lets both servers load the same files and prints how long that takes.
func (b *bencher) runLoad(ctx context.Context, h *testenv.Program, c config, out io.Writer) error {
	fmt.Fprintf(out, "\n## Loading a snapshot\n\n%d strings, a tenth as many hashes, and one sorted set of as many members: the same RDB file in both servers, %d starts of each in turn; medians.\n"+
		"redis-server reads it from disk, Redoubt from an S3 server on the same machine. \"load\" is the time that the server reports, and \"first write\" counts from the start of the process.\n\n", c.loadKeys, b.rounds)
	fmt.Fprintln(out, "| file | MiB | server | load s | (min to max) | CPU s | first write s | ratio to redis |")
	fmt.Fprintln(out, "|---|--:|---|--:|--:|--:|--:|--:|")
	for _, k := range loadKinds {
		if err := b.withServers(h, func() error { return b.loadOne(ctx, h, c, k, out) }); err != nil {
			return fmt.Errorf("%s: %w", k.name, err)
		}
	}
	return nil
}

func (b *bencher) loadOne(ctx context.Context, h *testenv.Program, c config, k loadKind, out io.Writer) error {
	b.say("load: %s: writing the file", k.name)
	dir := h.TempDir()
	file := filepath.Join(dir, "dump.rdb")
	size, err := writeRDB(file, k, c.loadKeys)
	if err != nil {
		return err
	}
	starts := []func() loaded{func() loaded { return startOnFile(h, redisOnFile(h, dir)) }}
	names := []string{redis8.name}
	if !c.redisOnly {
		b.say("load: %s: making it a snapshot", k.name)
		etcd, store := stores.StartEtcd(h, 1, stores.EtcdOptions{}), stores.StartVersityGW(h)
		if err := importFile(ctx, h, c.redoubt, etcd, store, file); err != nil {
			return err
		}
		if err := copyImported(store, file); err != nil {
			return err
		}
		starts = append(starts, func() loaded { return startOnFile(h, redoubtOnFile(h, c.redoubt, etcd, store)) })
		names = append(names, redoubtOne)
	}
	results := make([][]loaded, len(starts))
	for round := range b.rounds {
		for i, start := range starts {
			b.say("load: %s: %s, %d of %d", k.name, names[i], round+1, b.rounds)
			results[i] = append(results[i], start())
		}
	}
	of := func(i int, what func(loaded) time.Duration) (all []float64) {
		for _, l := range results[i] {
			all = append(all, what(l).Seconds())
		}
		slices.Sort(all)
		return all
	}
	load := func(l loaded) time.Duration { return l.load }
	redis := of(0, load)
	for i, name := range names {
		all := of(i, load)
		cpu, ready := of(i, func(l loaded) time.Duration { return l.cpu }), of(i, func(l loaded) time.Duration { return l.ready })
		fmt.Fprintf(out, "| %s | %d | %s | %.2f | %.2f to %.2f | %.2f | %.2f | %s |\n", k.name, size>>20, name,
			middle(all), all[0], all[len(all)-1], middle(cpu), middle(ready), times(middle(all)/middle(redis)))
	}
	return nil
}

// middle is the median of what is sorted.
func middle(all []float64) float64 { return (all[(len(all)-1)/2] + all[len(all)/2]) / 2 }

func writeRDB(path string, k loadKind, n int) (int64, error) {
	ks := keyspace.New(keyspace.Config{})
	defer ks.Close()
	k.fill(ks.DB(0), n)
	f, err := os.Create(path)
	if err != nil {
		return 0, err
	}
	size, err := rdb.Save(f, ks, rdb.SaveOptions{CreatedAt: time.Now().Unix()})
	return size, errors.Join(err, f.Close())
}

// imported is the name of the snapshot that importFile makes.
const imported = "load"

// importFile makes a new cluster begin with a file.
func importFile(ctx context.Context, tb testenv.TB, bin string, etcd *stores.Etcd, store *stores.S3, file string) error {
	ctx, cancel := context.WithTimeout(ctx, loadBound)
	defer cancel()
	output, code, err := testenv.Run(ctx, testenv.Command{
		Name: "redoubt-import", Path: bin, Env: store.Env(), Forbid: testenv.RedoubtForbid,
		Args: append([]string{"snapshot", "import", file, "--name", imported, "--temp-dir", filepath.Dir(file)}, targetOf(tb, bin, etcd, store).ClusterFlags()...),
	})
	if err != nil || code != 0 {
		return errors.Join(fmt.Errorf("import: exit code %d\n%s", code, output), err)
	}
	return nil
}

// copyImported puts the file of that snapshot in the place of another.
func copyImported(store *stores.S3, file string) error {
	from, err := os.Open(store.ObjectPath("redoubt/bench/snapshots/" + imported + "/0000.rdb"))
	if err != nil {
		return err
	}
	defer from.Close() // only read from
	to, err := os.Create(file)
	if err != nil {
		return err
	}
	_, err = io.Copy(to, from)
	return errors.Join(err, to.Close())
}

// onFile is a server that loads a file when it starts.
type onFile struct {
	command testenv.Command
	addr    string
	said    *regexp.Regexp // what it logs when it has: seconds, or a duration
}

func redisOnFile(h *testenv.Program, dir string) onFile {
	port := testenv.FreePort(h)
	return onFile{
		testenv.Command{Name: "redis-server-load", Path: testenv.Tool(h, string(redis8.build)), Args: []string{
			"--port", strconv.Itoa(port), "--bind", "127.0.0.1", "--dir", dir, "--save", "", "--daemonize", "no",
		}},
		"127.0.0.1:" + strconv.Itoa(port), regexp.MustCompile(`DB loaded from disk: ([0-9.]+) seconds`),
	}
}

func redoubtOnFile(h *testenv.Program, bin string, etcd *stores.Etcd, store *stores.S3) onFile {
	command, addr, _ := nodeCommand(h, bin, etcd, store, "--log-level", "info")
	return onFile{command, addr, regexp.MustCompile(`msg"?[=:]"?loaded.*took"?[=:]"?([0-9a-z.µ]+)`)}
}

// startOnFile starts a server, waits until it has loaded and serves, and ends it.
func startOnFile(h *testenv.Program, s onFile) loaded {
	began := time.Now()
	p := testenv.Start(h, s.command)
	defer func() { p.Terminate(time.Minute) }()
	var l loaded
	testenv.Eventually(h, loadBound, s.command.Name+" has loaded", func(context.Context) error {
		if !p.Running() {
			h.Fatalf("%s ended:\n%s", s.command.Name, p.Log())
		}
		said := s.said.FindStringSubmatch(p.Log())
		if said == nil {
			return errors.New("it is loading")
		}
		took := said[1]
		if strings.Trim(took, "0123456789.") == "" {
			took += "s"
		}
		var err error
		l.load, err = time.ParseDuration(took)
		return err
	})
	var err error
	if l.cpu, err = p.CPU(); err != nil {
		h.Fatalf("%v", err)
	}
	testenv.Eventually(h, ready, s.command.Name+" takes a write", func(ctx context.Context) error { return probeWrite(ctx, s.addr) })
	l.ready = time.Since(began)
	return l
}
