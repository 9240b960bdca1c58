package changes

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/internal/resp"
	"github.com/redoubtdb/redoubt/internal/text/bytesize"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
	"github.com/redoubtdb/redoubt/test/histories"
	"github.com/redoubtdb/redoubt/test/logtest"
	"github.com/redoubtdb/redoubt/test/testenv"
	"github.com/redoubtdb/redoubt/wal"
	"github.com/redoubtdb/redoubt/wal/level"
)

// logged counts the records whose message has a prefix.
type logged struct {
	slog.Handler
	prefix string
	then   func() // is called for each; may be nil
	atomic.Int64
}

func (l *logged) Enabled(context.Context, slog.Level) bool { return true }

func (l *logged) Handle(_ context.Context, r slog.Record) error {
	if strings.HasPrefix(r.Message, l.prefix) {
		l.Add(1)
		if l.then != nil {
			l.then()
		}
	}
	return nil
}

// startCounting is start with a count of the entries for which streams have borrowed keys.
func startCounting(t *testing.T) (*logtest.Log, *Source, *logged) {
	t.Parallel()
	w, loans := logtest.New(t), &logged{Handler: slog.DiscardHandler, prefix: "loaded keys"}
	return w, NewSource(clusterlog.Open(w.Etcd, w.Store, w.Keys, logtest.Cluster, slog.New(loans)), 0), loans
}

func takeSnapshot(t *testing.T, w *logtest.Log, s *Source, upTo uint64) {
	t.Helper()
	_, err := s.cluster.Snapshots.Create(t.Context(), snapshot.CreateOptions{
		Name: fmt.Sprint("s", upTo), UpTo: upTo, TempDir: t.TempDir(), Shards: []snapshot.Source{{Slots: "0-16383", Head: w.Head}},
	})
	must(t, err)
}

// writeHistory logs random commands, each as a unit. Time passes, so keys and fields expire.
func writeHistory(t *testing.T, w *logtest.Log, g histories.Generator, entries int) {
	data := keyspace.New(keyspace.Config{})
	defer data.Close()
	w.Level = level.JSON
	now := w.Now.UnixMilli()
	for i := range entries {
		var payload []byte
		for range 80 {
			db, words := g.Next()
			args := bytes.Fields([]byte(strings.Join(words, " ")))
			cmd, err := table().Lookup(args)
			must(t, err)
			var u wal.Unit
			now += 5
			cmd.Handler(&command.Ctx{Args: args, Cmd: cmd, KS: data, DB: db, Now: now, Mode: command.Primary, Level: w.Level, Out: &resp.Writer{Proto: 2}, Unit: &u})
			if !u.Empty() {
				payload = u.AppendTo(payload)
			}
		}
		w.Append(payload)
		if i%8 == 7 {
			w.Seal()
		}
	}
}

// filterAfterwards returns what a filter leaves of an unfiltered stream. withValues has the same changes with values.
func filterAfterwards(t *testing.T, f filter, all, withValues []Change) (kept []Change) {
	excluded := func(db int, key []byte) bool { return !f.wantsDB(db) || !f.wantsKey(key) }
	for n, c := range all {
		c.Effects = nil
		c.Values = slices.DeleteFunc(slices.Clone(c.Values), func(v Value) bool { return excluded(v.DB, v.Key) })
		for _, e := range all[n].Effects {
			var args [][]byte
			for _, arg := range e.Command {
				args = append(args, arg)
			}
			r, err := reachOf(wal.Effect{DB: e.DB, Args: args})
			must(t, err)
			if !f.wants(args, r) {
				continue
			}
			args, keys, err := f.narrow(wal.Effect{DB: e.DB, Args: args}, r)
			must(t, err)
			e.Command, e.Keys = nil, []Bytes{}
			for _, arg := range args {
				e.Command = append(e.Command, arg)
				// In the generated commands, only the names of keys have a colon.
				if bytes.Contains(arg, []byte(":")) && !f.wantsKey(arg) {
					t.Fatalf("%s names an excluded key", args)
				}
			}
			for _, i := range keys {
				e.Keys = append(e.Keys, args[i])
			}
			e.Deltas = slices.DeleteFunc(slices.Clone(e.Deltas), func(d Delta) bool { return excluded(d.DB, d.Key) })
			for i, d := range e.Deltas {
				if d.CopyOf == nil || !excluded(d.CopyOf.DB, d.CopyOf.Key) {
					continue
				}
				// The consumer has never seen the source.
				values := withValues[n].Values
				v := values[slices.IndexFunc(values, func(v Value) bool { return v.DB == d.DB && bytes.Equal(v.Key, d.Key) })]
				e.Deltas[i].Edit = Edit{Length: d.Length, Value: v.Value, FieldsExpireAt: v.FieldsExpireAt}
			}
			c.Effects = append(c.Effects, e)
		}
		if len(c.Effects) > 0 {
			kept = append(kept, c)
		}
	}
	return kept
}

