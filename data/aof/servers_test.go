package aof

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/data/leftout"
	"github.com/redoubtdb/redoubt/data/rdb"
	"github.com/redoubtdb/redoubt/test/testenv"
)

var allCommands = command.NewTable(command.Data(), command.LibraryEffects())

// server is a real one that logs its writes.
type server struct {
	*commandtest.Client
	t     *testing.T
	dir   string
	build testenv.RedisBuild
}

func startServer(t *testing.T, build testenv.RedisBuild) server {
	r := build.Start(t, "--appendonly", "yes", "--appendfsync", "no", "--databases", "40", "--hz", "100")
	return server{commandtest.Dial(t, r.Addr), t, r.Dir(), build}
}

// must runs requests that have semicolons between them.
func (s server) must(requests string) {
	s.t.Helper()
	for r := range strings.SplitSeq(requests, ";") {
		if reply := s.Do(strings.Fields(r)...); reply[0] == '-' {
			s.t.Fatalf("%.100s: %s", r, reply)
		}
	}
}

func (s server) dump(key string) string {
	_, bulk, _ := strings.Cut(string(s.Do("DUMP", key)), "\r\n")
	return strings.TrimSuffix(bulk, "\r\n")
}

func (s server) rewrite(preamble string) {
	s.must("CONFIG SET aof-use-rdb-preamble " + preamble + "; BGREWRITEAOF")
	testenv.Eventually(s.t, testenv.Patience, "the rewrite", func(context.Context) error {
		if info := string(s.Do("INFO", "persistence")); !strings.Contains(info, "aof_rewrite_in_progress:0") || !strings.Contains(info, "aof_rewrite_scheduled:0") {
			return errors.New("not ended")
		}
		return nil
	})
}

// same compares all data, and the answers to requests for what the digest does not have.
func (s server) same(what string, ks *keyspace.Keyspace, requests ...string) {
	s.t.Helper()
	for _, r := range requests {
		if got, want := ask(ks, r), string(s.Do(strings.Fields(r)...)); got != want {
			s.t.Errorf("%s: %s: %q, the server: %q", what, r, got, want)
		}
	}
	for _, r := range requests {
		if fields, ok := strings.CutPrefix(r, " HPEXPIRETIME"); ok && s.build == testenv.Valkey9 {
			ask(ks, "HPERSIST"+fields) // Valkey's digest does not tell which fields expire
		}
	}
	if got, want := fmt.Sprintf("+%x\r\n", ks.RedisDigest()), string(s.Do("DEBUG", "DIGEST")); got != want {
		s.t.Errorf("%s: digest %q of %d keys, the server's is %q", what, got, ks.Len(), want)
	}
}

func ask(ks *keyspace.Keyspace, request string) string {
	p := newPlayer(ks, LoadOptions{Table: allCommands}, &Info{})
	if err := p.call(bytes.Fields([]byte(request))); err != nil {
		return err.Error()
	}
	return string(p.out.B)
}

func loadPath(path string, left *leftout.List) (*keyspace.Keyspace, error) {
	sources, err := Find([]string{path})
	if err != nil {
		return nil, err
	}
	ks := keyspace.New(keyspace.Config{Grows: true})
	for _, file := range sources[0].Files {
		b, err := os.ReadFile(file)
		if err == nil {
			_, err = Load(bytes.NewReader(b), ks, LoadOptions{Size: int64(len(b)), Table: allCommands, LeftOut: left})
		}
		if err != nil {
			return nil, err
		}
	}
	return ks, nil
}

func (s server) load(name string, left *leftout.List) *keyspace.Keyspace {
	s.t.Helper()
	ks, err := loadPath(filepath.Join(s.dir, name), left)
	if err != nil {
		s.t.Fatal(err)
	}
	return ks
}

