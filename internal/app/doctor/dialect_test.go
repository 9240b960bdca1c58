package doctor

import (
	"fmt"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/etcdfence"
)

func TestDialect(t *testing.T) {
	for dialects, want := range map[[2]etcdfence.NodeDialect]string{
		{}:                               "",
		{{Valkey: true}, {Valkey: true}}: "",
		{{}, {Valkey: true}}:             "node b has module-dialect valkey, and node a does not",
		{{}, {Mismatch: true}}:           "to node b, which follows Redis",
	} {
		var r Report
		checkDialect(&r, []etcdfence.NodeInfo{{ID: "a", Dialect: dialects[0]}, {ID: "b", Dialect: dialects[1]}})
		if (len(r) == 0) != (want == "") || !strings.Contains(fmt.Sprint(r), want) {
			t.Errorf("%+v: got %v, want %q", dialects, r, want)
		}
	}
}
