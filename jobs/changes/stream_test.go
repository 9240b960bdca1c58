package changes

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/crypto/masterkey"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
	"github.com/redoubtdb/redoubt/snapshot/logread"
	"github.com/redoubtdb/redoubt/test/logtest"
	"github.com/redoubtdb/redoubt/wal"
	"github.com/redoubtdb/redoubt/wal/level"
)

var must = logtest.Must

func start(t *testing.T) (*logtest.Log, *Source) {
	t.Parallel()
	w := logtest.New(t)
	return w, NewSource(clusterlog.Open(w.Etcd, w.Store, w.Keys, logtest.Cluster, nil), 0)
}

// read is a stream up to the log's end.
func read(t *testing.T, s *Source, from string, o Options) (all []Change, err error) {
	t.Helper()
	o.Once = true
	o.From, err = ParseStart(from, time.Now())
	must(t, err)
	stream, err := s.Open(t.Context(), o)
	if err != nil {
		return nil, err
	}
	defer stream.Close()
	at := stream.Position()
	err = stream.Run(t.Context(), func(b Batch) error {
		if b.From != at || b.To.Compare(at) < 0 || len(b.Changes) > batchChanges {
			t.Errorf("after %v come %d changes from %v to %v", at, len(b.Changes), b.From, b.To)
		}
		at, all = b.To, append(all, b.Changes...)
		return nil
	})
	return all, err
}

// brief writes changes as logtest takes them, with their values and " | " between them.
func brief(all []Change) string {
	var changes []string
	for _, c := range all {
		var parts []string
		for _, f := range c.Effects {
			parts = append(parts, fmt.Sprint(f.DB, " ", strings.Trim(fmt.Sprintf("%s", f.Command), "[]")))
			for _, d := range f.Deltas {
				parts = append(parts, fmt.Sprintf("%d %s~%s", d.DB, d.Key, JSON(d.Edit)))
			}
		}
		for _, v := range c.Values {
			parts = append(parts, fmt.Sprintf("%d %s=%s", v.DB, v.Key, string(v.Value)))
		}
		changes = append(changes, strings.Join(parts, "; "))
	}
	return strings.Join(changes, " | ")
}

func expect(t *testing.T, s *Source, from string, o Options, want string) {
	t.Helper()
	if got, err := read(t, s, from, o); err != nil || brief(got) != want {
		t.Errorf("from %s with %+v: %v\n got %s\nwant %s", from, o, err, brief(got), want)
	}
}

func TestFilters(t *testing.T) {
	w, s := start(t)
	w.Write("0 set a 1; 0 SET b 2", "0 COPY a c DB 1 REPLACE", "0 MOVE b 2", "0 RENAME a d", "0 SWAPDB 1 3", "4 FLUSHDB", "0 FUNCTION FLUSH", "5 FLUSHALL")
	expect(t, s, "1", Options{Match: []string{"a*"}}, "0 SET a 1 | 0 DEL a | 0 SWAPDB 1 3 | 4 FLUSHDB | 5 FLUSHALL")
	expect(t, s, "1", Options{DBs: []int{0}}, "0 SET a 1; 0 SET b 2 | 0 MOVE b 2 | 0 RENAME a d | 5 FLUSHALL")
	expect(t, s, "1", Options{DBs: []int{1}, Values: true}, `0 COPY  c DB 1 REPLACE; 1 c="1" | 0 SWAPDB 1 3 | 5 FLUSHALL`)
	expect(t, s, "1", Options{DBs: []int{0, 2}, Match: []string{"b", "d"}, Values: true},
		`0 SET b 2; 0 b="2" | 0 MOVE b 2; 0 b=; 2 b="2" | 0 RENAME  d; 0 d="1" | 5 FLUSHALL`)
	for _, o := range []Options{{DBs: []int{-1}}, {Values: true, Deltas: true}, {Match: []string{""}}, {Match: []string{strings.Repeat("*", maxPattern+1)}}} {
		if _, err := read(t, s, "1", o); !errors.Is(err, ErrOptions) {
			t.Errorf("%+v: %v", o, err)
		}
	}
}

