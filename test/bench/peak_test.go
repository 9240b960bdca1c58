package main

import (
	"io"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/test/testenv"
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

func TestFullNode(t *testing.T) {
	report := reportOf(t, "-full", "indexed hashes", "-data-shares", "70", "-scale", "0.01")
	if !regexp.MustCompile(`\n\| indexed hashes \| 70 \| 6 (\| [1-9]\d* ){4}\| equal \|`).MatchString(report) {
		t.Errorf("the row is missing or incomplete:\n%s", report)
	}
}

func TestNodeStaysWithinTheSizingRule(t *testing.T) {
	testenv.Measurement(t)
	const allowed = 529
	for _, kind := range []string{"fields", "large hashes"} {
		t.Run(kind, func(t *testing.T) {
			report := reportOf(t, "-fragmentation", kind, "-node-flags", "--lease-ttl=30s")
			rows := regexp.MustCompile(redoubtOne+` \| \d+ \| (\d+) \|`).FindAllStringSubmatch(report, -1)
			if len(rows) != 1 {
				t.Fatalf("want one row of a node in\n%s", report)
			}
			peak, _ := strconv.Atoi(rows[0][1])
			if t.Logf("a peak of %d MiB", peak); peak > allowed {
				t.Errorf("more than %d MiB in\n%s", allowed, report)
			}
		})
	}
}

func TestJobHashesTakeLittleMoreThanInRedis(t *testing.T) {
	testenv.Measurement(t)
	report := reportOf(t, "-collections", "job", "-node-flags", "--lease-ttl=30s")
	row := regexp.MustCompile(`\| 200000 × 1 (?:\| [1-9]\d* ){3}\| [\d.]+ \| ([\d.]+) `).FindStringSubmatch(report)
	if row == nil {
		t.Fatalf("want a complete row in\n%s", report)
	}
	if ratio, _ := strconv.ParseFloat(row[1], 64); ratio > 1.15 {
		t.Errorf("a ratio of %.2f in\n%s", ratio, report)
	}
}
