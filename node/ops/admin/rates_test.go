package admin

import (
	"testing"
	"time"
)

func TestRate(t *testing.T) {
	var r rate
	total := uint64(0)
	for range len(r.samples) / 2 {
		total += 50
		r.add(total, time.Second/2)
	}
	if got := r.perSecond(); got != 50 {
		t.Errorf("100 a second in half of all samples: %v", got)
	}
	for range len(r.samples) {
		total += 50
		r.add(total, time.Second/2)
	}
	if got := r.perSecond(); got != 100 {
		t.Errorf("100 a second in all samples: %v", got)
	}
	for range len(r.samples) {
		r.add(0, time.Second/2) // set back
		r.add(7, 0)
	}
	if got := r.perSecond(); got != 0 {
		t.Errorf("a counter that was set back: %v", got)
	}
}
