package heapmove

import (
	"runtime/metrics"

	"github.com/redoubtdb/redoubt/internal/mem/sizeclass"
)

// The layout of the runtime's spans.
const (
	pageSize = 8 << 10
	// Smaller objects without pointers share slots of tinySize.
	tinySize = 16
	// Spans of slots up to bitmapsUpTo end with a bitmap of marks, and one of pointers if they have any.
	bitmapsUpTo = 512
	bitmapSize  = 128
)

// spanPages has the size classes whose spans are longer than a page.
var spanPages = map[int]int{
	1408: 2, 1792: 2, 2304: 2, 3072: 3, 3200: 2, 3456: 3, 4864: 3, 5376: 2, 6144: 3, 6528: 4, 6784: 5, 6912: 6, 9472: 7, 9728: 6,
	10240: 5, 10880: 4, 12288: 3, 13568: 5, 14336: 7, 16384: 2, 18432: 9, 19072: 7, 20480: 5, 21760: 8, 24576: 3, 27264: 10, 28672: 7, 32768: 4,
}

// A classID is the size of a slot, plus one if its objects have pointers.
type classID uint16

func classOf(bytes int, traced bool) classID {
	if traced {
		return classID(sizeclass.Traced(bytes) + 1)
	}
	return classID(sizeclass.Plain(max(bytes, tinySize)))
}

// layout describes the spans of a class.
type layout struct{ size, slots, pages int }

func (id classID) layout() layout {
	size := int(id &^ 1)
	pages := max(spanPages[size], 1)
	room := pages * pageSize
	if size <= bitmapsUpTo && size >= tinySize {
		room -= bitmapSize
	}
	if size <= bitmapsUpTo && id&1 != 0 {
		room -= bitmapSize
	}
	return layout{size, max(room/size, 1), pages}
}

// firstPage identifies the span of an object. Only the first slot of a span begins at a page boundary.
func (l layout) firstPage(address uintptr) uintptr {
	if l.pages > 1 {
		slot := address &^ (tinySize - 1) // an object with pointers follows a header
		for range l.slots {
			if slot%pageSize == 0 {
				return slot / pageSize
			}
			slot -= uintptr(l.size)
		}
	}
	return address / pageSize
}

// objectsBySize returns the number of occupied slots of each size in the whole process.
func objectsBySize() map[int]int {
	s := []metrics.Sample{{Name: "/gc/heap/allocs-by-size:bytes"}, {Name: "/gc/heap/frees-by-size:bytes"}}
	metrics.Read(s)
	allocs, frees := s[0].Value.Float64Histogram(), s[1].Value.Float64Histogram()
	objects := map[int]int{}
	for i := range len(allocs.Counts) - 1 { // the last bucket has the large objects
		objects[int(allocs.Buckets[i+1])-1] = int(allocs.Counts[i] - frees.Counts[i])
	}
	return objects
}
