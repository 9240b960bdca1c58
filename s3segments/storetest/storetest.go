// Package storetest checks that an S3 service provides the guarantees that package s3segments relies on. The
// suite runs against the embedded endpoint, or any other that a test supplies.
package storetest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/s3segments/conformance"
	"github.com/redoubtdb/redoubt/wal"
)

// Run runs the suite against the bucket that c names. It writes below
// clusters of its own and deletes what it wrote.
func Run(t *testing.T, c s3segments.Config) {
	for name, test := range map[string]func(*testing.T, *s3segments.Store){
		"Conformance":        conforms,
		"EdgeCases":          edgeCases,
		"Ranges":             ranges,
		"Spill":              spill,
		"SegmentsReadBack":   segmentsReadBack,
		"MissingIsNotAnswer": missing,
	} {
		t.Run(name, func(t *testing.T) {
			c := c
			c.Cluster = fmt.Sprintf("storetest-%d", rand.Uint64())
			s, err := s3segments.OpenStore(t.Context(), c)
			if err != nil {
				t.Fatal(err)
			}
			defer s.Close()
			if err := s.Check(t.Context()); err != nil {
				t.Fatal(err)
			}
			test(t, s)
			cleanUp(t, s)
		})
	}
}

func cleanUp(t *testing.T, s *s3segments.Store) {
	keys := list(t, s, "")
	if err := s.Delete(t.Context(), keys...); err != nil {
		t.Errorf("clean up: %v", err)
	}
	if left := list(t, s, ""); len(left) != 0 {
		t.Errorf("left after deleting everything: %v", left)
	}
}

func list(t *testing.T, s *s3segments.Store, prefix string) (keys []string) {
	t.Helper()
	err := s.List(t.Context(), prefix, func(o s3segments.ObjectInfo) error {
		keys = append(keys, o.Key)
		return nil
	})
	if err != nil {
		t.Fatalf("list %q: %v", prefix, err)
	}
	return keys
}

func put(t *testing.T, s *s3segments.Store, key string, body []byte) {
	t.Helper()
	if err := s.Put(t.Context(), key, body, s3segments.PutOptions{}); err != nil {
		t.Fatal(err)
	}
}

func randomBytes(n int) []byte {
	b := make([]byte, n)
	r := rand.NewChaCha8([32]byte{byte(n)})
	_, _ = r.Read(b) // never fails
	return b
}

// conforms leaves out the check of late deletions, because stand-ins verify no signature.
func conforms(t *testing.T, s *s3segments.Store) {
	checks := slices.DeleteFunc(slices.Clone(conformance.All), func(c conformance.Check) bool {
		return c.Name == "late-delete" || testing.Short() && (c.Name == "pages" || c.Name == "many-races" || c.Name == "large-race")
	})
	for c, err := range conformance.Run(t.Context(), s, checks) {
		if err != nil {
			t.Errorf("%s: %v", c.Name, err)
		}
	}
	if left := list(t, s, ""); len(left) != 0 {
		t.Errorf("the check has left %v", left)
	}
}

func edgeCases(t *testing.T, s *s3segments.Store) {
	o := s3segments.PutOptions{IfNoneMatch: true, Metadata: map[string]string{"prev-chain": "ff", "keys": "12"}}
	for _, want := range []error{nil, s3segments.ErrExists} {
		if err := s.Put(t.Context(), "k", []byte("the same bytes"), o); !errors.Is(err, want) {
			t.Errorf("put: %v, want %v", err, want)
		}
	}
	if info, err := s.Head(t.Context(), "k"); err != nil || info.Key != "k" || !maps.Equal(info.Metadata, o.Metadata) || info.ETag == "" || info.LastModified.IsZero() {
		t.Errorf("head: %+v, %v", info, err)
	}
	put(t, s, "l", nil)
	stop, calls := errors.New("stop"), 0
	if err := s.List(t.Context(), "", func(s3segments.ObjectInfo) error { calls++; return stop }); err != stop || calls != 1 {
		t.Errorf("list with an error of fn: %v after %d calls", err, calls)
	}
	if err := s.Delete(t.Context()); err != nil {
		t.Errorf("delete of nothing: %v", err)
	}
}

