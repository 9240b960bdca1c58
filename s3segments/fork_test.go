package s3segments

import (
	"fmt"
	"slices"
	"testing"

	"github.com/redoubtdb/redoubt/wal"
)

func TestOverlaps(t *testing.T) {
	t.Parallel()
	seg := func(first, last uint64) SegmentInfo {
		return SegmentInfo{Key: fmt.Sprintf("%d-%d", first, last), First: first, Last: last}
	}
	for _, c := range []struct {
		infos []SegmentInfo
		want  string
	}{
		{nil, "[]"},
		{[]SegmentInfo{seg(1, 10), seg(11, 20), seg(30, 40)}, "[]"},
		{[]SegmentInfo{seg(11, 15), seg(1, 10), seg(11, 20)}, "[11-15 11-20 to 15]"},
		{[]SegmentInfo{seg(1, 100), seg(10, 20), seg(15, 30), seg(101, 110)}, "[1-100 10-20 to 20 1-100 15-30 to 30]"},
		{[]SegmentInfo{seg(1, 50), seg(40, 90), seg(45, 60), seg(80, 99)}, "[1-50 40-90 to 50 40-90 45-60 to 60 40-90 80-99 to 90]"},
	} {
		var got []string
		for _, o := range overlaps(c.infos) {
			got = append(got, fmt.Sprintf("%s %s to %d", o.a.Key, o.b.Key, o.seq))
		}
		if fmt.Sprint(got) != c.want {
			t.Errorf("%v: %v, want %s", c.infos, got, c.want)
		}
	}
}

// forkedLog is a log whose entries from a place on say something of their own.
func forkedLog(n, fork int, text string) []*wal.Entry {
	var pos wal.Position
	var log []*wal.Entry
	for i := range n {
		payload := []byte("common")
		if i+1 >= fork {
			payload = []byte(text)
		}
		e := pos.Next(wal.KindEpochOpened, 1, int64(i), payload)
		log = append(log, e)
		pos = e.Position()
	}
	return log
}

// putRange stores entries first..last of a log.
func putRange(t *testing.T, s *Shard, log []*wal.Entry, first, last int, epoch int64) {
	t.Helper()
	h := Header{Cluster: testCluster, Epoch: epoch}
	if first > 1 {
		h.Base = log[first-2].Position()
	}
	w := NewWriter(h)
	for _, e := range log[first-1 : last] {
		if err := w.Add(e); err != nil {
			t.Fatal(err)
		}
	}
	body, _, err := w.Finish()
	if err == nil {
		err = s.store.Put(t.Context(), segmentKey(0, uint64(first), uint64(last), epoch), body, PutOptions{IfNoneMatch: true})
	}
	if err != nil {
		t.Fatal(err)
	}
}

func TestFindFork(t *testing.T) {
	t.Parallel()
	one, two := forkedLog(60, 41, "one"), forkedLog(60, 41, "two")
	type put struct {
		log         []*wal.Entry
		first, last int
	}
	for name, c := range map[string]struct {
		puts []put
		fork uint64 // the last entry of the pair that differs; 0: none
	}{
		"one after the other":                  {[]put{{one, 1, 20}, {one, 21, 60}}, 0},
		"what a deposed primary left":          {[]put{{one, 1, 20}, {one, 21, 35}, {one, 21, 50}, {one, 30, 60}}, 0},
		"two histories":                        {[]put{{one, 1, 20}, {one, 21, 60}, {two, 21, 50}}, 50},
		"two histories that agree at first":    {[]put{{one, 1, 30}, {two, 1, 40}, {one, 31, 60}, {two, 41, 45}}, 45},
		"the same end and another beginning":   {[]put{{one, 41, 60}, {two, 30, 60}}, 60},
		"beside a damaged one that spans both": {[]put{{one, 1, 60}, {one, 35, 50}, {two, 35, 48}}, 48},
	} {
		t.Run(name, func(t *testing.T) {
			s := NewShard(openStore(t, startS3(t)), 0)
			for i, p := range c.puts {
				putRange(t, s, p.log, p.first, p.last, int64(i+1))
			}
			if name == "beside a damaged one that spans both" {
				key := segmentKey(0, 1, 60, 1)
				if err := s.store.Put(t.Context(), key, []byte("no segment at all"), PutOptions{}); err != nil {
					t.Fatal(err)
				}
			}
			infos, err := s.List(t.Context())
			if err != nil || len(infos) != len(c.puts) {
				t.Fatalf("%d segments, %v", len(infos), err)
			}
			slices.Reverse(infos)
			f, err := s.FindFork(t.Context(), infos)
			if err != nil || (f != nil) != (c.fork > 0) || f != nil && f.Seq != c.fork {
				t.Errorf("%v, %v, want one at %d", f, err, c.fork)
			}
		})
	}
}
