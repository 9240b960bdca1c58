package snapshot

import (
	"context"
	"errors"
	"io"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/wal"
	"github.com/redoubtdb/redoubt/wal/level"
)

// memory is what a node that has applied everything gives away.
func (w *world) memory(name string) NodeOptions {
	at := w.log.entry(w.log.tail()).Position()
	return NodeOptions{
		Name: name, Shard: w.options(name).Shards[0], TempDir: w.t.TempDir(),
		Read: func(_ context.Context, out io.Writer) (Shard, error) {
			return WriteMemory(out, w.live, at, level.First, time.UnixMilli(1_700_000_000_000), time.Now(), func() bool { return true })
		},
	}
}

func TestMemoryMakesUpForALostSegment(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.writeRandom(testRand(1), 300)
	w.seal(100)
	w.seal(200)
	w.delete(w.segments()[0].Key)
	if _, err := w.repo.Create(w.ctx, w.options("usual")); !errors.Is(err, s3segments.ErrMissing) {
		t.Fatalf("create from object storage: %v", err)
	}
	m, err := w.repo.CreateFromNode(w.ctx, w.memory("saved"))
	if err != nil {
		t.Fatal(err)
	}
	if got, want := wal.Position(m.Shards[0].Position), w.log.entry(300).Position(); got != want {
		t.Errorf("it stands at %v, want %v", got, want)
	}
	if _, err := w.repo.Verify(w.ctx, "saved", VerifyOptions{}); err != nil {
		t.Error(err)
	}
	w.writeRandom(testRand(2), 50)
	w.seal(320)
	w.goOn(w.mustLoad())
}

func TestMemoryThatIsNotWhatItSaysIsNotPublished(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.writeRandom(testRand(3), 50)
	spoiled := func(change func(*Shard)) error {
		o := w.memory("bad")
		read := o.Read
		o.Read = func(ctx context.Context, out io.Writer) (Shard, error) {
			s, err := read(ctx, out)
			change(&s)
			return s, err
		}
		_, err := w.repo.CreateFromNode(w.ctx, o)
		return err
	}
	if err := spoiled(func(s *Shard) { s.Digest = w.digest[49] }); !errors.Is(err, ErrNotRestorable) {
		t.Errorf("another digest: %v", err)
	}
	if err := spoiled(func(s *Shard) { s.Position.Seq++ }); !errors.Is(err, ErrNotRestorable) {
		t.Errorf("another position than the file says: %v", err)
	}
	if got := w.keys(prefix); len(got) > 0 {
		t.Errorf("left behind: %q", got)
	}
}

// A node that is behind a second hole is better than none, and it is said.
func TestMemoryBeforeAnotherHole(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.sealedLog(2)
	o := w.memory("early")
	w.live = newReplay(*w.live.Config()).ks // what is read was read before
	o.Read = func(_ context.Context, out io.Writer) (Shard, error) {
		l, err := w.repo.LoadTo(w.ctx, o.Shard, 4)
		if err != nil {
			return Shard{}, err
		}
		return WriteMemory(out, l.Keyspace, l.Position, l.Level, time.Time{}, time.Now(), func() bool { return true })
	}
	w.apply = newReplayer(w.live)
	w.sealedLog(2)
	w.delete(w.segments()[2].Key)
	m, err := w.repo.CreateFromNode(w.ctx, o)
	var missing *s3segments.MissingError
	if m == nil || !errors.As(err, &missing) || missing.From != 5 || missing.To != 6 {
		t.Fatalf("%v, %v", m, err)
	}
	if _, err := w.repo.Show(w.ctx, "early"); err != nil {
		t.Error(err)
	}
}
