package admin

import (
	"strings"
	"testing"
)

func TestDiagnose(t *testing.T) {
	const mb = 1 << 20
	well := memoryReport{memoryUse: memoryUse{heap: 100 * mb, active: 101 * mb, resident: 110 * mb, rss: 120 * mb},
		peak: 110 * mb, startup: 4 * mb, dataset: 90 * mb, keys: 5, system: 1000 * mb, conns: 1}
	for want, change := range map[string]func(*memoryReport){
		"Nothing found": func(*memoryReport) {},
		"Peak":          func(r *memoryReport) { r.peak = 200 * mb },
		"Size":          func(r *memoryReport) { r.rss = 900 * mb },
		"Free spans":    func(r *memoryReport) { r.resident = 200 * mb },
		"Fragmentation": func(r *memoryReport) { r.active, r.resident = 150*mb, 155*mb },
		"Clients":       func(r *memoryReport) { r.clients = mb },
		"Garbage":       func(r *memoryReport) { r.dataset = 10 * mb },
	} {
		r := well
		change(&r)
		if got := r.diagnose(); !strings.HasPrefix(got, want) || strings.Count(got, "\n") != 1 {
			t.Errorf("%s: %q", want, got)
		}
	}
}

func TestHeapPeak(t *testing.T) {
	var p peak
	for _, c := range [][2]uint64{{5, 5}, {3, 5}, {9, 9}, {9, 9}, {0, 9}} {
		if got := p.observe(c[0]); got != c[1] {
			t.Errorf("after %d: %d, want %d", c[0], got, c[1])
		}
	}
}
