package snapshot

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/internal/crypto/masterkey"
	"github.com/redoubtdb/redoubt/test/keytest"
	"github.com/redoubtdb/redoubt/test/testenv"
	"github.com/redoubtdb/redoubt/wal"
	"github.com/redoubtdb/redoubt/wal/level"
)

// timeline is a world whose entries an Appender stamps by a clock of the test's.
type timeline struct {
	*world
	rng   *rand.Rand
	now   time.Time     // as everybody but the primary has it
	skew  time.Duration // of the primary's clock
	level int
	key   uint32         // generation that entries are encrypted with; 0: none
	spans [][2]time.Time // when each entry was sent and acknowledged, by the primary's clock
}

func newTimeline(t *testing.T, seed uint64) *timeline {
	l := &timeline{world: newWorld(t), rng: testRand(seed), now: gcNow, level: level.First}
	l.repo.part, l.repo.now = 1<<20, func() time.Time { return l.now }
	return l
}

// tick lets about a millisecond pass, and reads the primary's clock.
func (l *timeline) tick() time.Time {
	l.now = l.now.Add(time.Duration(l.rng.IntN(1500)) * time.Microsecond)
	return l.now.Add(l.skew)
}

func (l *timeline) ok(err error) {
	l.t.Helper()
	if err != nil {
		l.t.Fatal(err)
	}
}

// Append implements wal.Writer.
func (l *timeline) Append(_ context.Context, e *wal.Entry) error {
	kept := *e
	kept.Payload = bytes.Clone(e.Payload) // the appender reuses it
	l.log.entries = append(l.log.entries, &kept)
	l.digest[e.Seq] = l.live.Digest().String()
	return nil
}

func (l *timeline) end() wal.Position {
	if l.log.tail() == 0 {
		return wal.Position{}
	}
	return l.log.entry(l.log.tail()).Position()
}

func (l *timeline) send(n int) {
	for range n {
		sent := l.tick()
		var u wal.Unit
		u.Add(0, []byte("APPEND"), []byte("every"), []byte("x")) // no two states are the same
		randomEffect(l.rng, &u)
		l.ok(wal.EachUnit(u.AppendTo(nil), l.apply.Apply))
		c := wal.AppenderConfig{Now: l.tick, Level: func() int { return l.level }}
		if l.key > 0 {
			c.Encrypter = func() *wal.Encrypter { return l.repo.o.Keys.Shard(0).Encrypter(l.key, l.log.epoch) }
		}
		a := wal.NewAppender(l, l.log.epoch, l.end(), c)
		_, err := a.Add(&u)
		l.ok(errors.Join(err, a.Drain(l.ctx), a.Close()))
		l.spans = append(l.spans, [2]time.Time{sent, l.tick()})
	}
}

// failOver may depose the primary between an upload and its trim.
func (l *timeline) failOver() {
	if was := l.log.sealedAt(); was.Seq < l.log.tail() && l.rng.IntN(2) == 0 {
		l.seal(l.log.tail())
		l.log.sealed = was
	}
	l.log.epoch++
	at := l.tick()
	l.ok(l.Append(l.ctx, l.end().Next(wal.KindEpochOpened, l.log.epoch, at.UnixMilli(), []byte("node"))))
	l.spans = append(l.spans, [2]time.Time{at, at})
}

// upgrade goes to the next format, then to encryption, then to further data keys.
func (l *timeline) upgrade() {
	if l.level < level.Newest {
		l.level++
		return
	}
	if l.key == 0 {
		l.encrypting(keytest.File(l.t))
	}
	l.ok(l.repo.o.Keys.Shard(0).Advance(l.ctx, l.key))
	l.key++
}

// automatic does what a node has done when a snapshot is due.
func (l *timeline) automatic(keep Retention) {
	l.now = l.now.Add(time.Millisecond)
	o := l.options(AutomaticName(0, l.now))
	o.Source = Automated
	_, err := l.repo.Create(l.ctx, o)
	l.ok(err)
	l.cleanUp(GCOptions{Keep: 1, Automated: true, Quick: true, Retention: keep})
}

