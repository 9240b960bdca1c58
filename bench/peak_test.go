package main

import (
	"io"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/internal/test/testenv"
)

func reportOf(t *testing.T, args ...string) string {
	t.Helper()
	c, err := parseFlags(args, io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	if err := run(testContext(t), c, &out, t.Output()); err != nil {
		t.Fatal(err)
	}
	return out.String()
}

func TestPeakMemory(t *testing.T) {
	report := reportOf(t, "-peak", "lists|JSON", "-scale", "0.001", "-rounds", "1")
	if rows := regexp.MustCompile(`\n\| 500 (lists|JSON)[^|]*(\| [1-9]\d* ){3}\| \d+\.\d\d \|`).FindAllString(report, -1); len(rows) != 2 {
		t.Errorf("want two complete rows in\n%s", report)
	}
}

func TestChurn(t *testing.T) {
	report := reportOf(t, "-churn", "1ms", "-scale", "0.004")
	if !regexp.MustCompile(`\n\| strings of 100000 bytes (\| \d+ ){5}\| [1-9]\d* \|`).MatchString(report) {
		t.Errorf("the last phase is missing or has evicted nothing:\n%s", report)
	}
}

func TestFragmentation(t *testing.T) {
	report := reportOf(t, "-fragmentation", "large hashes", "-scale", "0.01")
	if rows := regexp.MustCompile(`\n\| 50 large hashes \|[^|]*(\| [1-9]\d* ){2}\|`).FindAllString(report, -1); len(rows) != 2 {
		t.Errorf("want two complete rows in\n%s", report)
	}
}

func TestNodeStaysWithinTheSizingRule(t *testing.T) {
	testenv.Exhaustive(t)
	const allowed = 529
	report := reportOf(t, "-fragmentation", "hashes", "-node-flags", "--lease-ttl=30s")
	rows := regexp.MustCompile(redoubtOne+` \| \d+ \| (\d+) \|`).FindAllStringSubmatch(report, -1)
	if len(rows) != 3 {
		t.Fatalf("want three rows of a node in\n%s", report)
	}
	for _, row := range rows {
		if peak, _ := strconv.Atoi(row[1]); peak > allowed {
			t.Errorf("a peak of %d MiB in\n%s", peak, report)
		}
	}
}