func ranges(t *testing.T, s *s3segments.Store) {
	put(t, s, "digits", []byte("0123456789"))
	for _, tt := range []struct {
		offset, n int64
		want      string
	}{{0, 1, "0"}, {3, 4, "3456"}, {8, 100, "89"}, {10, 1, ""}, {99, 5, ""}, {0, 0, ""}} {
		got, err := s.GetRange(t.Context(), "digits", tt.offset, tt.n)
		if err != nil || string(got) != tt.want {
			t.Errorf("%d bytes from %d: %q, %v; want %q", tt.n, tt.offset, got, err, tt.want)
		}
	}
}

func missing(t *testing.T, s *s3segments.Store) {
	_, err := s.Get(t.Context(), "never-was")
	_, rerr := s.GetRange(t.Context(), "never-was", 0, 1)
	_, herr := s.Head(t.Context(), "never-was")
	for _, err := range []error{err, rerr, herr} {
		if !errors.Is(err, s3segments.ErrNotFound) {
			t.Errorf("got %v", err)
		}
	}
	if o, away := s.Outage(); away {
		t.Errorf("a missing object counts as an outage: %+v", o)
	}
}

func spill(t *testing.T, s *s3segments.Store) {
	shard := s3segments.NewShard(s, 3)
	e := wal.Position{Seq: 41, Epoch: 7, Chain: 9}.Next(wal.KindEffects, 7, 1, randomBytes(2<<20))
	ref, err := shard.Spill(t.Context(), e)
	if err != nil {
		t.Fatal(err)
	}
	again, err := shard.Spill(t.Context(), e)
	if err != nil || again != ref {
		t.Errorf("spilled again: %+v, %v; first %+v", again, err, ref)
	}
	other := wal.Position{Seq: 41, Epoch: 7, Chain: 9}.Next(wal.KindEffects, 7, 1, []byte("other"))
	if _, err := shard.Spill(t.Context(), other); !errors.Is(err, s3segments.ErrExists) {
		t.Errorf("another entry in its place: %v", err)
	}
	logged, err := wal.Decode(wal.EncodeRef(nil, e, ref))
	if err != nil {
		t.Fatal(err)
	}
	got, err := wal.Resolve(t.Context(), logged, shard)
	if err != nil || !bytes.Equal(got.Payload, e.Payload) {
		t.Errorf("resolved: %v", err)
	}
	infos, err := shard.ListSpills(t.Context())
	if err != nil || len(infos) != 1 || infos[0].Seq != 42 || infos[0].Epoch != 7 || infos[0].Key != ref.Key {
		t.Errorf("listed: %+v, %v", infos, err)
	}
}

func segmentsReadBack(t *testing.T, s *s3segments.Store) {
	shard := s3segments.NewShard(s, 0)
	head := &memHead{}
	var pos wal.Position
	for i := range 3000 {
		e := pos.Next(wal.KindEffects, 5, int64(i), randomBytes(i%700))
		head.entries = append(head.entries, e)
		pos = e.Position()
	}
	sealer := s3segments.NewSealer(s3segments.SealerConfig{Shard: shard, Head: head, Epoch: 5, Size: 200_000, Age: time.Hour})
	ended := make(chan error, 1)
	ctx, cancel := context.WithCancel(t.Context())
	go func() { ended <- sealer.Run(ctx) }()
	sealer.Committed(pos, 1_000_000)
	if err := sealer.SealNow(t.Context()); err != nil {
		t.Fatal(err)
	}
	cancel()
	<-ended
	infos, err := shard.List(t.Context())
	if err != nil || len(infos) < 5 {
		t.Fatalf("%d segments, %v", len(infos), err)
	}
	next := 0
	end, err := shard.Read(t.Context(), wal.Position{}, pos.Seq, func(e *wal.Entry) error {
		if want := head.entries[next]; e.Position() != want.Position() || !bytes.Equal(e.Payload, want.Payload) {
			return fmt.Errorf("entry %d is %v", want.Seq, e.Position())
		}
		next++
		return nil
	})
	if err != nil || end != pos || next != len(head.entries) {
		t.Errorf("read %d entries up to %v, %v", next, end, err)
	}
}
