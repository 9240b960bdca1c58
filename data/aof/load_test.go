package aof

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/data/rdb"
)

// text is requests as they are in a file, one a line.
func text(lines ...string) string {
	var b strings.Builder
	for _, line := range lines {
		words := strings.Fields(line)
		fmt.Fprintf(&b, "*%d\r\n", len(words))
		for _, w := range words {
			fmt.Fprintf(&b, "$%d\r\n%s\r\n", len(w), w)
		}
	}
	return b.String()
}

func loadText(t *testing.T, content string, o LoadOptions) (*keyspace.Keyspace, *Info, error) {
	t.Helper()
	ks := keyspace.New(keyspace.Config{})
	o.Size, o.Table = int64(len(content)), command.NewTable(command.Data(), command.LibraryEffects())
	info, err := Load(strings.NewReader(content), ks, o)
	return ks, info, err
}

// show lists the strings of database 0 and 1.
func show(ks *keyspace.Keyspace, keys ...string) string {
	var b strings.Builder
	for _, k := range keys {
		for db := range 2 {
			if ref, ok := ks.DB(db).Lookup([]byte(k)); ok {
				fmt.Fprintf(&b, "%d:%s=%s ", db, k, ref.Str())
			}
		}
	}
	return strings.TrimSpace(b.String())
}

// Function libraries are in an append-only file as they were sent.
func TestLibraries(t *testing.T) {
	t.Parallel()
	var b strings.Builder
	for _, args := range [][]string{
		{"FUNCTION", "LOAD", "#!lua name=a\nfirst"}, {"function", "load", "replace", "#!lua name=a\nsecond"},
		{"FUNCTION", "LOAD", "#!lua name=b\n"}, {"FUNCTION", "DELETE", "b"}, {"SET", "a", "1"}, {"FLUSHALL"},
	} {
		fmt.Fprintf(&b, "*%d\r\n", len(args))
		for _, a := range args {
			fmt.Fprintf(&b, "$%d\r\n%s\r\n", len(a), a)
		}
	}
	ks, _, err := loadText(t, b.String(), LoadOptions{})
	if err != nil {
		t.Fatal(err)
	}
	if code, _ := ks.Libraries().Get("a"); code != "#!lua name=a\nsecond" || ks.Libraries().Len() != 1 {
		t.Errorf("%d libraries, a is %q", ks.Libraries().Len(), code)
	}
}