// fill writes keys of all types and forms whose names end in a suffix, and returns requests for same.
func (s server) fill(suffix string) []string {
	var many strings.Builder
	for i := range 600 {
		fmt.Fprintf(&many, " %d member-%d", i, i)
	}
	writes := `SET s@ v EX 100000; SETEX e@ 100000 v; INCRBYFLOAT f@ 1.5; SETBIT b@ 100000 1; PFADD p@ a b c; PFCOUNT p@; GETEX e@ PERSIST;
		RPUSH l@ a 1 c; RPUSH L@ MANY; BLMOVE L@ l@ LEFT RIGHT 0; HSET h@ f v; HSET H@ MANY; HINCRBYFLOAT h@ n 0.25;
		SADD i@ 1 2 3; SADD t@ a b; SADD T@ MANY; SPOP T@ 5; ZADD z@ 1.5 a -inf b; ZADD Z@ MANY; BZPOPMIN Z@ 0; SORT i@ DESC STORE o@;
		XADD x@ 1-1 a b; XADD x@ 2-1 a b; XADD x@ MAXLEN ~ 10 LIMIT 5 * c d; XGROUP CREATE x@ g 0; XREADGROUP GROUP g c COUNT 2 STREAMS x@ >;
		XAUTOCLAIM x@ g d 0 0 COUNT 1; XGROUP CREATE y@ g $ MKSTREAM; MULTI; INCR n@; COPY h@ c@ DB 39; PUBLISH c m; EXEC;
		SCRIPT LOAD return; EVAL redis.call('set',KEYS[1],1) 1 lua@`
	reads := "XPENDING x@ g; XPENDING y@ g"
	if s.build != testenv.Redis62 {
		s.Do("FUNCTION", "LOAD", "#!lua name=l"+suffix+"\nredis.register_function('f"+suffix+"', function(k) return redis.call('incr', k[1]) end)")
		writes, reads = writes+"; FCALL f@ 1 n@", reads+"; PEXPIRETIME s@"
	}
	if s.build != testenv.Redis62 && s.build != testenv.RedisDebian {
		writes += "; HEXPIRE h@ 100000 FIELDS 2 f n; HINCRBYFLOAT h@ n 1; HEXPIRE H@ 100000 FIELDS 2 1 2; HPERSIST H@ FIELDS 1 2; HEXPIRE H@ 0 FIELDS 1 3"
		reads += "; HPEXPIRETIME h@ FIELDS 2 f n; HPEXPIRETIME restored-h@ FIELDS 2 f n; HPEXPIRETIME H@ FIELDS 3 1 2 3; HPEXPIRETIME restored-H@ FIELDS 3 1 2 3"
	}
	words := strings.NewReplacer("@", suffix, "MANY", many.String())
	s.must(words.Replace(writes))
	for _, key := range strings.Fields(words.Replace("s@ b@ l@ L@ h@ H@ i@ t@ T@ z@ Z@ x@ y@")) {
		if reply := s.Do("RESTORE", "restored-"+key, "0", s.dump(key)); reply[0] != '+' {
			s.t.Fatalf("RESTORE: %s", reply)
		}
	}
	return strings.Split(words.Replace(reads), ";")
}

// Every form in which a server persists its data is read as that data, and so are its dumps.
func TestFilesOfRealServers(t *testing.T) {
	t.Parallel()
	for _, build := range []testenv.RedisBuild{testenv.Redis62, testenv.RedisDebian, testenv.Redis74, testenv.Redis8, testenv.Valkey9} {
		t.Run(string(build), func(t *testing.T) {
			t.Parallel()
			s := startServer(t, build)
			reads := s.fill("first")
			s.same("requests", s.load("", nil), reads...)
			for _, preamble := range []string{"no", "yes"} {
				s.rewrite(preamble)
				reads = append(reads, s.fill(preamble)...)
				s.same("aof-use-rdb-preamble "+preamble, s.load("", nil), reads...)
			}
			s.must("SAVE")
			ks := s.load("dump.rdb", nil)
			s.same("dump.rdb", ks, reads...)
			s.dir = gzippedFolder(t, s.dir)
			s.same("dump.rdb.gz", s.load("dump.rdb.gz", nil), reads...)
			logged := s.load("", nil)
			s.same("a gzipped folder", logged, reads...)
			if a, b := ks.Libraries().Len(), logged.Libraries().Len(); build != testenv.Redis62 && (a != 3 || b != 3) {
				t.Errorf("%d and %d libraries", a, b)
			}
		})
	}
}

func TestWhatRedis8HasBeyond(t *testing.T) {
	t.Parallel()
	s := startServer(t, testenv.Redis8)
	for _, c := range []struct{ writes, what string }{
		{"VADD k VALUES 2 1 2 e SETATTR {}", "values of the module vectorset"},
		{"ARINSERT k x; ARSET k 99999999999 hello 12 1.5 " + strings.Repeat("long", 50), rdb.Arrays},
	} {
		s.must("FLUSHALL")
		s.rewrite("yes")
		s.must("SET before 1;" + c.writes + "; SET after 1; SAVE")
		loaded := map[string]*keyspace.Keyspace{}
		load := func(form, name string) {
			var refusal *rdb.UnsupportedError
			if _, err := loadPath(filepath.Join(s.dir, name), nil); !errors.As(err, &refusal) || refusal.What != c.what || string(refusal.Key) != "k" {
				t.Errorf("%s in %s: %v", c.what, form, err)
			}
			var left leftout.List
			loaded[form] = s.load(name, &left)
			if lines := left.Lines(); len(lines) != 1 || !strings.HasPrefix(lines[0], c.what) || !strings.Contains(lines[0], `1 key ("k")`) {
				t.Errorf("%s in %s: %q", c.what, form, lines)
			}
		}
		load("requests", "")
		load("dump.rdb", "dump.rdb")
		if !strings.HasPrefix(c.writes, "VADD") { // which Redis cannot write as requests
			s.rewrite("no")
			load("rewritten requests", "")
		}
		dump := s.dump("k")
		s.must("SET k replaced")
		s.rewrite("yes")
		s.Do("RESTORE", "k", "0", dump, "REPLACE")
		load("RESTORE", "")
		s.must("DEL k")
		for form, ks := range loaded {
			s.same(c.what+" in "+form, ks, "EXISTS k")
		}
	}
}

