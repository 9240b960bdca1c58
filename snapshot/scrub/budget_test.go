package scrub

import (
	"fmt"
	"testing"
	"time"
)

const (
	day = 24 * time.Hour
	gb  = 1e9
)

// workload is a shard with a steady load. Its log has one item for each hour, or for each snapshot if those are more.
type workload struct {
	name                       string
	data, logPerDay, snapshots int64
}

// The examples in docs/operating/sizing.md.
var workloads = []workload{{"light", 1 * gb, 0.864 * gb, 1}, {"1 MB/s", 10 * gb, 86.4 * gb, 9}, {"heavy", 10 * gb, 864 * gb, 86}}

// items returns the objects just before a day's last snapshot, when a restore needs the most.
func (w workload) items(today, retained int64) (all []item) {
	parts := max(24, w.snapshots)
	for d := today - retained; d <= today; d++ {
		at := time.Unix(0, 0).Add(time.Duration(d) * day)
		all = append(all, item{fmt.Sprint("snapshot", d), w.data, at, d == today})
		for i := range parts {
			all = append(all, item{fmt.Sprint(d, "-", i), w.logPerDay / parts, at, d == today && i*w.snapshots < parts})
		}
	}
	return all
}

// pass returns the items that a pass reads.
func (b *Budget) pass(items []item) (read []item, bytes int64, allCurrent bool) {
	var skipped map[string]bool
	skipped, b.From = b.plan(items)
	allCurrent = true
	for _, i := range items {
		if !skipped[i.key] {
			read, bytes = append(read, i), bytes+i.size
		} else if i.current {
			allCurrent = false
		}
	}
	return read, bytes, allCurrent
}

func defaultBudget(metered bool) *Budget {
	b := Schedule{DefaultInterval, DefaultRate}.Budget(1, Rotation{})
	b.Metered = metered
	return b
}

func TestMonthOfScrubs(t *testing.T) {
	for _, w := range workloads {
		for retained, metered := range map[int64]bool{1: false, 7: true} {
			b, total, longest, current := defaultBudget(metered), int64(0), int64(0), 0
			for today := int64(-30); today < 30; today++ { // the first month spends the credit of the first copy
				if _, bytes, allCurrent := b.pass(w.items(today, retained)); today >= 0 {
					if total, longest = total+bytes, max(longest, bytes); allCurrent {
						current++
					}
				}
			}
			copied, took := 30*(w.logPerDay+w.snapshots*w.data), time.Duration(longest/DefaultRate)*time.Second
			t.Logf("%s, mirror %t: %d GB written, %d GB scrubbed, the newest data on %d days, the longest pass %v", w.name, metered, copied/gb, total/gb, current, took)
			if took > day/2 || metered && (total > copied || current < 20) || !metered && current < 30 {
				t.Error("that is too much, or too little")
			}
		}
	}
}

func TestIdleMirrorIsReadOnceAMonth(t *testing.T) {
	b, items := defaultBudget(true), workloads[0].items(0, 7)
	for range meteredPasses {
		b.pass(items)
	}
	reads := map[string]int{}
	for range 3*meteredPasses + 1 {
		read, _, _ := b.pass(items)
		for _, i := range read {
			reads[i.key]++
		}
	}
	for _, i := range items {
		if n := reads[i.key]; n < 3 || n > 4 {
			t.Errorf("%s was read %d times in three months", i.key, n)
		}
	}
}

func TestSmallBucketIsReadWhole(t *testing.T) {
	for metered, items := range map[bool][]item{false: workloads[0].items(0, 7), true: {{key: "a", size: freeBytes}}} {
		if skipped, _ := defaultBudget(metered).plan(items); len(skipped) > 0 {
			t.Errorf("skipped %v", skipped)
		}
	}
}
