package arena

import (
	"math/rand/v2"
	"testing"
	"unsafe"
)

// relocator follows the moves of arena i, but refuses a share of them.
func (m *model) relocator(i int, refuse float64) Relocate {
	at := map[unsafe.Pointer]*slot{}
	for j, s := range m.live[i] {
		at[unsafe.Pointer(&s.b[0])] = &m.live[i][j]
	}
	return func(from, to unsafe.Pointer) bool {
		s := at[from]
		if s == nil {
			m.t.Fatal("a vacant slot was moved")
		}
		if m.rng.Float64() < refuse {
			return false
		}
		delete(at, from)
		s.b, at[to] = unsafe.Slice((*byte)(to), len(s.b)), s
		return true
	}
}

// checkCounts derives what compaction decides by from the runs.
func (m *model) checkCounts(a *Arena) {
	var bins [classCount]bin
	var unused int64
	for _, g := range a.regions {
		for i, r := range g.runs {
			if r.live == 0 && (pageSize < runSize || i > 1 && g.runs[i^1].live == 0) {
				unused += int64(r.touched)
			} else if r.live > 0 && !r.full() {
				b := &bins[r.class]
				*b = bin{a.bins[r.class].first, b.runs + 1, b.vacant + capacity(i, r.class) - int(r.live)}
			}
		}
	}
	if bins != *a.bins || unused != a.unused {
		m.t.Fatalf("the arena counts %d and %v, its runs have %d and %v", a.unused, *a.bins, unused, bins)
	}
}

func newSingleModel(t *testing.T, seed uint64) (*model, *Arena) {
	m := &model{t: t, rng: rand.New(rand.NewPCG(seed, 2)), live: make([][]slot, 1)}
	m.arenas = []*Arena{m.pool.NewArena()}
	t.Cleanup(m.pool.Close)
	return m, m.arenas[0]
}

func TestCompactWhileSlotsComeAndGo(t *testing.T) {
	before := Mapped()
	for seed, smallest := range []int{1, 900, MaxSize - 100} {
		m, a := newSingleModel(t, uint64(seed))
		var p Progress
		for round := range 40 {
			for range m.rng.IntN(2000) {
				m.alloc(0, smallest+m.rng.IntN(100))
			}
			for range m.rng.IntN(len(m.live[0]) + 1) {
				m.free(0)
			}
			m.reclaim()
			relocate := m.relocator(0, float64(round%3)/100)
			for range m.rng.IntN(60) {
				a.Compact(relocate, &p)
			}
			if all := (Progress{}); round%10 == 0 {
				if a.MoveAll(relocate, &all); int(all.Moved+all.Refused) != len(m.live[0]) {
					t.Fatalf("MoveAll of %d slots: %+v", len(m.live[0]), all)
				}
			}
			m.pool.Surplus(regionSize).Release()
			m.check()
			m.checkCounts(a)
		}
		if m.pool.Close(); Mapped() != before {
			t.Errorf("%d bytes stay mapped", Mapped()-before)
		}
	}
}

func TestCompactReturnsMemoryToTheSystem(t *testing.T) {
	const n, size = 40_000, 1024
	m, a := newSingleModel(t, 1)
	for range n {
		m.alloc(0, size)
	}
	var p Progress
	for a.Compact(nil, &p) {
	}
	if p != (Progress{}) || a.Recoverable() != 0 {
		t.Errorf("without vacant slots: %+v, %d bytes recoverable", p, a.Recoverable())
	}
	for range n * 9 / 10 {
		m.free(0)
	}
	m.reclaim()
	relocate, mapped, resident := m.relocator(0, 0), Mapped(), residentBytes(t)
	for range 20 {
		for a.Compact(relocate, &p) {
		}
	}
	m.pool.Surplus(1 << 40).Release()
	if got := resident - residentBytes(t); got < n*size*7/10 && !raceEnabled {
		t.Errorf("the process shrank by %d bytes", got)
	}
	if s := m.pool.Stats(); s.Resident > s.Allocated+regionSize+2*runSize || mapped-Mapped() < n*size*8/10 || p.Moved > n/8 || a.Recoverable() != 0 {
		t.Errorf("%+v after %+v; %d fewer bytes mapped, %d recoverable", s, p, mapped-Mapped(), a.Recoverable())
	}
	m.check()
}
