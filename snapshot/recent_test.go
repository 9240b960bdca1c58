package snapshot

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"sync/atomic"
	"testing"

	"github.com/redoubtdb/redoubt/test/testenv"
)

func TestOldSegmentsAreNotListed(t *testing.T) {
	testenv.Extended(t)
	t.Parallel()
	objects := startObjects(t)
	to, err := url.Parse(objects.Endpoint)
	if err != nil {
		t.Fatal(err)
	}
	var listed atomic.Bool // a segment in the middle of the log
	proxy := httputil.NewSingleHostReverseProxy(to)
	proxy.ModifyResponse = func(r *http.Response) error {
		defer r.Body.Close()
		b, err := io.ReadAll(r.Body)
		if bytes.Contains(b, []byte("segments/00000000000000000040-")) {
			listed.Store(true)
		}
		r.Body = io.NopCloser(bytes.NewReader(b))
		return err
	}
	front := httptest.NewServer(proxy)
	defer front.Close()
	objects.Endpoint = front.URL
	w := newWorldOn(t, t.Context(), objects, "testing")
	for range 80 {
		w.seal(w.write("0 APPEND k x").Seq)
	}
	w.write("0 SET k y")
	if w.create("first"); !listed.Swap(false) {
		t.Fatal("the first snapshot has not compared all segments")
	}
	w.seal(w.write("0 SET k z").Seq)
	check := func(what string, err error) {
		t.Helper()
		if listed.Swap(false) || err != nil {
			t.Errorf("%s lists old segments, or fails: %v", what, err)
		}
	}
	_, err = w.load()
	check("a start", err)
	_, err = w.repo.Checker(0).Look(w.ctx, w.log.tail())
	check("the primary's look", err)
	_, err = w.repo.Distance(w.ctx, 0)
	check("whether a snapshot is due", err)
	_, err = w.repo.Reach(w.ctx, 0, w.log)
	check("the reach", err)
	_, err = w.repo.Create(w.ctx, w.options("second"))
	check("a snapshot", err)
	o := w.gcOptions(2)
	o.Quick, o.Retention.For = true, DefaultRetention
	_, err = w.repo.PlanGC(w.ctx, o)
	check("a clean-up", err)
}

// etcd was put back, a second history was sealed far before the newest snapshot, and then the newer
// etcd came back. All from that snapshot on is in order.
func TestForkAmongOldSegments(t *testing.T) {
	t.Parallel()
	w, old := forkedWorld(t)
	if m := w.create("late"); m.Shards[0].LogFrom != 26 {
		t.Fatalf("%+v", m.Shards[0])
	}
	newer, entries := w.backup(), w.log.entries
	w.putBack(old)
	w.seal(w.write("0 SET second history").Seq)
	w.log.entries = entries
	w.putBack(newer)
	w.refused(ErrForked)
}

func TestForeignSnapshotAmongOldSegments(t *testing.T) {
	t.Parallel()
	w, _ := forkedWorld(t)
	w.create("late")
	m, err := w.repo.Show(w.ctx, "common")
	if err != nil {
		t.Fatal(err)
	}
	m.Shards[0].Position.Chain++
	b, err := m.encode()
	w.put(manifestKey("common"), b)
	if err = errors.Join(err, w.repo.CheckHistory(w.ctx, 0, w.log)); !errors.Is(err, ErrForked) {
		t.Errorf("got %v", err)
	}
}
