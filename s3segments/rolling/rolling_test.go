package rolling

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/test/badobjects"
	"github.com/redoubtdb/redoubt/test/bubble"
	"github.com/redoubtdb/redoubt/test/sim/fabric"
	"github.com/redoubtdb/redoubt/test/sim/mems3"
)

const name = "beats/0000000001.json"

type bucket struct {
	*s3segments.Store
	t        *testing.T
	server   mems3.Server
	versions badobjects.Versions
	noDelete bool
	writes   int
}

func withBucket(t *testing.T, limit int, test func(*testing.T, *bucket)) {
	bubble.Test(t, func(t *testing.T) {
		network, b := fabric.New(1), &bucket{t: t}
		defer network.Close()
		cfg := b.server.Config(network.Host("client"), "")
		b.versions.Next, b.versions.Limit = cfg.Transport, limit
		cfg.Transport = badobjects.Func(func(r *http.Request) (*http.Response, error) {
			if b.noDelete && r.URL.Query().Has("delete") {
				return badobjects.Refuse(r, http.StatusForbidden, "AccessDenied"), nil
			}
			return b.versions.RoundTrip(r)
		})
		var err error
		b.Store, err = s3segments.OpenStore(t.Context(), cfg)
		b.must(err)
		test(t, b)
	})
}

func (b *bucket) must(err error) {
	b.t.Helper()
	if err != nil {
		b.t.Fatal(err)
	}
}

func (b *bucket) keys() (keys []string) {
	b.must(b.List(b.t.Context(), "", func(o s3segments.ObjectInfo) error { keys = append(keys, o.Key); return nil }))
	return keys
}

type (
	writeFunc = func(context.Context, []byte) error
	readFunc  = func(context.Context) ([]byte, error)
)

func (b *bucket) writer() writeFunc { return NewWriter(b.Store, name, Options{}).Write }

func (b *bucket) read(ctx context.Context) ([]byte, error) { return Read(ctx, b.Store, name) }

// Earlier releases write and read like this.
func (b *bucket) writeFirst(ctx context.Context, body []byte) error {
	return b.Put(ctx, name, body, s3segments.PutOptions{})
}
func (b *bucket) readFirst(ctx context.Context) ([]byte, error) { return b.Get(ctx, name) }
func (b *bucket) readLast(ctx context.Context) ([]byte, error) {
	keys := b.keys()
	return b.Get(ctx, keys[len(keys)-1])
}

// beat writes n values, each of which all readers must see.
func (b *bucket) beat(n int, write writeFunc, readers ...readFunc) {
	b.t.Helper()
	for range n {
		time.Sleep(5 * time.Second)
		b.writes++
		b.must(write(b.t.Context(), fmt.Append(nil, b.writes)))
		for i, read := range readers {
			if got, err := read(b.t.Context()); string(got) != fmt.Sprint(b.writes) {
				b.t.Fatalf("reader %d got %q after write %d: %v; the keys are %q", i, got, b.writes, err, b.keys())
			}
		}
	}
}

func TestVersionsAreBounded(t *testing.T) {
	withBucket(t, 1000, func(t *testing.T, b *bucket) {
		b.beat(2*WritesPerKey-5, b.writer(), b.read, b.readLast)
		for range WritesPerKey + 50 { // the count survives restarts
			b.beat(1, b.writer())
		}
		const want = "beats/0000000001-0000000002.json beats/0000000001-0000000003.json"
		if got := strings.Join(b.keys(), " "); got != want || b.versions.Most() > WritesPerKey+2*overlap {
			t.Errorf("up to %d versions of %s", b.versions.Most(), got)
		}
		before := b.server.Requests()
		if b.beat(24, b.writer()); b.server.Requests()-before != 28 {
			t.Errorf("%d requests in two minutes", b.server.Requests()-before)
		}
	})
}

func TestEarlierReleaseWritesAgain(t *testing.T) {
	for _, noDelete := range []bool{false, true} {
		withBucket(t, 1000, func(t *testing.T, b *bucket) {
			b.noDelete = noDelete
			write := b.writer()
			b.beat(WritesPerKey-2, write)
			for range 3 {
				b.beat(overlap, write, b.read, b.readLast)
				b.beat(2, b.writeFirst, b.read, b.readLast)
			}
		})
	}
}

func TestFullKeyIsLeft(t *testing.T) {
	for _, noDelete := range []bool{false, true} {
		withBucket(t, 5, func(t *testing.T, b *bucket) {
			b.beat(5, b.writeFirst)
			if b.noDelete = noDelete; noDelete {
				b.beat(20, b.writer(), b.read)
			} else {
				b.beat(20, b.writer(), b.read, b.readLast)
			}
		})
	}
}

// To an earlier release, a listed heartbeat that has vanished means that no server runs.
func TestListedKeyOutlastsTheMove(t *testing.T) {
	withBucket(t, 1000, func(t *testing.T, b *bucket) {
		write := b.writer()
		b.beat(WritesPerKey, write)
		l, err := List(t.Context(), b.Store, "")
		b.must(err)
		b.beat(overlap, write, b.readFirst)
		b.beat(overlap+1, write, func(ctx context.Context) ([]byte, error) { return l.Read(ctx, name) })
	})
}

func TestConcurrentWritersShareTheirKeys(t *testing.T) {
	withBucket(t, 1000, func(t *testing.T, b *bucket) {
		first, second := b.writer(), b.writer()
		b.beat(WritesPerKey-20, first)
		for range 40 {
			b.beat(1, first)
			b.must(second(t.Context(), nil))
		}
		b.beat(2, first, b.read)
		if keys := b.keys(); len(keys) != 1 {
			t.Errorf("the keys are %q", keys)
		}
	})
}

func TestNotice(t *testing.T) {
	withBucket(t, 1000, func(t *testing.T, b *bucket) {
		write := NewWriter(b.Store, name, Options{Notice: []byte("moved")}).Write
		b.beat(WritesPerKey, write)
		b.beat(4*overlap, write, b.read)
		if got, err := b.readFirst(t.Context()); string(got) != "moved" || b.versions.Most() != WritesPerKey+overlap+1 {
			t.Errorf("the first key has %q (%v) and %d versions", got, err, b.versions.Most())
		}

		// A writer without a notice deletes it.
		write = b.writer()
		var poller Poller
		b.beat(overlap, write, func(ctx context.Context) ([]byte, error) { return poller.Read(ctx, b.Store, name) })
		if keys := b.keys(); len(keys) != 1 {
			t.Errorf("the keys are %q", keys)
		}
	})
}

func TestPollerFollowsTheValue(t *testing.T) {
	withBucket(t, 3, func(t *testing.T, b *bucket) {
		var p Poller
		b.beat(10, b.writer(), func(ctx context.Context) ([]byte, error) { return p.Read(ctx, b.Store, name) })
	})
}

func TestSparingWriterAndPollerFollowMoves(t *testing.T) {
	withBucket(t, 1000, func(t *testing.T, b *bucket) {
		write, p := NewWriter(b.Store, name, Options{CountEvery: 24 * time.Hour}).Write, Poller{Repeats: 2}
		poll := func(ctx context.Context) (body []byte, err error) {
			for range 1 + p.Repeats {
				body, err = p.Read(ctx, b.Store, name)
			}
			return body, err
		}
		b.beat(WritesPerKey+3*overlap, write, b.read, poll)
		b.beat(WritesPerKey, b.writer(), poll)
		b.beat(overlap, write, b.read, poll)
	})
}
