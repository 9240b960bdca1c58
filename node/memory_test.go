package node

import (
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// TestMemoryStatsEqualsRedis compares the fields of MEMORY STATS, and holds the numbers
// against each other.
func TestMemoryStatsEqualsRedis(t *testing.T) {
	n := startNode(t, nil)
	ours, theirs := commandtest.Dial(t, n.Addr()), commandtest.Dial(t, testenv.Redis74.Start(t).Addr)
	for _, c := range []*commandtest.Client{ours, theirs} {
		c.Do("SET", "a", strings.Repeat("x", 1<<20))
		c.Do("SELECT", "3")
		c.Do("SET", "b", "1", "EX", "1000")
	}
	fields := func(reply []byte) (names []string, values map[string]float64) {
		t.Helper()
		v, err := commandtest.Parse(reply)
		if err != nil {
			t.Fatal(err)
		}
		values = map[string]float64{}
		for i := 0; i < len(v.Elems); i += 2 {
			name := v.Elems[i].Text
			names = append(names, name)
			values[name], _ = strconv.ParseFloat(v.Elems[i+1].Text, 64)
			for j := 0; j < len(v.Elems[i+1].Elems); j += 2 {
				names = append(names, name+"/"+v.Elems[i+1].Elems[j].Text)
			}
		}
		return names, values
	}
	// Only 7.2 has it.
	later := func(name string) bool { return strings.HasSuffix(name, "slot-to-keys") }
	want, _ := fields(theirs.Do("MEMORY", "STATS"))
	got, values := fields(ours.Do("MEMORY", "STATS"))
	if !slices.Equal(slices.DeleteFunc(want, later), slices.DeleteFunc(got, later)) {
		t.Errorf("fields\n got  %q\n want %q", got, want)
	}
	if values["keys.count"] != 2 {
		t.Errorf("%v keys", values["keys.count"])
	}
	ascending := []string{"startup.allocated", "total.allocated", "peak.allocated"}
	for _, names := range [][]string{{"allocator.allocated", "allocator.active", "allocator.resident"}, ascending[1:], {"dataset.bytes", "total.allocated"}} {
		if !slices.IsSortedFunc(names, func(a, b string) int { return int(values[a] - values[b]) }) {
			t.Errorf("%v: %v", names, values)
		}
	}
	if values["dataset.bytes"] < 1<<20 {
		t.Errorf("the dataset has %v bytes", values["dataset.bytes"])
	}
	if text := string(ours.Do("MEMORY", "MALLOC-STATS")); !strings.Contains(text, "/memory/classes/heap/objects:bytes") {
		t.Errorf("MALLOC-STATS: %q", text)
	}
	if text := string(ours.Do("MEMORY", "DOCTOR")); len(text) < 10 {
		t.Errorf("DOCTOR: %q", text)
	}
}
