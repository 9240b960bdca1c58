package engine_test

import (
	"fmt"
	"runtime"
	"testing"
)

// Loading a library takes little memory, and no more of it when there are many.
func TestManyLibraries(t *testing.T) {
	_, _, c := primary()
	const libraries = 3000
	var before, after runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&before)
	for i := range libraries {
		ask(t, c, "FUNCTION", "LOAD", fmt.Sprintf("#!lua name=l%d\nserver.register_function('f%[1]d', function() return %[1]d end)", i))
	}
	runtime.GC()
	runtime.ReadMemStats(&after)
	allocated, kept := (after.TotalAlloc-before.TotalAlloc)/libraries, (int64(after.HeapAlloc)-int64(before.HeapAlloc))/libraries
	if t.Logf("%d bytes allocated and %d kept per library", allocated, kept); allocated > 20<<10 || kept > 4<<10 {
		t.Error("that is too much")
	}
	expect(t, c, "FCALL f0 0", ":0", "FCALL F2999 0", ":2999")
}