// Idempotent producers and released entries come over in every form in which Redis persists them.
func TestDeliveryStateOfRedis8(t *testing.T) {
	t.Parallel()
	s := startServer(t, testenv.Redis8)
	s.must(`XADD k 1-1 a b; XADD k 2-1 a b; XADD k 3-1 a b; XGROUP CREATE k g 0; XREADGROUP GROUP g c STREAMS k >; XCFGSET k IDMP-DURATION 86400;
		XADD k MAXLEN ~ 9 LIMIT 5 IDMP p 1 * a b; XADD k IDMP p 1 * a b; XADD k IDMPAUTO q MAXLEN ~ 9 LIMIT 5 * c d;
		XNACK k g FATAL IDS 1 3-1; XNACK k g SILENT IDS 1 1-1; SAVE`)
	loaded := map[string]*keyspace.Keyspace{"requests": s.load("", nil), "dump.rdb": s.load("dump.rdb", nil)}
	s.rewrite("no")
	loaded["rewritten requests"] = s.load("", nil)
	want := keyspace.New(keyspace.Config{})
	if err := rdb.Restore([]byte(s.dump("k")), want, want.DB(0), []byte("k"), keyspace.NoExpire); err != nil {
		t.Fatal(err)
	}
	ref, _ := want.DB(0).Lookup([]byte("k"))
	if _, records := ref.Stream().Tracked(0); records != 2 || fmt.Sprint(ref.Stream().Group([]byte("g")).Released()) != "[3-1 1-1]" {
		t.Fatalf("the dump has %d records, or other released entries", records)
	}
	for form, ks := range loaded {
		if s.same(form, ks, "XPENDING k g"); ks.Digest() != want.Digest() {
			t.Errorf("%s and the dump differ", form)
		}
	}
}

// Whatever is done with keys that are left out, the others end up as they are in the server.
func TestRequestsForKeysLeftOut(t *testing.T) {
	t.Parallel()
	s, random := startServer(t, testenv.Redis8), rand.New(rand.NewPCG(1, 2))
	requests := strings.Split(`ARSET $a 0 v; ARSET $a 0 v; VADD $a VALUES 2 1 2 e; ARDEL $a 0; VREM $a e; SET $a $b; SET $a $b XX; SET $a $b NX KEEPTTL;
		MSETEX 1 $a $b XX; RPUSH $a $b; LMOVE $a $b LEFT LEFT; SORT $a ALPHA STORE $b; RENAME $a $b; RENAME $a $b; RENAMENX $a $b; COPY $a $b;
		COPY $a $b DB $d REPLACE; MOVE $a $d; SELECT $d; SWAPDB 0 1; DEL $a; EXPIRE $a 100000; EXPIRE $b 100000; PERSIST $a; SET $a $b XX KEEPTTL`, ";")
	for round := range 100 {
		if round%10 == 0 {
			s.must("FLUSHALL; ARSET 0 0 v; EXPIRE 0 100000; VADD 1 VALUES 2 1 2 e")
			s.rewrite("yes")
		}
		for range 20 {
			draw := func(n int) string { return fmt.Sprint(random.IntN(n)) }
			s.Do(strings.Fields(strings.NewReplacer("$a", draw(3), "$b", draw(3), "$d", draw(2)).Replace(requests[random.IntN(len(requests))]))...)
		}
		var left leftout.List
		ks := s.load("", &left)
		for i := range 6 {
			db, key := i/3, fmt.Sprint(i%3)
			s.must(fmt.Sprint("SELECT ", db))
			typ := string(s.Do("TYPE", key))
			lacking := typ == "+array\r\n" || typ == "+vectorset\r\n"
			if typ != "+none\r\n" && left.Has(db, key) != lacking {
				t.Errorf("key %s of database %d is %q; left out: %q", key, db, typ, left.Lines())
			}
			if lacking {
				s.must("DEL " + key)
			}
		}
		if s.same(fmt.Sprint("round ", round), ks); t.Failed() {
			return
		}
		s.must("FLUSHDB; ARSET 0 0 v")
	}
}
