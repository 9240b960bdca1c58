package main

import (
	"io"
	"strings"
	"testing"
)

// TestRestart is the measurement of loading, small and without Redoubt.
func TestRestart(t *testing.T) {
	c, err := parseFlags([]string{"-redis-only", "-load", "2000", "-rounds", "2"}, io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	if err := run(testContext(t), c, &out, t.Output()); err != nil {
		t.Fatal(err)
	}
	for _, k := range loadKinds {
		if !strings.Contains(out.String(), "\n| "+k.name+" | 0 | Redis 8.8 | ") {
			t.Errorf("no row of %s in\n%s", k.name, out.String())
		}
	}
}