func wantSame(t *testing.T, what string, got, want []Change) {
	t.Helper()
	for i := range min(len(got), len(want)) {
		a, b := got[i], want[i]
		if a.Cause == CauseSnapshot {
			a.Time = b.Time // of reading it
		}
		if !bytes.Equal(JSON(a), JSON(b)) {
			t.Fatalf("%s: change %d:\n got %s\nwant %s", what, i, JSON(a), JSON(b))
		}
	}
	if len(got) != len(want) {
		t.Fatalf("%s: %d changes, want %d", what, len(got), len(want))
	}
}

func TestFilteredStreamEqualsTheWholeOneFilteredAfterwards(t *testing.T) {
	w, s, loans := startCounting(t)
	rng := rand.New(rand.NewPCG(testenv.Seed(t, 1), 0))
	g := histories.Generator{Rand: rng, Keys: 3, OneIn: 150}
	const entries = 30
	writeHistory(t, w, g, entries)
	takeSnapshot(t, w, s, 5)
	takeSnapshot(t, w, s, 18)

	whole := func(from string, o Options) []Change {
		all, err := read(t, s, from, o)
		must(t, err)
		return all
	}
	text := brief(whole("1", Options{}))
	for _, command := range []string{"SWAPDB", "FLUSH", "RENAME", "SUNIONSTORE", "MOVE"} {
		if !strings.Contains(text, " "+command) {
			t.Errorf("the history has no %s", command)
		}
	}

	for round := range 12 {
		from := fmt.Sprint(1 + rng.IntN(entries/2))
		o := Options{Values: round%2 == 0, Deltas: round%2 == 1, Snapshot: rng.IntN(2) == 0, TempDir: t.TempDir()}
		all, withValues := whole(from, o), whole(from, Options{Values: true, Snapshot: o.Snapshot})
		if round%3 != 0 {
			o.Match = []string{g.Key()[:1] + "*", g.Key()}
		}
		if round%3 != 1 {
			o.DBs = []int{rng.IntN(histories.DBs)}
		}
		if round%4 > 1 {
			o.Budget = NewBudget(192 << 10)
		}
		what := fmt.Sprintf("from %s with %+v", from, o)
		want := filterAfterwards(t, newFilter(o), all, withValues)
		wantSame(t, what, whole(from, o), want)

		if len(want) > 0 {
			n := rng.IntN(len(want))
			wantSame(t, what+", resumed", whole(want[n].Position.String(), o), want[n+1:])
		}
		wantReleased(t, o)
	}
	if loans.Load() < 10 {
		t.Errorf("keys were borrowed only %d times", loans.Load())
	}
}

// wantReleased requires that the streams with some options have left no charge and no file.
func wantReleased(t *testing.T, o Options) {
	t.Helper()
	if o.Budget != nil && o.Budget.taken != 0 {
		t.Errorf("%d bytes stay charged", o.Budget.taken)
	}
	if files, err := os.ReadDir(o.TempDir); err != nil || len(files) > 0 {
		t.Errorf("temporary files: %v, %v", files, err)
	}
}

