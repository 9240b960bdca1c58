package walcmd

import (
	"fmt"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/cmd/cli/clitest"
	"github.com/redoubtdb/redoubt/s3segments"
)

func TestSegmentItems(t *testing.T) {
	seg := func(first, last uint64, epoch int64) s3segments.SegmentInfo {
		return s3segments.SegmentInfo{Key: fmt.Sprintf("%d-%d-%d", first, last, epoch), First: first, Last: last, Epoch: epoch}
	}
	for _, c := range []struct {
		name   string
		infos  []s3segments.SegmentInfo
		sealed uint64
		want   []string
	}{
		{"nothing", nil, 0, nil},
		{"all cleaned up", nil, 9, nil},
		{"whole", []s3segments.SegmentInfo{seg(1, 5, 1), seg(6, 9, 1)}, 9, []string{"1-5", "6-9"}},
		{"begins later", []s3segments.SegmentInfo{seg(6, 9, 1)}, 9, []string{"6-9"}},
		{"hole", []s3segments.SegmentInfo{seg(1, 3, 1), seg(6, 9, 1)}, 9, []string{"1-3", "4-5 missing", "6-9"}},
		{"end missing", []s3segments.SegmentInfo{seg(1, 3, 1)}, 9, []string{"1-3", "4-9 missing"}},
		{"two holes", []s3segments.SegmentInfo{seg(1, 3, 1), seg(5, 6, 1), seg(9, 9, 1)}, 9, []string{"1-3", "4-4 missing", "5-6", "7-8 missing", "9-9"}},
		{"superseded", []s3segments.SegmentInfo{seg(1, 4, 1), seg(1, 6, 2), seg(7, 9, 2)}, 9, []string{"1-4 superseded", "1-6", "7-9"}},
		{"uploading", []s3segments.SegmentInfo{seg(1, 4, 1), seg(5, 9, 1)}, 4, []string{"1-4", "5-9 not pointed to yet"}},
	} {
		var got []string
		for _, i := range segmentItems(c.infos, c.sealed) {
			got = append(got, strings.TrimSpace(fmt.Sprintf("%d-%d %s", i.First, i.Last, i.Note)))
		}
		if diff := clitest.Diff(c.want, got); diff != "" {
			t.Errorf("%s: %s", c.name, diff)
		}
	}
}

func TestCatWindow(t *testing.T) {
	for _, c := range []struct {
		o        catOptions
		from, to uint64
	}{
		{catOptions{}, 5, 100},
		{catOptions{from: 50}, 50, 100},
		{catOptions{from: 2}, 2, 100}, // what is gone is an error, not left out
		{catOptions{to: 60}, 5, 60},
		{catOptions{to: 600}, 5, 100},
		{catOptions{last: 1}, 100, 100},
		{catOptions{last: 10, to: 60}, 51, 60},
		{catOptions{last: 1000}, 5, 100},
		{catOptions{follow: true}, 91, 100},
		{catOptions{follow: true, from: 7}, 7, 100},
		{catOptions{follow: true, last: 2}, 99, 100},
	} {
		if from, to := c.o.window(5, 100); from != c.from || to != c.to {
			t.Errorf("%+v: %d to %d, want %d to %d", c.o, from, to, c.from, c.to)
		}
	}
	o := catOptions{}
	if from, to := o.window(1, 0); from != 1 || to != 0 {
		t.Errorf("an empty log: %d to %d", from, to)
	}
	o.last = 3
	if from, to := o.window(1, 0); from != 1 || to != 0 {
		t.Errorf("the last of an empty log: %d to %d", from, to)
	}
}