func TestLoad(t *testing.T) {
	t.Parallel()
	preamble := func() string {
		var b strings.Builder
		ks, _, err := loadText(t, text("SET a 7"), LoadOptions{})
		if err != nil {
			t.Fatal(err)
		}
		if _, err := rdb.Save(&b, ks, rdb.SaveOptions{}); err != nil {
			t.Fatal(err)
		}
		return b.String()
	}()
	half := text("SET b 2")[:15]
	for _, c := range []struct {
		name, content string
		last          bool
		want          string
		cut           int
		fails         string // in the message
	}{
		{"requests", text("SELECT 0", "SET a 1", "INCR a", "SELECT 1", "SET b 1", "DEL b", "SET a 5"), false, "0:a=2 1:a=5", 0, ""},
		{"nothing", "", false, "", 0, ""},
		{"annotations", "#TS:1700000000\r\n" + text("SET a 1") + "#TS:1700000001\r\n" + text("SET b 2") + "#TS:1700000002\r\n", true, "0:a=1 0:b=2", 0, ""},
		{"behind an RDB file", preamble + text("INCR a"), false, "0:a=8", 0, ""},
		{"an RDB file alone", preamble, false, "0:a=7", 0, ""},
		{"a transaction", text("MULTI", "SET a 1", "INCR a", "EXEC"), false, "0:a=2", 0, ""},
		{"past its expiry", text("SET a 1 PXAT 1000", "APPEND a 2"), false, "0:a=12", 0, ""},
		{"a trim with the limit it had", text("XADD s 1-1 f v", "XADD s 1-2 f v", "XTRIM s MAXLEN = 1 LIMIT 10", "XADD s MINID = 1-2 LIMIT 5 1-3 f v", "XLEN s", "SET a 1"), false, "0:a=1", 0, ""},
		{"cut off", text("SET a 1") + half, true, "0:a=1", len(half), ""},
		{"cut off behind a request's first line", text("SET a 1") + "*3\r\n", true, "0:a=1", 4, ""},
		{"cut off in a number", text("SET a 1") + "*", true, "0:a=1", 1, ""},
		{"transaction without its end", text("SET a 1", "MULTI", "SET a 2"), true, "0:a=1", len(text("MULTI", "SET a 2")), ""},
		{"transaction cut off", text("SET a 1", "MULTI", "SET a 2") + half, true, "0:a=1", len(text("MULTI", "SET a 2") + half), ""},

		{"cut off, not the last file", text("SET a 1") + half, false, "", 0, "not the last file"},
		{"transaction, not the last file", text("MULTI", "SET a 1"), false, "", 0, "not the last file"},
		{"zeros behind it", text("SET a 1") + "\x00\x00\x00\x00", true, "", 0, "offset 27"},
		{"damaged length", strings.Replace(text("SET a 1"), "$1\r\na", "$2\r\na", 1), true, "", 0, "offset"},
		{"something else", "hello", true, "", 0, "neither an RDB file"},
		{"a script", text("EVAL return 0"), true, "", 0, "BGREWRITEAOF"},
		{"a library that is none", text("FUNCTION LOAD x"), true, "", 0, "Missing library metadata"},
		{"a function", text("FCALL f 0"), true, "", 0, "BGREWRITEAOF"},
		{"a module's", text("TS.ADD a 1 1"), true, "", 0, `RedisTimeSeries (TSDB-TYPE) (key "a" in database 0)`},
		{"an unknown one", text("EXSET a 1"), true, "", 0, `"EXSET" is a module command`},
		{"too many databases", text("SELECT 99"), true, "", 0, "database 99"},
		{"a wrong type", text("SET a 1", "LPUSH a 1"), true, "", 0, `LPUSH of "a" in database 0 failed with WRONGTYPE`},
	} {
		ks, info, err := loadText(t, c.content, LoadOptions{Last: c.last})
		if c.fails != "" {
			if err == nil || !strings.Contains(err.Error(), c.fails) || !errors.Is(err, ErrCorrupt) && !errors.Is(err, ErrUnsupported) {
				t.Errorf("%s: %v, want %q", c.name, err, c.fails)
			}
			continue
		}
		if err != nil || show(ks, "a", "b") != c.want || info.Cut != int64(c.cut) {
			t.Errorf("%s: %q, %+v, %v; want %q and a cut of %d", c.name, show(ks, "a", "b"), info, err, c.want, c.cut)
		}
	}
	if _, _, err := loadText(t, text("SET a 1"), LoadOptions{Merge: true}); !errors.Is(err, ErrUnsupported) {
		t.Errorf("requests on top of other files: %v", err)
	}
}

func TestParseManifest(t *testing.T) {
	t.Parallel()
	for content, want := range map[string]string{
		"file a.1.base.rdb seq 1 type b\nfile a.1.incr.aof seq 1 type i\nfile a.2.incr.aof seq 2 type i\n": "a.1.base.rdb a.1.incr.aof a.2.incr.aof",
		"# of a server\r\nfile \"a b.aof\" seq 1 type i startoffset 17\r\n":                                "a b.aof",
		"file old.aof seq 1 type h\nfile i.aof seq 4 type i\nfile b.rdb seq 9 type b\n":                    "b.rdb i.aof",
		"":                         "names no files",
		"file a seq 1 type h\n":    "names no files",
		"file ../a seq 1 type i\n": "not a file name in the manifest's directory",
		"file a seq x type i\n":    "line 1 of the manifest: \"x\" is not a number",
		"file a seq 1 type q\n":    "not b, i or h",
		"file a seq 1 type\n":      "not a list of names and values",
		"file a type i\n":          "no sequence number",
		"\nfile a seq 2 type i\nfile b seq 2 type i\n": "line 3 of the manifest: sequence number 2 is not greater than 2",
		"file a seq 1 type b\nfile b seq 2 type b\n":   "second base",
	} {
		members, err := parseManifest([]byte(content))
		var names []string
		for _, m := range members {
			names = append(names, m.name)
		}
		if got := strings.Join(names, " "); got != want && (err == nil || !errors.Is(err, ErrCorrupt) || !strings.Contains(err.Error(), want)) {
			t.Errorf("%q: %q, %v; want %q", content, got, err, want)
		}
	}
}