func (l *timeline) cleanUp(o GCOptions) *Plan {
	l.now = l.now.Add(time.Millisecond)
	o.Heads = map[int]Head{0: l.log}
	p, err := l.repo.PlanGC(l.ctx, o)
	l.ok(err)
	_, err = l.repo.RunGC(l.ctx, p, nil)
	l.ok(err)
	return p
}

func (l *timeline) createAt(name string, at time.Time, seq uint64) (m *Manifest, note string, err error) {
	o := l.options(name)
	o.At, o.UpTo, o.Stepped = at, seq, func(s string) { note = s }
	m, err = l.repo.Create(l.ctx, o)
	return m, note, err
}

// restore checks a moment against what clients have seen, and says what became of it.
func (l *timeline) restore(name string, at time.Time, keep Retention) string {
	reach, err := l.repo.Reach(l.ctx, 0, l.log)
	l.ok(err)
	m, note, err := l.createAt(name, at, 0)
	if errors.Is(err, ErrOutOfReach) {
		promised := !at.Before(reach.Time) || at.After(l.now.Add(-keep.For)) && at.After(l.spans[0][1])
		if promised && !at.After(l.now) || !strings.Contains(err.Error(), reach.String()) {
			l.t.Fatalf("at %v, with a reach of %v: %v\nsealed up to %d, stored: %v", l.now, reach, err, l.log.sealedAt().Seq, l.keys(""))
		}
		return "refused"
	}
	l.ok(err)
	st, err := l.repo.restore(l.ctx, candidate{m, &m.Shards[0]}, l.repo.o.Keyspace, nil)
	l.ok(err)
	defer st.close()
	l.compare(st.ks, st.pos)
	for i, span := range l.spans {
		switch seq := uint64(i + 1); {
		case seq > st.pos.Seq && span[1].Before(at):
			l.t.Fatalf("%v ends with entry %d, and %d was acknowledged at %v", at, st.pos.Seq, seq, span[1])
		case seq <= st.pos.Seq && seq > reach.Seq && !span[0].Before(at) && (note == "" || seq == st.pos.Seq):
			l.t.Fatalf("%v has entry %d, which was sent at %v", at, seq, span[0])
		}
	}
	if fate := l.rng.IntN(10); fate > 0 { // others stay, in the way of what follows
		if fate < 3 {
			l.cleanUp(GCOptions{Keep: 2, Automated: true, Quick: true, Retention: keep})
		}
		l.ok(l.repo.Remove(l.ctx, name))
	}
	if note != "" {
		return "stepped"
	}
	return "exact"
}

func TestRandomMoments(t *testing.T) {
	testenv.Extended(t)
	t.Parallel()
	for seed := range uint64(testenv.Rounds(t, 1)) {
		seed += testenv.Seed(t, 0)
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			l, keep, seen := newTimeline(t, seed), Retention{For: 6 * time.Hour}, map[string]int{}
			for step := 0; seen["exact"]+seen["stepped"] < 50 || seen["refused"] == 0 || seen["stepped"] == 0 || l.key < 2; step++ {
				if step == 500 {
					t.Fatalf("only %v", seen)
				}
				l.send(1 + l.rng.IntN(10))
				if l.rng.IntN(3) == 0 {
					l.skew = time.Duration(l.rng.IntN(240)-120) * time.Minute
				}
				if l.rng.IntN(3) == 0 {
					l.failOver()
				}
				if step%5 == 4 {
					l.upgrade()
				}
				if l.rng.IntN(3) > 0 {
					l.seal(l.log.tail())
				}
				l.send(l.rng.IntN(5))
				if l.rng.IntN(3) == 0 {
					l.automatic(keep)
				}
				l.now = l.now.Add(time.Duration(l.rng.IntN(90)) * time.Minute)
				for i := range 2 {
					near := l.spans[max(0, len(l.spans)-1-l.rng.IntN(120))][l.rng.IntN(2)]
					at := near.Truncate(time.Millisecond).Add(time.Duration(l.rng.IntN(3)) * time.Millisecond)
					seen[l.restore(fmt.Sprintf("at-%d-%d", step, i), at, keep)]++
				}
				if step%3 == 0 {
					l.goOn(l.mustLoad())
				}
			}
			if begin, err := l.repo.shardLog(0, l.log).begin(l.ctx); err != nil || begin == 1 || l.key < 2 {
				t.Errorf("the log begins with entry %d (%v), under data key %d", begin, err, l.key)
			}
			t.Log(seen)
		})
	}
}