// writeKeys logs an entry that sets keys with a prefix to about a KiB each.
func writeKeys(w *logtest.Log, db int, prefix string, count int) wal.Position {
	var units []string
	for i := range count {
		units = append(units, fmt.Sprintf("%d SET %s%d %01000d", db, prefix, i, i))
	}
	return w.Write(units...)
}

const testBudget = 256 << 10

func TestStreamHoldsOnlyTheSelectedKeys(t *testing.T) {
	w, s := start(t)
	writeKeys(w, 0, "a", 400)
	takeSnapshot(t, w, s, 1)
	writeKeys(w, 0, "b", 400)
	writeKeys(w, 1, "a", 100)
	w.Write("0 APPEND a7 x", "0 RENAME b399 a7", "1 APPEND a7 x")

	for _, c := range []struct {
		o       Options
		changes int
	}{
		{Options{Snapshot: true}, 903},
		{Options{Values: true, Match: []string{"a7"}}, 3},
		{Options{Deltas: true, Match: []string{"a7"}, Snapshot: true}, 5},
		{Options{Values: true, DBs: []int{1}}, 1}, // too many to load before they are measured
		{Options{Values: true, DBs: []int{1}, Snapshot: true}, 101},
	} {
		o := c.o
		o.TempDir = t.TempDir()
		want, err := read(t, s, "4", o)
		if err != nil || len(want) != c.changes {
			t.Fatalf("%+v: %d changes, want %d: %v", o, len(want), c.changes, err)
		}
		o.Budget = NewBudget(testBudget)
		got, err := read(t, s, "4", o)
		must(t, err)
		wantSame(t, fmt.Sprintf("%+v", o), got, want)
		wantReleased(t, o)
	}
}

func TestStreamIsRefusedBeforeItLoads(t *testing.T) {
	w, s := start(t)
	writeKeys(w, 0, "a", 400)
	writeKeys(w, 0, "b", 400)
	writeKeys(w, 0, "c", 150)
	o := Options{Values: true, Budget: NewBudget(testBudget), TempDir: t.TempDir()}

	// The size is that of all selected keys, not of those that had been loaded when the budget ran out.
	_, err := read(t, s, "now", o)
	tooLarge, _ := errors.AsType[*TooLargeError](err)
	if tooLarge == nil || tooLarge.Size < 950_000 || tooLarge.Size > 1_200_000 || tooLarge.Limit != testBudget {
		t.Fatalf("all keys: %v", err)
	}
	_, err = read(t, s, "now", Options{Values: true, Budget: NewBudget(tooLarge.Size + tooLarge.Size/20)})
	must(t, err)

	o.Match = []string{"c*"}
	first, err := s.Open(t.Context(), o)
	must(t, err)
	if _, err := read(t, s, "now", o); !errors.Is(err, ErrBusy) || !errors.As(err, new(*BusyError)) {
		t.Errorf("beside another stream: %v", err)
	}
	first.Close()
	_, err = read(t, s, "now", o)
	must(t, err)
	wantReleased(t, o)

	for _, o := range []Options{{Snapshot: true}, {Values: true, Match: []string{"none"}}} {
		o.Budget = NewBudget(1)
		if _, err := read(t, s, "now", o); !isOverBudget(err) {
			t.Errorf("%+v without memory: %v", o, err)
		}
	}
}

