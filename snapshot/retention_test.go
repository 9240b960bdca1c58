package snapshot

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/s3segments"
)

// A month of hourly snapshots of 1000 bytes, each after 1000 bytes of log and with a clean-up.
func TestRetentionOverTime(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		keep        Retention
		least, most int // hours that can be restored
		snapshots   int
	}{
		{Retention{}, 1, 1, 2},
		{Retention{For: 3 * time.Hour}, 3, 6, 4},
		{Retention{For: DefaultRetention}, 24, 48, 4},
		{Retention{For: 7 * 24 * time.Hour}, 7 * 24, 8 * 24, 10},
		{Retention{For: 7 * 24 * time.Hour, MaxBytes: 40_000}, 20, 36, 7},
	} {
		var snapshots []checked
		var segments []s3segments.SegmentInfo
		for hour := 1; hour < 30*24; hour++ {
			s := snap(fmt.Sprint(hour), uint64(hour), -hour)
			snapshots, segments = slices.Insert(snapshots, 0, s), append(segments, seg(uint64(hour), uint64(hour), 1, -hour))
			segments[len(segments)-1].Size = 1000
			if size := bytesAfter(segments, 0) + 1000*int64(len(snapshots)); c.keep.MaxBytes > 0 && size > c.keep.MaxBytes {
				t.Fatalf("%+v: %d bytes in hour %d", c.keep, size, hour)
			}
			var all []Summary
			for _, s := range snapshots {
				all = append(all, s.Summary)
			}
			now := s.Manifest.CreatedAt
			kept := c.keep.retain(now, partsOf(all, 0), segments[0].First, segments)
			p, err := decide(inventory{now: now, snapshots: snapshots, shards: []shardInventory{{sealed: uint64(hour), segments: segments, retained: &kept}}}, 2, time.Hour)
			if err != nil {
				t.Fatal(err)
			}
			for _, gone := range p.Remove {
				snapshots = slices.DeleteFunc(snapshots, func(s checked) bool { return s.Name == gone.Name })
			}
			segments = segments[len(p.Delete):]
			if hour <= c.most {
				continue
			}
			oldest := snapshots[len(snapshots)-1].Manifest.Shards[0].Position.Seq
			if n := len(segments); n < c.least || n > c.most || len(snapshots) > c.snapshots || segments[0].First != oldest+1 {
				t.Fatalf("%+v: in hour %d, %d hours of log and %d snapshots from hour %d on", c.keep, hour, n, len(snapshots), oldest)
			}
		}
	}
}

func TestRetentionRestsOnASoundSnapshot(t *testing.T) {
	t.Parallel()
	l, keep := newTimeline(t, 1), Retention{For: time.Hour}
	for _, name := range []string{"expired", "sound", "damaged"} {
		l.send(5)
		l.seal(l.log.tail())
		l.create(name)
	}
	l.delete(rdbKey("damaged", 0))
	l.send(5)
	l.now = l.now.Add(2 * time.Hour)
	_, _, err := l.createAt("drill", time.Time{}, 17)
	l.ok(err)
	l.skew = -100 * time.Hour
	l.send(5)
	l.seal(25)
	l.create("stamped-long-ago")
	if names, err := l.repo.Retained(l.ctx, 0, keep); err != nil || fmt.Sprint(names) != "[sound stamped-long-ago]" {
		t.Errorf("retained: %v, %v", names, err)
	}
	if p := l.cleanUp(GCOptions{Keep: 1, Quick: true, LogOnly: true, Retention: keep}); p.Shards[0].Floor != 10 || len(p.Delete) != 2 || len(p.Remove) > 0 {
		t.Errorf("%+v", p)
	}
}
