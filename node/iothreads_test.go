package node

import (
	"runtime"
	"strconv"
	"testing"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/node/server"
)

// CONFIG GET shows the number in effect, and a parameter group's value counts as applied even if it is another.
func TestIOThreads(t *testing.T) {
	cpus := runtime.GOMAXPROCS(0)
	for given, want := range map[int]int{0: server.LoopsFor(0, cpus), 3: 3, 500: 128} {
		if runtime.GOOS != "linux" {
			want = cpus
		}
		s := testSettings(Config{IOThreads: given})
		if got := valueOf(s, "io-threads"); got != strconv.Itoa(want) {
			t.Errorf("io-threads %d is shown as %s", given, got)
		}
		m := managedParameters{e: s.engine, s: s}
		for value, want := range map[int]error{given: nil, 77: errStartParameter} {
			if err := m.apply("io-threads", etcdfence.Parameter{Value: strconv.Itoa(value)}); err != want {
				t.Errorf("started with %d, group has %d: %v", given, value, err)
			}
		}
	}
}
