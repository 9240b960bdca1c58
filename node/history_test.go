package node

import (
	"errors"
	"log/slog"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/s3segments"
)

func TestSegmentBeyond(t *testing.T) {
	st := etcdfence.State{Tail: 10, Sealed: etcdfence.Sealed{EpochBase: 100}}
	for name, c := range map[string]struct {
		segment s3segments.SegmentInfo
		want    error
	}{
		"within the log":         {s3segments.SegmentInfo{Last: 10, Epoch: 101}, nil},
		"beyond the log":         {s3segments.SegmentInfo{Last: 11, Epoch: 101}, etcdfence.ErrDiverged},
		"from before a recovery": {s3segments.SegmentInfo{Last: 11, Epoch: 100}, nil},
	} {
		if err := segmentBeyond([]s3segments.SegmentInfo{c.segment}, st); !errors.Is(err, c.want) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// After a lapse in contact, a node does not rely on what its watch has told it about the others.
func TestRegistrationsAreReadAgainAfterLapse(t *testing.T) {
	simulate(t, func(t *testing.T, s simulated) {
		n := s.start(nil)
		applied := n.describe().Applied
		ahead, err := n.shard.Register(t.Context(), etcdfence.NodeInfo{ID: "n3", Applied: applied + 100})
		if err != nil {
			t.Fatal(err)
		}
		defer ahead.Close()
		lagging := &Node{cfg: Config{NodeID: "n2"}, shard: n.shard, segments: n.segments, repair: n.repair, log: slog.New(slog.DiscardHandler)}
		lagging.rollCall.reached(time.Now().Add(-time.Hour))
		lagging.rollCall.reached(time.Now())
		for range 2 {
			if err := lagging.mayContinueLog(t.Context(), applied); !errors.Is(err, etcdfence.ErrDiverged) {
				t.Fatalf("got %v", err)
			}
		}
	})
}
