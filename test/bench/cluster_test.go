package main

import (
	"io"
	"regexp"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/test/testenv"
)

// TestClusterAndMigration runs the measurements of cluster mode, small.
func TestClusterAndMigration(t *testing.T) {
	testenv.Exhaustive(t)
	c, err := parseFlags(strings.Fields("-ops cluster,migration,etcds -migrate 1 -rounds 1 -seconds 0.05 -requests 40 -keys 100 -clients 2 -pipelines 1 -repeat 0 "+
		"-node-flags=--segment-age=200ms"), io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	if err := run(testContext(t), c, &out, t.Output()); err != nil {
		t.Fatal(err)
	}
	for _, row := range []string{`GET \| 2 \| 1`, `SET \| 2 \| 1`, "string of 64 bytes", "Valkey 9.1", "Valkey 9.1, appendfsync always", redoubtOne, "4 shards, capped both ways", "2 shards, uncapped"} {
		if !regexp.MustCompile(`\n\| ` + row + ` \| [0-9.,]+ \| [0-9.,]*[1-9]`).MatchString(out.String()) {
			t.Errorf("no row of %s, or nothing measured, in\n%s", row, out.String())
		}
	}
}