func TestSteppedClockOffersEntries(t *testing.T) {
	t.Parallel()
	l := newTimeline(t, 1)
	for _, skew := range []time.Duration{-time.Hour, 0, -time.Hour, 0} {
		l.skew = skew
		l.send(3)
		l.seal(l.log.tail() - 1)
	}
	m, note, err := l.createAt("s", gcNow.Add(-time.Minute), 0)
	if err != nil || m.Shards[0].Position.Seq != 9 || !strings.Contains(note, "--at-seq 3 ") || !strings.Contains(note, "--at-seq 9 ") {
		t.Errorf("%+v, %v: %s", m, err, note)
	}
}

func TestRefusalsNameTheRange(t *testing.T) {
	t.Parallel()
	l := newTimeline(t, 1)
	l.send(5)
	l.seal(5)
	l.automatic(Retention{})
	l.now = l.now.Add(time.Hour)
	l.send(5)
	reach, err := l.repo.Reach(l.ctx, 0, nil)
	l.ok(err)
	for _, p := range []point{{seq: 4}, {seq: 11}, {at: reach.Time.Add(-time.Millisecond)}, {at: l.now.Add(time.Second)}} {
		_, _, err := l.createAt("s", p.at, p.seq)
		if !errors.Is(err, ErrOutOfReach) || !strings.Contains(err.Error(), "(entry 5) to ") || !strings.HasSuffix(err.Error(), "(entry 10)") {
			t.Errorf("%v: %v", p, err)
		}
	}
	if m, _, err := l.createAt("s", reach.Time, 0); err != nil || m.Shards[0].Position.Seq != 5 {
		t.Errorf("the first moment of the range: %+v, %v", m, err)
	}
}

// Not even when the primary's clock was ahead.
func TestOldMomentIsNotTheNewestSnapshot(t *testing.T) {
	t.Parallel()
	l := newTimeline(t, 1)
	l.skew = time.Hour
	l.send(10)
	l.seal(10)
	l.create("whole")
	l.now = l.now.Add(time.Minute)
	_, _, err := l.createAt("old", time.Time{}, 3)
	l.ok(err)
	for _, automated := range []bool{false, true} {
		if p := l.cleanUp(GCOptions{Keep: 1, Automated: automated}); len(p.Remove) > 0 || p.Keep[0].Name != "whole" {
			t.Errorf("%+v", p)
		}
	}
	if got, left := l.mustLoad().Snapshot.Name, l.keys("shards/"); got != "whole" || len(left) > 0 {
		t.Errorf("loaded %s, left %v", got, left)
	}
}

func TestImportFromAnotherCluster(t *testing.T) {
	t.Parallel()
	l, key := newTimeline(t, 1), keytest.File(t)
	l.send(10)
	l.create("plain")
	l.encrypting(key)
	l.ok(l.repo.o.Keys.Shard(0).Advance(l.ctx, 0))
	before := l.keys("")
	for seq, from := range map[uint64]*Origin{10: {Repo: l.repo, Snapshot: "plain"}, 4: {Repo: l.repo, Head: l.log, UpTo: 4}} {
		in, err := newWorld(t).repo.Import(l.ctx, ImportOptions{From: from})
		if err != nil || in.Manifest.Shards[0].Digest != l.digest[seq] {
			t.Errorf("entry %d: %+v, %v", seq, in, err)
		}
	}
	_, err := newWorld(t).repo.Import(l.ctx, ImportOptions{From: &Origin{Repo: Open(l.store, "testing", Options{}), Snapshot: "plain"}})
	if !errors.Is(err, masterkey.ErrMissing) {
		t.Errorf("without the key: %v", err)
	}
	if after := l.keys(""); !slices.Equal(before, after) {
		t.Errorf("it had %v, and has %v", before, after)
	}
}