func TestJSON(t *testing.T) {
	w, s := start(t)
	w.By = wal.Origin{Cause: wal.ByClient, User: "ann\x00", Client: "app", Address: "127.0.0.1:5"}
	first := w.Write("0 SET k\xff <é> PXAT 1000")
	values := [][2]string{
		{"0 SET k \x00", `"string","value":{"base64":"AA=="}`},
		{"0 SET k ", `"string","value":""`},
		{"0 INCR k; 0 INCRBY k 4", `"string","value":"5"`},
		{"0 RPUSH k b 1 a", `"list","value":["b","1","a"]`},
		{"0 SADD k 2 1", `"set","value":["1","2"]`},
		{"0 HSET k f 1 e 2", `"hash","value":{"e":"2","f":"1"}`},
		{"0 HSET k \xff 1", `"hash","value":[[{"base64":"/w=="},"1"]]`},
		{"0 HSET k e 2; 0 HSETEX k PXAT 5 FIELDS 1 f 1", `"hash","value":{"e":"2","f":"1"},"fields_expire_at":{"f":5}`},
		{"0 HSETEX k PXAT 5 FIELDS 1 \xff 1", `"hash","value":[[{"base64":"/w=="},"1"]],"fields_expire_at":[[{"base64":"/w=="},5]]`},
		{"0 ZADD k 1.5 a inf b -inf c", `"zset","value":[["c","-inf"],["a",1.5],["b","+inf"]]`},
		{"0 XADD k 1-1 f 1 f 2", `"stream","value":[["1-1",["f","1","f","2"]]]`},
		{"0 SETRANGE k 2000000 x", `"string","too_large":true`},
		{"0 DEL k", `"none"`},
	}
	for _, v := range values {
		w.Write("0 DEL k; " + v[0])
	}
	all, err := read(t, s, "oldest", Options{Values: true})
	must(t, err)
	want := fmt.Sprintf(`{"position":"1-%d-%016x","seq":1,"index":0,"time":"2020-01-01T00:00:00Z","cause":"client","user":"ann\\x00","client":"app","address":"127.0.0.1:5",`+
		`"effects":[{"db":0,"keys":[{"base64":"a/8="}],"command":["SET",{"base64":"a/8="},"<é>","PXAT","1000"]}],`+
		`"values":[{"db":0,"key":{"base64":"a/8="},"type":"string","value":"<é>","expires_at":1000}]}`+"\n", first.Epoch, first.Chain)
	if got := string(all[0].AppendJSON(nil)); got != want {
		t.Errorf("got %swant %s", got, want)
	}
	for i, v := range values {
		if got := string(JSON(all[i+1].Values)); got != `[{"db":0,"key":"k","type":`+v[1]+`}]` {
			t.Errorf("after %q: %s", v[0], got)
		}
	}
}

func TestSnapshotHasExpiriesOfFields(t *testing.T) {
	w, s := start(t)
	w.Level = level.Imports
	w.Write("0 HSET h d 1 c 1 b 1 a 1; 0 HPEXPIREAT h 9 FIELDS 2 c a; 0 HPEXPIREAT h 5 FIELDS 1 d")
	expect(t, s, "now", Options{Snapshot: true}, "0 HSET h a 1 b 1 c 1 d 1; 0 HPEXPIREAT h 5 FIELDS 1 d; 0 HPEXPIREAT h 9 FIELDS 2 a c")
}

func TestResumeAfterEveryChange(t *testing.T) {
	w, s := start(t)
	w.Level = level.First
	w.Write("0 MSET e 1 d 1 c 1 b 1 a 1", "2 SADD s x y; 2 PEXPIREAT s 5", "1 SET a 1")
	w.Seal()
	w.Level = level.Encryption
	w.Write("0 INCR a", "0 INCR a", "0 INCR b; 0 DEL c")
	w.Encrypt()
	w.Write()
	w.Seal()
	w.Write("0 INCR a", "0 INCR a")
	expect(t, s, "2", Options{Snapshot: true, Match: []string{"[bs]"}}, "0 SET b 1 | 2 SADD s x y; 2 PEXPIREAT s 5 | 0 INCR b")
	for _, o := range []Options{{Snapshot: true, DBs: []int{0, 2}}, {Snapshot: true, Values: true}, {Snapshot: true, Deltas: true}} {
		all, err := read(t, s, "2", o)
		if err != nil || len(all) < 11 {
			t.Fatal(brief(all), err)
		}
		for i, c := range all {
			expect(t, s, c.Position.String(), o, brief(all[i+1:]))
		}
	}
	w.Write(slices.Repeat([]string{"0 INCR a"}, 2*batchChanges+1)...)
	if all, err := read(t, s, "5", Options{}); err != nil || len(all) != 2*batchChanges+1 {
		t.Errorf("%d changes of a large entry, %v", len(all), err)
	}
	if _, err := read(t, NewSource(clusterlog.Open(w.Etcd, w.Store, nil, logtest.Cluster, nil), 0), "1", Options{}); !errors.Is(err, masterkey.ErrMissing) {
		t.Errorf("without the key: %v", err)
	}
}

