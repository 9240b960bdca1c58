package main

import (
	"io"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/test/testenv"
)

// TestRelay is -ops relay, small.
func TestRelay(t *testing.T) {
	testenv.Exhaustive(t)
	c, err := parseFlags(strings.Fields("-ops relay -rounds 1 -seconds 0.1 -storm 300 -repeat 0"), io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	if err := run(testContext(t), c, &out, t.Output()); err != nil {
		t.Fatal(err)
	}
	for _, row := range []string{"| next to a loop of 1 MiB GETs | " + viaResumable, "| 300 | 0 | 0 |"} {
		if !strings.Contains(out.String(), row) {
			t.Errorf("no row %q in\n%s", row, &out)
		}
	}
}
