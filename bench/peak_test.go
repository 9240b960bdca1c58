package main

import (
	"io"
	"regexp"
	"strings"
	"testing"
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
