package spec

import (
	"testing"

	"github.com/redoubtdb/redoubt/internal/text/bytesize"
)

func TestMaxMemory(t *testing.T) {
	for _, c := range []struct {
		version      int
		memory, want bytesize.Size // MiB
	}{{0, 1024, 716}, {DefaultsV1, 64, 44}, {DefaultsV2, 1024, 646}, {DefaultsV2, 256, 109}, {DefaultsV2, 64, 22}} {
		if got := MaxMemory(c.version, c.memory<<20) >> 20; got != c.want {
			t.Errorf("%+v: got %d", c, got)
		}
	}
	var last bytesize.Size // a maxmemory of 0 would be no limit
	for memory := bytesize.Size(MinNodeMemory); memory <= maxNodeMemory; memory += memory / 50 {
		got := MaxMemory(DefaultsV2, memory)
		if got <= last {
			t.Fatalf("%v gives %v, and less memory gives %v", memory, got, last)
		}
		last = got
	}
}
