package snapshotcmd

import (
	"testing"

	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot"
)

func TestLoadableWithout(t *testing.T) {
	segs := func(ranges ...uint64) (infos []s3segments.SegmentInfo) {
		for i := 0; i < len(ranges); i += 2 {
			infos = append(infos, s3segments.SegmentInfo{First: ranges[i], Last: ranges[i+1]})
		}
		return infos
	}
	snap := func(name string, seq uint64) snapshot.Summary {
		return snapshot.Summary{Name: name, Manifest: &snapshot.Manifest{Shards: []snapshot.Shard{{Position: snapshot.Position{Seq: seq}}}}}
	}
	broken := snap("b", 20)
	broken.Err = snapshot.ErrDamaged
	for _, c := range []struct {
		name   string
		all    []snapshot.Summary
		infos  []s3segments.SegmentInfo
		sealed uint64
		want   bool
	}{
		{"nothing sealed", []snapshot.Summary{snap("a", 5)}, nil, 0, true},
		{"log from the start", []snapshot.Summary{snap("a", 5)}, segs(1, 9, 10, 20), 20, true},
		{"the only base", []snapshot.Summary{snap("a", 12)}, segs(10, 20), 20, false},
		{"another base", []snapshot.Summary{snap("a", 12), snap("b", 15)}, segs(10, 20), 20, true},
		{"another base before the segments", []snapshot.Summary{snap("a", 12), snap("b", 5)}, segs(10, 20), 20, false},
		{"another base right before the segments", []snapshot.Summary{snap("a", 12), snap("b", 9)}, segs(10, 20), 20, true},
		{"another base at the end", []snapshot.Summary{snap("a", 12), snap("b", 20)}, nil, 20, true},
		{"another base, damaged", []snapshot.Summary{snap("a", 12), broken}, segs(10, 20), 20, false},
		{"a hole behind the other base", []snapshot.Summary{snap("a", 16), snap("b", 12)}, segs(10, 13, 15, 20), 20, false},
	} {
		if got := loadableWithout(c.all, "a", 0, c.infos, c.sealed); got != c.want {
			t.Errorf("%s: %v", c.name, got)
		}
	}
}
