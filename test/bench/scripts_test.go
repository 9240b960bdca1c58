package main

import (
	"context"
	"io"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/test/testenv"
)

// TestScripts is the measurement of scripts, small. It fails if the servers' results differ.
func TestScripts(t *testing.T) {
	testenv.NeedsPrograms(t)
	c, err := parseFlags([]string{"-scripts", "-rounds", "1", "-requests", "16", "-repeat", "0"}, io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	if err := run(testContext(t), c, &out, t.Output()); err != nil {
		t.Fatal(err)
	}
	if rows := regexp.MustCompile(`(?m)^\| [^|]+ \| [\d.]+ \| [\d.]+ \| `).FindAllString(out.String(), -1); len(rows) != 5 {
		t.Errorf("%d rows with times, want 5, in\n%s", len(rows), out.String())
	}
	if !regexp.MustCompile(`BullMQ's scripts, per job \| [1-9][\d.]+ \| [1-9][\d.]+ \| \d`).MatchString(out.String()) {
		t.Errorf("no times and ratio for BullMQ in\n%s", out.String())
	}
}

func TestScriptsAlternateAndCompareResults(t *testing.T) {
	b := &bencher{options: options{rounds: 3}}
	servers := []timedServer{{server: &server{name: "a"}}, {server: &server{name: "b"}}}
	order := ""
	times, err := b.alternate(t.Context(), timedWorkload{"w", func(_ context.Context, s timedServer) (sample, string, error) {
		order += s.name
		return sample{ServerCPU: time.Duration(len(order)) * time.Microsecond}, "same", nil
	}}, servers)
	if err != nil || order != "abbaab" {
		t.Fatalf("order %q, %v", order, err)
	}
	if got, want := scriptRow("w", times), "| w | 4.0 | 3.0 | 1.20 | 0.75 to 2.00 |"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
	_, err = b.alternate(t.Context(), timedWorkload{"w", func(_ context.Context, s timedServer) (sample, string, error) {
		return sample{}, s.name, nil
	}}, servers)
	if want := `w: b returned "b", but a returned "a"`; err == nil || err.Error() != want {
		t.Errorf("%v, want %s", err, want)
	}
}