func TestFind(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for name, content := range map[string]string{
		"seven/dump.rdb": "REDIS0010", "seven/appendonlydir/a.1.base.rdb": "REDIS0010", "seven/appendonlydir/a.1.incr.aof": "*1", "seven/temp-12.rdb": "",
		"seven/appendonlydir/a.manifest": "file a.1.base.rdb seq 1 type b\nfile a.1.incr.aof seq 1 type i\n",
		"fresh/a.1.base.rdb":             "REDIS0010", "fresh/a.1.incr.aof": "",
		"fresh/a.manifest": "file a.1.base.rdb seq 1 type b\nfile a.1.incr.aof seq 1 type i\n",
		"six/dump.rdb":     "REDIS0009", "six/appendonly.aof": "*1", "five/dump.rdb": "REDIS0009", "two/a.rdb": "REDIS0009", "two/b.rdb": "REDIS0009",
		"shards/1/a.manifest": "", "shards/2/a.manifest": "", "alone/a.1.base.aof": "*1", "alone/dump-0000.dfs": "REDIS0009", "five/old.rdb.gz": "",
		"lost/a.manifest": "file a.1.base.rdb seq 1 type b\n", "alone/a.1.incr.aof": "*1", "empty/x": "", "one/log.aof": "*1", "one/more.rdb": "REDIS0009",
	} {
		path := filepath.Join(dir, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(content), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	const whole = "seven/appendonlydir/a.1.base.rdb+seven/appendonlydir/a.1.incr.aof"
	for _, c := range []struct {
		paths string
		want  string // files with + between them, sources with spaces, what was left in brackets; or the message
		err   error
	}{
		{"seven/appendonlydir", whole, nil},
		{"seven/appendonlydir/a.manifest", whole, nil},
		{"seven/appendonlydir/a.1.incr.aof seven/appendonlydir/a.1.base.rdb", whole, nil},
		{"seven/appendonlydir/a.1.base.rdb seven/appendonlydir/a.1.incr.aof seven/appendonlydir/a.manifest", whole, nil},
		{"seven", whole + "[seven/dump.rdb]", nil},
		{"seven/dump.rdb", "seven/dump.rdb", nil},
		{"fresh/a.1.base.rdb", "fresh/a.1.base.rdb+fresh/a.1.incr.aof", nil},
		{"six", "six/appendonly.aof[six/dump.rdb]", nil},
		{"five", "five/dump.rdb", nil},
		{"two/b.rdb two/a.rdb one/log.aof", "one/log.aof two/a.rdb two/b.rdb", nil},

		{"seven/appendonlydir/a.1.base.rdb", "a.1.incr.aof, which holds other writes: import the whole directory", ErrIncomplete},
		{"seven/appendonlydir/a.1.incr.aof", "belongs with a.1.base.rdb", ErrIncomplete},
		{"alone/a.1.incr.aof", "only the writes since its base", ErrIncomplete},
		{"lost", "names a.1.base.rdb", ErrIncomplete},
		{"empty", "neither an append-only file nor an RDB file", ErrIncomplete},
		{"two", "a.rdb, ", ErrAmbiguous},
		{"shards", "2/a.manifest", ErrAmbiguous},
		{"alone/a.1.base.aof", "lacks the later writes", ErrIncomplete},
		{"alone/dump-0000.dfs", "SAVE RDB", ErrIncomplete},
		{"nowhere", "nowhere", os.ErrNotExist},
	} {
		var paths []string
		for _, p := range strings.Fields(c.paths) {
			paths = append(paths, filepath.Join(dir, p))
		}
		sources, err := Find(paths)
		if c.err != nil {
			if !errors.Is(err, c.err) || !strings.Contains(err.Error(), c.want) {
				t.Errorf("%s: %v, want %q", c.paths, err, c.want)
			}
			continue
		}
		var got []string
		for _, s := range sources {
			text := strings.Join(s.Files, "+")
			if s.Left != "" {
				text += "[" + s.Left + "]"
			}
			got = append(got, strings.ReplaceAll(text, dir+"/", ""))
		}
		if err != nil || strings.Join(got, " ") != c.want {
			t.Errorf("%s: %q, %v; want %q", c.paths, got, err, c.want)
		}
	}
}