func TestStart(t *testing.T) {
	w, s := start(t)
	expect(t, s, "now", Options{Snapshot: true}, "")
	zero := w.Now
	var segments []string
	var at []Position
	for i, minute := range []time.Duration{1, 3, 7, 5, 9} {
		w.Now = zero.Add(minute * time.Minute)
		at = append(at, Position{Entry: w.Write(fmt.Sprint("0 SET k ", i+1))})
		segments = append(segments, w.Seal())
	}
	const fromThird = "0 SET k 3 | 0 SET k 4 | 0 SET k 5"
	expect(t, s, "now", Options{}, "")
	for _, from := range []string{"2020-01-01T00:06Z", "1577837160", "@1577837160", "1577837160000", "1 Jan 2020 00:06 UTC"} {
		expect(t, s, from, Options{}, fromThird)
	}
	if _, err := ParseStart("01/02/2020", time.Now()); err == nil || !strings.Contains(err.Error(), "ambiguous") {
		t.Errorf("an ambiguous date: %v", err)
	}
	_, err := s.cluster.Snapshots.Create(t.Context(), snapshot.CreateOptions{Name: "s", UpTo: 2, TempDir: t.TempDir(), Shards: []snapshot.Source{{Slots: "0-16383", Head: w.Head}}})
	must(t, errors.Join(err, w.Store.Delete(t.Context(), segments[0])))
	expect(t, s, "oldest", Options{Snapshot: true}, "0 SET k 2 | "+fromThird)
	must(t, w.Store.Delete(t.Context(), segments[1]))
	for _, from := range []string{"oldest", "3", at[1].String(), "2020-01-01T00:04Z"} {
		expect(t, s, from, Options{}, fromThird)
	}
	at[4].Entry.Chain++
	for from, want := range map[string]error{
		"1": ErrGone, "2": ErrGone, at[0].String(): ErrGone, "2020-01-01T00:02Z": ErrGone,
		"7": logread.ErrBeyond, at[4].String(): ErrOtherLog, "9-1-0000000000000000": ErrOtherLog,
	} {
		if _, err := read(t, s, from, Options{}); !errors.Is(err, want) || want == ErrGone && !strings.Contains(err.Error(), "start at entry 3") {
			t.Errorf("from %s: %v, want %v", from, err, want)
		}
	}
}

func TestStandaloneShardOfAnyNumber(t *testing.T) {
	w, s := start(t)
	w.Write("0 SET other 1")
	s = NewSource(s.cluster, 3)
	if _, err := read(t, s, Position{}.String(), Options{}); !errors.Is(err, etcdfence.ErrNotInitialized) {
		t.Errorf("before it has a log: %v", err)
	}
	head := etcdfence.Open(w.Etcd, logtest.Cluster, 3, etcdfence.Options{LeaseTTL: 10 * time.Minute})
	must(t, head.Initialize(t.Context(), etcdfence.Sealed{}))
	term, err := head.Campaign(t.Context(), etcdfence.Candidate{NodeID: "three", Address: "127.0.0.1:1"}, wal.Position{})
	must(t, err)
	defer term.Close()
	var u wal.Unit
	u.Add(0, []byte("INCR"), []byte("k"))
	for range 2 {
		e := term.Tail().Next(wal.KindEffects, term.Epoch(), w.Now.UnixMilli(), u.AppendTo(nil))
		e.Level = w.Level
		must(t, term.Append(t.Context(), e))
	}
	all, err := read(t, s, "2", Options{Snapshot: true})
	if err != nil || brief(all) != "0 SET k 1 | 0 INCR k" {
		t.Fatal(brief(all), err)
	}
	for i, c := range all {
		if c.Shard != nil || c.Position.Shards != "" {
			t.Errorf("change %d names a shard: %s", i, c.AppendJSON(nil))
		}
		expect(t, s, c.Position.String(), Options{}, brief(all[i+1:]))
	}
	if _, err := read(t, s, "0:"+all[1].Position.String(), Options{}); !errors.Is(err, ErrOtherLog) {
		t.Errorf("from the position of a sharded cluster: %v", err)
	}
}

