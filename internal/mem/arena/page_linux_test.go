package arena

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"unsafe"
)

func TestPagesOf64KiB(t *testing.T) {
	defer func(size int) { pageSize = size }(pageSize)
	pageSize = 64 << 10
	t.Run("model", TestCompactWhileSlotsComeAndGo)

	var pool Pool
	defer pool.Close()
	const size = 1024
	a, before := pool.NewArena(), Mapped()
	for i := range runCount {
		for range capacity(i, classes[size/align]) {
			p := a.Alloc(size)
			*(*uint64)(p), *(*uint64)(unsafe.Add(p, size-8)) = 1, 1
			if i%8 != 3 {
				a.Free(p)
			}
		}
	}
	pool.Reclaim()
	recoverable := a.Recoverable()
	var p Progress
	for a.Compact(nil, &p) {
	}
	var kept int64 // a page that went back to the system reads as zeros
	for page := range slices.Chunk(unsafe.Slice((*byte)(a.regions[0].base), regionSize), pageSize) {
		if slices.Max(page) > 0 {
			kept += int64(pageSize)
		}
	}
	if kept != int64(5*pageSize) || Mapped()-before != kept || pool.Stats().Resident != kept+regionHead {
		t.Errorf("%d bytes are resident, but %d count as mapped, and the pool has %+v", kept, Mapped()-before, pool.Stats())
	}
	if recoverable != regionSize-kept || p.Recovered != recoverable || a.Recoverable() != 0 {
		t.Errorf("%d bytes were recoverable, and %d are after %+v", recoverable, a.Recoverable(), p)
	}
}

func TestRegionsRefuseHugePages(t *testing.T) {
	var pool Pool
	defer pool.Close()
	address := uintptr(pool.NewArena().Alloc(1))
	mappings, err := os.ReadFile("/proc/self/smaps")
	if err != nil {
		t.Fatal(err)
	}
	inside, refused := false, false
	for line := range strings.Lines(string(mappings)) {
		var from, to uintptr
		if _, err := fmt.Sscanf(line, "%x-%x", &from, &to); err == nil {
			inside = from <= address && address < to
		} else if inside && strings.HasPrefix(line, "VmFlags:") {
			refused = slices.Contains(strings.Fields(line), "nh")
		}
	}
	if _, err := os.Stat("/sys/kernel/mm/transparent_hugepage"); err == nil && !refused {
		t.Error("the region may get huge pages")
	}
}
