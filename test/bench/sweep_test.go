package main

import (
	"io"
	"math"
	"regexp"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/test/testenv"
)

// The second round fails if a row has changed the data that it reads.
func TestSweep(t *testing.T) {
	testenv.NeedsPrograms(t)
	c, err := parseFlags([]string{"-sweep", ".", "-rounds", "2", "-requests", "1", "-repeat", "0"}, io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	if err := run(testContext(t), c, &out, t.Output()); err != nil {
		t.Fatal(err)
	}
	if rows := regexp.MustCompile(`(?m)( [\d.,]+ \|){5}$`).FindAllString(out.String(), -1); len(rows) != len(sweepCases()) {
		t.Errorf("%d rows with times, want %d, in\n%s", len(rows), len(sweepCases()), out.String())
	}
}

func TestGeometricMean(t *testing.T) {
	if got := geometricMean([]float64{0.5, 2, 8}); math.Abs(got-2) > 1e-9 {
		t.Errorf("got %v, want 2", got)
	}
}
