package main

import (
	"io"
	"regexp"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/test/testenv"
)

// TestRegions is the measurement of a standby region, small.
func TestRegions(t *testing.T) {
	testenv.Exhaustive(t)
	c, err := parseFlags(strings.Fields("-ops regions -rounds 1 -seconds 0.01 -keys 100 -clients 1 -region-mb 1 -repeat 0"), io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	if err := run(testContext(t), c, &out, t.Output()); err != nil {
		t.Fatal(err)
	}
	const positive = `[0.]*[1-9][\d.]*`
	for _, want := range []string{`\| 50 % \| [\d.]+ \| [\d.]+ \| ` + positive, `\n\| 1 \| ` + positive, `makes \d+ S3 requests`} {
		if !regexp.MustCompile(want).MatchString(out.String()) {
			t.Errorf("no %s in\n%s", want, &out)
		}
	}
}
