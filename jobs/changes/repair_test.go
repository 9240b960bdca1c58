package changes

import (
	"context"
	"errors"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/s3segments/bucketkeys"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
	"github.com/redoubtdb/redoubt/test/logtest"
	"github.com/redoubtdb/redoubt/test/testenv"
	"github.com/redoubtdb/redoubt/wal"
	"github.com/redoubtdb/redoubt/wal/level"
)

// repair replaces the data after an entry by the one key k, and returns the snapshot's name.
func repair(t *testing.T, w *logtest.Log, s *Source, at wal.Position, value string) (name string) {
	t.Helper()
	return repairShard(t, s, snapshot.Source{Slots: "0-16383", Head: w.Head}, w.Now, at, value)
}

func repairShard(t *testing.T, s *Source, shard snapshot.Source, logTime time.Time, at wal.Position, value string) (name string) {
	t.Helper()
	ks := keyspace.New(keyspace.Config{})
	defer ks.Close()
	ks.DB(0).SetString([]byte("k"), []byte(value))
	r := snapshot.Repair{Repo: s.cluster.Snapshots, Source: shard}
	name, err := r.PublishMemory(t.Context(), func(_ context.Context, to io.Writer) (snapshot.Shard, error) {
		return snapshot.WriteMemory(to, ks, at, level.First, logTime, time.Now(), func() bool { return true })
	})
	must(t, err)
	return name
}

func wantRepaired(t *testing.T, err error, seq uint64) *RepairedError {
	t.Helper()
	e, ok := errors.AsType[*RepairedError](err)
	if !ok || e.Seq != seq || !errors.Is(err, ErrOtherLog) {
		t.Fatalf("want the repair after entry %d, got %v", seq, err)
	}
	return e
}

func TestStreamEndsAtARepair(t *testing.T) {
	w, s := start(t)
	w.Write("0 SET k 1")
	at := w.Write("0 INCR k")
	before, err := read(t, s, "1", Options{})
	must(t, err)
	repair(t, w, s, at, "7")

	t.Log("at the same entry, a copy from before the repair is refused, and a fresh one continues")
	_, err = read(t, s, before[1].Position.String(), Options{})
	wantRepaired(t, err, at.Seq)
	fresh, err := read(t, s, "now", Options{Snapshot: true})
	if err != nil || brief(fresh) != "0 SET k 7" {
		t.Fatalf("%s, %v", brief(fresh), err)
	}
	later := w.Write("0 INCR k")
	expect(t, s, fresh[0].Position.String(), Options{Values: true}, `0 INCR k; 0 k="8"`)

	t.Log("a stream from earlier delivers everything up to the repair")
	for _, from := range []string{"2", before[0].Position.String()} {
		got, err := read(t, s, from, Options{Values: true})
		if brief(got) != `0 INCR k; 0 k="2"` {
			t.Errorf("from %s: %s", from, brief(got))
		}
		expect(t, s, wantRepaired(t, err, at.Seq).Resume.String(), Options{}, "0 INCR k")
	}

	t.Log("a stream that has passed the entry without noticing is refused too")
	_, err = read(t, s, Position{Entry: later}.String(), Options{})
	wantRepaired(t, err, at.Seq)

	t.Log("the next repair ends the fresh copy")
	repair(t, w, s, later, "0")
	_, err = read(t, s, fresh[0].Position.String(), Options{})
	wantRepaired(t, err, later.Seq)
}

func TestStreamEndsAtARepairWithADamagedManifest(t *testing.T) {
	w, s := start(t)
	at := w.Write("0 SET k 1")
	manifest := bucketkeys.Manifest(repair(t, w, s, at, "7"))
	must(t, w.Store.Delete(t.Context(), manifest))
	must(t, w.Store.Put(t.Context(), manifest, []byte("{"), s3segments.PutOptions{}))

	_, err := read(t, s, Position{Entry: at}.String(), Options{})
	wantRepaired(t, err, at.Seq)
}

