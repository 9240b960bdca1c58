package main

import (
	"io"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/test/testenv"
)

func TestSearch(t *testing.T) {
	testenv.NeedsPrograms(t)
	c, err := parseFlags([]string{"-search", "500", "-seconds", "0.02"}, io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	if err := run(testContext(t), c, &out, t.Output()); err != nil {
		t.Fatal(err)
	}
	for _, row := range []string{"`@tag:{t7}`", "`@tag:{owner} @v:[VECTOR_RANGE 0.4 $q]`", "restart until the first search, s", "HNSW searches"} {
		if !strings.Contains(out.String(), "\n| "+row+" | ") {
			t.Errorf("no row of %s in\n%s", row, out.String())
		}
	}
}