func TestHistory(t *testing.T) {
	w, s := start(t)
	w.Write("0 SET k* old")
	w.StoredAt(w.Seal(), w.Now)
	w.Encrypt()
	w.Write("0 SET k* old")
	w.Now = w.Now.Add(time.Hour)
	for _, unit := range []string{"0 SET k* 1; 0 SET kk 1", "0 SET a 1", "0 RENAME a k*", "0 SET b 1", "0 SWAPDB 0 1", "0 SET c 1", "0 FLUSHALL"} {
		w.Write(unit)
		w.Seal()
	}
	w.Write("1 SET k* 2", "0 DEL k*")
	var got []Change
	searched, err := s.History(t.Context(), HistoryOptions{Key: []byte("k*"), DBs: []int{0}, Since: w.Now}, func(c *Change) error {
		got = append(got, *c)
		return nil
	})
	if want := "0 SET k* 1 | 0 RENAME a k* | 0 SWAPDB 0 1 | 0 FLUSHALL | 0 DEL k*"; err != nil || brief(got) != want || searched.Asked != 7 || searched.Read != 4 {
		t.Fatalf("%s of %+v, %v", brief(got), searched, err)
	}
}

func TestFileSinkLeavesNothingOut(t *testing.T) {
	w, s := start(t)
	path, refusal := filepath.Join(t.TempDir(), "position"), errors.New("refused")
	run := func(stream string, answer, wantErr error, want string) {
		t.Helper()
		var got []Change
		sink, err := OpenFileSink(path, stream, func(_ context.Context, b Batch) error {
			if got = append(got, b.Changes...); len(got) == 0 {
				return nil
			}
			return answer
		})
		must(t, err)
		defer sink.Close()
		if _, err := OpenFileSink(path, stream, nil); err == nil {
			t.Error("two have the file")
		}
		if err := s.Pump(t.Context(), Options{Once: true}, sink); !errors.Is(err, wantErr) || brief(got) != want {
			t.Fatalf("%q, %v; want %q, %v", brief(got), err, want, wantErr)
		}
		// A child that another test is starting may hold a copy of the lock for a moment.
		must(t, os.Remove(path+".lock"))
	}
	w.Write("0 SET k 1")
	run("a", nil, nil, "")
	w.Write("0 SET k 2")
	run("a", refusal, refusal, "0 SET k 2")
	run("b", nil, ErrOptions, "")
	saved, err := os.ReadFile(path)
	must(t, errors.Join(err, os.WriteFile(path, []byte("\ufeff"+strings.ReplaceAll(string(saved), "\n", "\r\n")), 0o600)))
	run("a", nil, nil, "0 SET k 2")
	run("a", nil, nil, "")
	must(t, os.WriteFile(path, nil, 0o600))
	run("a", nil, ErrOptions, "")
}

func FuzzParseStart(f *testing.F) {
	for _, text := range []string{"now", "-10m", "12", "3000-01-01", "4-2-00000000000000ff-u3", "0-0-0000000000000000-s0", "0-0-0000000000000000-u1"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		now := time.Now()
		s, _ := ParseStart(text, now)
		if s.time != nil && s.time.After(now) || s.after != nil && (s.after.String() != strings.TrimSpace(text) || s.after.Entry.Seq == 0 && s.after.Done > 0) {
			t.Fatalf("%q is taken for %v, %v", text, s.time, s.after)
		}
	})
}
