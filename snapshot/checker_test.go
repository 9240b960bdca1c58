package snapshot

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/redoubtdb/redoubt/s3segments"
)

// lookAt is what a Checker says of everything that is sealed, "" for nothing.
func (w *world) lookAt(c *Checker) string {
	w.t.Helper()
	loss, err := c.Look(w.ctx, w.log.sealedAt().Seq)
	if err != nil {
		w.t.Fatal(err)
	}
	if loss == nil {
		return ""
	}
	return loss.String()
}

// sealedLog writes n segments of two entries each.
func (w *world) sealedLog(n int) {
	w.t.Helper()
	for range n {
		w.write("0 SET a 1")
		w.seal(w.write("0 INCRBY a 1").Seq)
	}
}

func (w *world) segments() []s3segments.SegmentInfo {
	w.t.Helper()
	infos, err := w.shard.List(w.ctx)
	if err != nil {
		w.t.Fatal(err)
	}
	return infos
}

// wantLoss compares what is said with what a node that starts meets.
func (w *world) wantLoss(c *Checker, want string) {
	w.t.Helper()
	if got := w.lookAt(c); got != want {
		w.t.Fatalf("the checker says %q, want %q", got, want)
	}
	_, err := w.load()
	if lost := err != nil; lost != (want != "") {
		w.t.Fatalf("a node that loads gets %v, the checker says %q", err, want)
	}
}

func TestCheckerFindsWhatANodeWouldMiss(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	c := w.repo.Checker(0)
	w.wantLoss(c, "")
	w.sealedLog(4)
	w.wantLoss(c, "")
	first := w.segments()

	w.delete(first[0].Key, first[2].Key)
	w.wantLoss(c, "entries 1 to 2, 5 to 6 are missing from the segments after the start of the log")
	body := []byte("of other entries")
	if err := w.store.Put(w.ctx, first[0].Key, body, s3segments.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	if got, want := w.lookAt(c), "entries 5 to 6 are missing from the segments after the start of the log"; got != want {
		t.Fatalf("the checker says %q, want %q", got, want)
	}
}

func TestCheckerGoesByTheNewestWholeSnapshot(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	c := w.repo.Checker(0)
	w.sealedLog(2)
	w.create("old")
	w.sealedLog(2)
	w.create("new")
	w.sealedLog(1)
	segments := w.segments()

	w.delete(segments[0].Key, segments[3].Key)
	w.wantLoss(c, "") // both snapshots hold the one, the newer one both
	w.delete("snapshots/new/0000.rdb")
	w.wantLoss(c, "entries 7 to 8 are missing from the segments after snapshot old")
	w.delete("snapshots/old/manifest.json")
	w.wantLoss(c, "entries 1 to 2, 7 to 8 are missing from the segments after the start of the log")
}

// interrupted does something before the next request that lists segments.
type interrupted struct {
	http.RoundTripper
	do atomic.Pointer[func()]
}

func (i *interrupted) RoundTrip(r *http.Request) (*http.Response, error) {
	if strings.HasSuffix(r.URL.Query().Get("prefix"), "/segments/") {
		if do := i.do.Swap(nil); do != nil {
			(*do)()
		}
	}
	return i.RoundTripper.RoundTrip(r)
}

// A clean-up behind a snapshot that was not there yet when snapshots were listed.
func TestCheckerLooksAgain(t *testing.T) {
	t.Parallel()
	config := startObjects(t)
	i := &interrupted{RoundTripper: &http.Transport{}}
	config.Transport = i
	w := newWorldOn(t, t.Context(), config, "testing")
	c := w.repo.Checker(0)
	w.sealedLog(3)
	cleanUp := func() {
		w.create("new")
		w.delete(w.segments()[0].Key)
	}
	i.do.Store(&cleanUp)
	w.wantLoss(c, "")
	if i.do.Load() != nil || len(w.segments()) != 2 {
		t.Error("nothing was cleaned up meanwhile")
	}
}

func TestCheckerReadsEverySegmentInTurn(t *testing.T) {
	t.Parallel()
	w := newWorldOn(t, t.Context(), startObjects(t), "testing") // its modification times are finer than seconds
	c := w.repo.Checker(0)
	w.sealedLog(3)
	w.wantLoss(c, "")
	var order []string
	inner := c.check
	c.check = func(ctx context.Context, s s3segments.SegmentInfo) error {
		order = append(order, fmt.Sprint(s.First))
		return inner(ctx, s)
	}
	read := func(n int) string {
		t.Helper()
		order = nil
		for range n {
			if err := c.ReadOne(w.ctx); err != nil {
				t.Fatal(err)
			}
		}
		return strings.Join(order, " ")
	}
	if got := read(4); got != "1 3 5 1" {
		t.Errorf("read %s", got)
	}
	// One that was changed comes first, and counts as missing from then on.
	damaged := w.segments()[2]
	w.change(damaged.Key, flip(-40))
	w.lookAt(c)
	if got := read(1); got != "5" {
		t.Errorf("read %s", got)
	}
	w.wantLoss(c, "entries 5 to 6 are missing from the segments after the start of the log; damaged: "+damaged.Key)
	// Once it is put back, it is read again.
	w.change(damaged.Key, flip(-40))
	w.lookAt(c)
	if got := read(1); got != "5" {
		t.Errorf("read %s", got)
	}
	w.wantLoss(c, "")
}

func TestCheckerWithoutObjectStorageSaysNothing(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	c := w.repo.Checker(0)
	w.sealedLog(1)
	ctx, cancel := context.WithCancel(w.ctx)
	cancel()
	if loss, err := c.Look(ctx, 2); loss != nil || !errors.Is(err, context.Canceled) {
		t.Errorf("%v, %v", loss, err)
	}
}