func TestIdleStreamLearnsOfARepair(t *testing.T) {
	w, s := start(t)
	s.repairPoll = time.Millisecond
	at := w.Write("0 SET k 1")
	ctx, cancel := context.WithTimeout(t.Context(), testenv.Patience)
	defer cancel()
	stream, err := s.Open(ctx, Options{})
	must(t, err)
	defer stream.Close()

	repair(t, w, s, at, "7")
	wantRepaired(t, stream.Run(ctx, func(Batch) error { return nil }), at.Seq)
}

func TestStreamOfShardsEndsAtARepair(t *testing.T) {
	t.Parallel()
	logs := logtest.NewSharded(t, 2)
	repaired, other := logs[0], logs[1] // the owners of k and of foo
	s := NewSource(clusterlog.Open(repaired.Etcd, repaired.Store, repaired.Keys, logtest.Cluster, nil), 0)
	positionAfter := func(from, want string) string {
		t.Helper()
		got, err := read(t, s, from, Options{})
		if err != nil || brief(got) != want {
			t.Fatalf("%s, %v", brief(got), err)
		}
		return got[0].Position.String()
	}
	other.Write("0 SET foo 1")
	early := positionAfter("oldest", "0 SET foo 1")
	at := repaired.Write("0 SET k 1")
	atRepair := positionAfter(early, "0 SET k 1")
	repairShard(t, s, snapshot.Source{Slots: "0-8191", Head: repaired.Head}, repaired.Now, at, "7")
	repaired.Write("0 INCR k")
	other.Write("0 INCR foo")

	t.Log("a stream from before the repair ends there, and its error says where to continue without a loss")
	for from, want := range map[string][]string{atRepair: {"0 INCR foo", "0 INCR k"}, early: {"0 INCR foo", "0 INCR k", "0 SET k 1"}} {
		before, err := read(t, s, from, Options{})
		resume := wantRepaired(t, err, at.Seq).Resume
		after, err := read(t, s, resume.String(), Options{})
		must(t, err)

		// The order between shards is open, so the other's change may come on either side.
		all := strings.Split(brief(slices.Concat(before, after)), " | ")
		slices.Sort(all)
		if !slices.Equal(all, want) || strings.Contains(brief(before), "INCR k") || strings.Contains(brief(after), "SET k") {
			t.Errorf("from %s: %q before the repair, and %q after it", from, brief(before), brief(after))
		}
	}

	t.Log("a stream that begins after the repair continues")
	expect(t, s, "now", Options{}, "")
}

func TestRepairMarksOfShards(t *testing.T) {
	position := func(text string) Position {
		t.Helper()
		p, err := ParsePosition(text)
		must(t, err)
		return p
	}
	const start, end = "0:5-1-0000000000000001,1:3-1-0000000000000001", "0:5-1-0000000000000001,1:4-1-0000000000000001"
	repairs := []snapshot.Replacement{{Shard: 0, Seq: 5, Time: time.UnixMilli(20)}, {Shard: 1, Seq: 4, Time: time.UnixMilli(10)}}
	g := &repairGuard{stream: &Stream{start: position(start)}, delivered: position(start)}
	g.marks = g.marksAt(g.delivered, repairs)
	g.note(repairs)
	if g.marks != "-r0.20" || g.check() != nil || g.stopsAfter(0, 6) || g.stopsAfter(1, 3) || !g.stopsAfter(1, 4) {
		t.Fatalf("%s, %v", g.marks, g.ahead)
	}
	g.delivered = position(end)
	if got := wantRepaired(t, g.check(), 4).Resume; got != position(end+"-r0.20-r1.10") {
		t.Errorf("resume at %v", got)
	}

	b := Batch{From: position(start + "-r0.20"), To: position(end + "-r0.20")}
	if rest, err := b.Rest(b.From); err != nil || rest.To != b.To {
		t.Errorf("a sink would store %v, %v", rest.To, err)
	}
	if _, err := b.Rest(position(start)); !errors.Is(err, ErrMoved) {
		t.Errorf("a sink from before the repair: %v", err)
	}
	for _, marks := range []string{"-r", "-r0", "-r0.x", "-r00.1", "-r1.1-r0.1", "-r0.1-r0.1", "-r0.-1"} {
		if p, err := ParsePosition(start + marks); err == nil {
			t.Errorf("%s is read as %v", marks, p)
		}
	}
}