func TestStreamThatOutgrowsItsBudgetCanResume(t *testing.T) {
	for name, grow := range map[string]func(*logtest.Log){
		"by writes": func(w *logtest.Log) { writeKeys(w, 0, "k", 400) },
		"by a swap": func(w *logtest.Log) {
			writeKeys(w, 1, "k", 400)
			w.Write("0 SWAPDB 0 1", "0 APPEND k7 x")
		},
	} {
		t.Run(name, func(t *testing.T) {
			w, s := start(t)
			w.Write("0 SET k 1")
			grow(w)
			o := Options{Deltas: true, DBs: []int{0}, TempDir: t.TempDir()}
			want, err := read(t, s, "1", o)
			must(t, err)

			o.Budget = NewBudget(testBudget)
			got, err := read(t, s, "1", o)
			if _, ok := errors.AsType[*TooLargeError](err); !ok || len(got) == 0 || len(got) >= len(want) {
				t.Fatalf("%d of %d changes, then %v", len(got), len(want), err)
			}
			wantReleased(t, o)

			o.Budget = NewBudget(4 * testBudget)
			rest, err := read(t, s, got[len(got)-1].Position.String(), o)
			must(t, err)
			wantSame(t, name, append(got, rest...), want)
		})
	}
}

func TestBorrowedKeysGoBeforeTheStreamDoes(t *testing.T) {
	w, s, loans := startCounting(t)
	w.Write("0 SET source 1", "0 COPY source k DB 0 REPLACE")
	w.Write(fmt.Sprintf("0 SETRANGE source %d x", 2*testBudget))
	w.Write("0 SET source 2")
	w.Write("0 RENAME source k")
	o := Options{Values: true, Match: []string{"k"}, Budget: NewBudget(testBudget), TempDir: t.TempDir()}
	expect(t, s, "1", o, `0 COPY  k DB 0 REPLACE; 0 k="1" | 0 RENAME  k; 0 k="2"`)
	if loans.Load() != 2 {
		t.Errorf("the source was borrowed %d times", loans.Load())
	}
}

func TestOneLoadServesTheEntriesAhead(t *testing.T) {
	w, s, loans := startCounting(t)
	const count = 20
	writeKeys(w, 0, "tmp", count)
	for i := range count {
		w.Write(fmt.Sprintf("0 RENAME tmp%d k", i))
	}
	want, err := read(t, s, "2", Options{Values: true, Match: []string{"k"}})
	if err != nil || len(want) != count || loans.Load() != 1 {
		t.Fatalf("%d changes with %d loads: %v", len(want), loans.Load(), err)
	}

	// This budget has no room to load them all in advance.
	got, err := read(t, s, "2", Options{Values: true, Match: []string{"k"}, Budget: NewBudget(bytesize.Size(minWorkMemory)), TempDir: t.TempDir()})
	must(t, err)
	wantSame(t, "with little memory", got, want)
}

func TestBorrowingWaitsOutAnOutage(t *testing.T) {
	t.Parallel()
	w, retries := logtest.New(t), &logged{Handler: slog.DiscardHandler, prefix: "cannot read a shard"}
	retries.then = func() { w.Link.Fail.Store(0) }
	s := NewSource(clusterlog.Open(w.Etcd, w.Store, w.Keys, logtest.Cluster, slog.New(retries)), 0)
	w.Write("0 SADD a 1")
	w.Seal()
	ctx, cancel := context.WithTimeout(t.Context(), testenv.Patience)
	defer cancel()
	stream, err := s.Open(ctx, Options{Values: true, Match: []string{"k"}})
	must(t, err)
	defer stream.Close()

	w.Write("0 SET k 1")
	var got []Change
	err = stream.Run(ctx, func(b Batch) error {
		got = append(got, b.Changes...)
		switch {
		case len(got) == 2:
			return errStop
		case len(b.Changes) > 0: // the stream has caught up, so only borrowing needs the bucket
			w.Write("0 RENAME a k")
			w.Link.Fail.Store(1 << 30)
		}
		return nil
	})
	if want := `0 SET k 1; 0 k="1" | 0 RENAME  k; 0 k=["1"]`; !errors.Is(err, errStop) || brief(got) != want || retries.Load() == 0 {
		t.Errorf("%s after %d retries: %v", brief(got), retries.Load(), err)
	}
}
