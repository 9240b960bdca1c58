package etcdfence

import (
	"errors"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/wal"
	"go.etcd.io/etcd/api/v3/mvccpb"
)

func TestPredecessorLeft(t *testing.T) {
	const (
		base = 100
		last = 150 // epoch of the log's last entry
		own  = 2 * time.Second
	)
	const now = time.Minute
	ago := func(d time.Duration) time.Duration { return now - d }
	renewed := func(met time.Duration, r renewal) predecessor { return predecessor{rev: 7, met: met, renewal: r} }
	for _, c := range []struct {
		name string
		p    predecessor
		last int64
		want time.Duration
	}{
		{"killed, its lease has run out", renewed(ago(2100*time.Millisecond), renewal{TTL: 2}), last, 0},
		{"its lease was ended early", renewed(ago(300*time.Millisecond), renewal{TTL: 2}), last, 1700 * time.Millisecond},
		{"its lease was longer than ours", renewed(ago(2*time.Second), renewal{TTL: 5}), last, 3 * time.Second},
		{"it has signed", renewed(ago(0), renewal{TTL: 2, Over: true}), last, 0},
		{"nobody ever led", predecessor{}, 0, 0},
		{"nobody led in this etcd", predecessor{}, base, 0},
		{"lived by its lease, which ended a moment ago", predecessor{vacant: ago(time.Second), vacantEpoch: last}, last, time.Second},
		{"lived by its lease, which was longer than ours", predecessor{vacant: ago(time.Second), vacantEpoch: last, ttl: 5 * time.Second}, last, 4 * time.Second},
		{"lived by its lease, which ended long ago", predecessor{vacant: ago(time.Minute), vacantEpoch: last}, last, 0},
		{"somebody led since nobody did", predecessor{vacant: ago(time.Minute), vacantEpoch: last - 1}, last, own},
		{"nothing known", predecessor{}, last, own},
		{"of a version that writes no renewals", predecessor{plainEpoch: last, vacant: ago(0), vacantEpoch: last}, last, 0},
		{"somebody led after one of such a version", predecessor{plainEpoch: last - 1}, last, own},
		{"one of such a version won and wrote nothing", predecessor{plainEpoch: last + 1}, last, own},
	} {
		if got := c.p.left(now, c.last, base, own); got != c.want {
			t.Errorf("%s: waits %v, want %v", c.name, got, c.want)
		}
	}
}

func TestPredecessorIsMet(t *testing.T) {
	kv := func(rev int64, r renewal) *mvccpb.KeyValue {
		return &mvccpb.KeyValue{ModRevision: rev, Value: []byte(mustJSON(r))}
	}
	var p predecessor
	see := func(asOf int64, kv *mvccpb.KeyValue, at time.Duration) {
		t.Helper()
		if err := p.sees(asOf, kv, at); err != nil {
			t.Fatal(err)
		}
	}
	want := func(rev int64, met time.Duration) {
		t.Helper()
		if p.rev != rev || p.met != met {
			t.Fatalf("revision %d met at %v, want %d at %v", p.rev, p.met, rev, met)
		}
	}
	see(5, kv(5, renewal{TTL: 2}), 10)
	see(8, kv(5, renewal{TTL: 2}), 20) // read again: not written again
	want(5, 10)
	see(9, kv(9, renewal{TTL: 2}), 30)
	see(7, kv(7, renewal{TTL: 2}), 40) // a watch that is behind
	want(9, 30)
	see(10, nil, 50)
	want(0, 50)
	see(9, kv(9, renewal{TTL: 2}), 60) // a read that was overtaken
	want(0, 50)
	if err := p.sees(11, &mvccpb.KeyValue{ModRevision: 11, Value: []byte("x")}, 0); !errors.Is(err, wal.ErrCorrupt) {
		t.Fatalf("damaged renewal: %v", err)
	}
}

// TestHeard: a leader counts as there for a lease after each renewal that was heard of.
func TestHeard(t *testing.T) {
	now := time.Now()
	s := Open(nil, "any", 0, Options{Now: func() time.Time { return now }})
	l, rev := &Leader{TTL: 2}, int64(0)
	hears := func(r renewal) {
		t.Helper()
		rev++
		if err := s.sawRenewal(rev, &mvccpb.KeyValue{ModRevision: rev, Value: []byte(mustJSON(r))}); err != nil {
			t.Fatal(err)
		}
	}
	expect := func(want bool, when string) {
		t.Helper()
		if s.Heard(l) != want {
			t.Errorf("%s: heard of: %v", when, !want)
		}
	}
	expect(false, "at first")
	hears(renewal{TTL: 2})
	expect(true, "after a renewal")
	now = now.Add(3 * time.Second)
	expect(false, "a lease later")
	hears(renewal{TTL: 2})
	expect(true, "after another one")
	hears(renewal{TTL: 2, Over: true})
	expect(false, "after the end of the term")
	l.TTL = 0
	expect(true, "one that writes none")
}
