package pairing

import (
	"bytes"
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/wal"
)

// The samples are stored data, and must never change.
func TestStoredRecords(t *testing.T) {
	samples, err := os.ReadFile("testdata/records-1.jsonl")
	if err != nil {
		t.Fatal(err)
	}
	var r *Record
	for line := range bytes.Lines(samples) {
		if r, err = Decode(line); err != nil {
			t.Fatal(err)
		}
		if again, err := r.Encode(); err != nil || !bytes.Equal(again, line) {
			t.Errorf("%s is written as %s (%v)", line, again, err)
		}
	}
	if !r.In(TakingOver) || !r.Forced || r.point(2).Position() != (wal.Position{Seq: 9, Epoch: 8, Chain: 6}) {
		t.Errorf("the last sample is read as %+v", r)
	}
}

func TestDecodeRefuses(t *testing.T) {
	for text, want := range map[string]error{
		``:             wal.ErrCorrupt,
		`{"format":1}`: wal.ErrCorrupt,
		`{"format":1,"number":1,"generation":1,"region":"a","peer":"b","phase":"resting"}`: wal.ErrCorrupt,
		`{"number":"one","format":2}`: wal.ErrNewerFormat,
	} {
		if _, err := Decode([]byte(text)); !errors.Is(err, want) {
			t.Errorf("%s: got %v, want %v", text, err, want)
		}
	}
}

func TestPair(t *testing.T) {
	primary, standby, err := Pair(Side{NewID: "a", Store: "east"}, Side{NewID: "b", Store: "west"}, modelNow)
	if err != nil || !primary.PairedWith(standby) {
		t.Fatalf("got %+v, %+v, %v", primary, standby, err)
	}
	for want, sides := range map[string][2]Side{
		"already has a standby":  {{Record: primary}, {Store: "north"}},
		"belongs to a standby":   {{Record: standby}, {Store: "north"}},
		"switchover is in":       {{Record: primary.next(Switching, modelNow)}, {Store: "west"}},
		"that is not a standby ": {{}, {Record: primary.detach(modelNow)}},
	} {
		if _, _, err := Pair(sides[0], sides[1], modelNow); !errors.Is(err, ErrRefused) || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}

	// The standby is promoted, and gets a standby of its own before the old primary region returns.
	promoted := standby.next(Promoted, modelNow)
	promoted.Generation++
	repaired, _, err := Pair(Side{Record: promoted.detach(modelNow)}, Side{NewID: "c", Store: "north"}, modelNow)
	if err != nil {
		t.Fatal(err)
	}
	steps := Next(View{Own: primary, Peer: repaired, Shards: []Shard{{Mode: ModeWriting}}}).Steps
	if len(steps) != 1 || steps[0].Op != Fence || Copies(primary, repaired) {
		t.Errorf("the old primary region does not stop: %+v", steps)
	}
}

func TestPromotionReadsTheWholeBucket(t *testing.T) {
	own := &Record{Number: 2, Generation: 2, Phase: Promoting}
	for range maxRetries {
		own = Next(View{Own: own, Unread: true, Shards: []Shard{{Mode: ModeFrozen, Tag: own.Tag()}}}).Steps[0].Record
		if !own.In(Promoting) {
			t.Fatalf("got %+v with entries left to read", own)
		}
	}
	if own = Next(View{Own: own, Unread: true, Shards: []Shard{{Mode: ModeFrozen, Tag: own.Tag()}}}).Steps[0].Record; !own.In(TakingOver) {
		t.Errorf("entries that cannot be read block the promotion: %+v", own)
	}
}

func TestStandbyIsReadyOnlyWithTheSameShardsCaughtUp(t *testing.T) {
	primary, standby, _ := Pair(Side{NewID: "a"}, Side{NewID: "b"}, modelNow)
	switching := primary.next(Switching, modelNow)
	switching.Points = []Point{{Seq: 5}}
	caughtUp := Shard{Mode: ModeFollowing, Led: true, Applied: 5}
	for name, shards := range map[string][]Shard{
		"ready":         {caughtUp},
		"behind":        {{Mode: ModeFollowing, Led: true, Applied: 4}},
		"no leader":     {{Mode: ModeFollowing, Applied: 5}},
		"removed shard": {caughtUp, {Point: Point{Shard: 1}, Mode: ModeFollowing}},
	} {
		if p := Next(View{Own: standby, Peer: switching, Shards: shards}); (len(p.Steps) > 0) != (name == "ready") {
			t.Errorf("%s: %+v", name, p)
		}
	}
}
