package heapmove

import (
	"math/rand/v2"
	"runtime"
	"slices"
	"testing"
	"unsafe"

	"github.com/redoubtdb/redoubt/internal/mem/sizeclass"
)

func TestLayoutIsTheRuntimes(t *testing.T) {
	const spans = 200
	for size := tinySize; size < sizeclass.Large; size = sizeclass.Plain(size + 1) {
		if _, ok := objectsBySize()[size]; !ok {
			t.Errorf("the runtime does not count objects of %d bytes", size)
		}
		for _, traced := range []bool{false, true} {
			bytes := size
			if traced && size > bitmapsUpTo {
				bytes -= 8
			}
			l := classOf(bytes, traced).layout()
			objects, counts := make([]unsafe.Pointer, spans*l.slots), map[uintptr]int{}
			for i := range objects {
				if traced {
					objects[i] = unsafe.Pointer(&make([]*byte, bytes/8)[0])
				} else {
					objects[i] = unsafe.Pointer(&make([]byte, bytes)[0])
				}
				counts[l.firstPage(uintptr(objects[i]))]++
			}
			full := 0
			for _, n := range counts {
				if n == l.slots {
					full++
				}
			}
			if runtime.KeepAlive(objects); full < spans/2 {
				t.Errorf("%+v, pointers %v: %d of %d spans are full", l, traced, full, len(counts))
			}
		}
	}
}

func spanBytes() int {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int(m.HeapInuse)
}

func pass(objects [][]byte) *Mover {
	runtime.GC()
	m := New(0)
	for m.Step(100, func(m *Mover) { m.Each(len(objects), func(i int) { objects[i] = Plain(m, objects[i]) }) }) {
	}
	return m
}

func TestPassesFreeSparseSpans(t *testing.T) {
	const total = 16 << 20
	rng := rand.New(rand.NewPCG(1, 0))
	for _, size := range []int{128, 1408, 10240} {
		for _, percent := range []int{10, 50, 75, 100} {
			objects := make([][]byte, total/size)
			empty := spanBytes()
			for i := range objects {
				objects[i] = make([]byte, size)
			}
			full := spanBytes() - empty
			rng.Shuffle(len(objects), func(i, j int) { objects[i], objects[j] = objects[j], objects[i] })
			objects = slices.Delete(objects, len(objects)*percent/100, len(objects))
			moved := 0
			for range 5 {
				moved += int(pass(objects).Moved())
			}
			left := 100 * (spanBytes() - empty) / full
			if t.Logf("%d%% of the objects of %d bytes: %d%% of the spans after %d moves", percent, size, left, moved); left > percent+12 {
				t.Error("too many spans are left")
			}
			if runtime.KeepAlive(objects); percent == 100 && moved > len(objects)/50 {
				t.Error("objects left full spans")
			}
		}
	}
}

func TestSlotsOfOtherOwnersAreNotVacant(t *testing.T) {
	var ours, theirs [][]byte
	for range 5000 {
		ours, theirs = append(ours, make([]byte, 320)), append(theirs, make([]byte, 320))
	}
	if moved := pass(ours).Moved(); moved > 200 {
		t.Errorf("%d objects left full spans", moved)
	}
	runtime.KeepAlive(theirs)
}

func TestStepsVisitEverythingOnce(t *testing.T) {
	visits := func(work int) (all []int) {
		var walk func(m *Mover, id, depth int)
		walk = func(m *Mover, id, depth int) {
			for loop := range 3 {
				if m.Each(depth*(1-loop%2), func(i int) { walk(m, 100*id+10*loop+i, depth-1) }); !m.Skipping() {
					all = append(all, id, loop)
				}
			}
		}
		for m := Forced(); m.Step(work, func(m *Mover) { walk(m, 1, 3) }); {
		}
		return all
	}
	for work := 1; work < 20; work++ {
		if got, want := visits(work), visits(Unbounded); !slices.Equal(got, want) {
			t.Fatalf("steps of %d visit %v, want %v", work, got, want)
		}
	}
}
