package s3segments

import (
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/test/badobjects"
	"github.com/redoubtdb/redoubt/wal"
)

func TestClassify(t *testing.T) {
	t.Parallel()
	for want, errs := range map[Fault][]error{
		FaultNone:       {nil},
		FaultOutage:     {errBody, errNoAnswer, errors.Join(wal.ErrNewerFormat, ErrNotFound)},
		FaultUnreadable: {&UnreadableError{}, errors.Join(ErrNotFound, &UnreadableError{})},
		FaultDamaged:    {ErrNotFound, ErrDamaged, wal.ErrCorrupt, &DamagedError{Err: wal.ErrChain}},
	} {
		for _, err := range errs {
			if got := Classify(err); got != want {
				t.Errorf("%v: fault %d, want %d", err, got, want)
			}
		}
	}
}

func TestUnreadableObjectNeedsAWitness(t *testing.T) {
	t.Parallel()
	cfg, network := startS3(t), &faults{next: &http.Transport{}}
	t.Cleanup(network.CloseIdleConnections)
	bad := &badobjects.Transport{Next: network}
	cfg.Transport, cfg.Attempts = bad, 3
	s, entries := openStore(t, cfg), history(wal.Position{}, 1, 10, small)
	putSegment(t, s, wal.Position{}, 1, entries)
	key := putSegment(t, s, wal.Position{}, 2, entries)
	expect := func(when string, want Fault) {
		t.Helper()
		_, err := s.Get(t.Context(), key)
		if _, outage := s.Outage(); Classify(err) != want || outage != (want == FaultOutage) || errors.Is(err, io.ErrUnexpectedEOF) {
			t.Fatalf("%s: fault %d, want %d; outage %t: %v", when, Classify(err), want, outage, err)
		}
	}
	for _, f := range badobjects.All {
		bad.Break(key, f)
		expect(string(f), FaultUnreadable)
		network.hook = func(string, string) {
			if _, outage := s.Outage(); outage {
				t.Errorf("%s: a known unreadable object has begun an outage", f)
			}
		}
		if _, _, err := collect(NewShard(s, 0), wal.Position{}, 10); err != nil {
			t.Errorf("%s: the other segment was not read instead: %v", f, err)
		}
		if network.hook = nil; f != badobjects.Archived {
			bad.Break("", f)
			expect(string(f)+" for all objects", FaultOutage)
		}
		bad.Heal()
		expect("after "+string(f), FaultNone)
	}

	bad.Break("", badobjects.Unavailable)
	network.hook = func(_, path string) {
		if !strings.HasSuffix(path, key) {
			bad.Heal()
		}
	}
	expect("an outage that ends before the witness is read", FaultNone)
}
