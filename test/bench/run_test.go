package main

import (
	"io"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/test/testenv"
)

// TestRun is the whole program, small and without Redoubt.
func TestRun(t *testing.T) {
	c, err := parseFlags([]string{
		"-redis-only", "-ops", "zones,get,set,mix", "-rounds", "1", "-requests", "40", "-keys", "100", "-clients", "1", "-pipelines", "1",
	}, io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	if err := run(testContext(t), c, &out, t.Output()); err != nil {
		t.Fatal(err)
	}
	report := out.String()
	for _, want := range []string{
		"# Redoubt compared with Redis and Valkey\n", "1 rounds of 40 requests, 100 keys, values of 64 bytes.",
		"\n## One etcd member\n", "\n## Three etcd members\n",
		"| GET | 1 | 1 | Redis 8.8 |", "| SET | 1 | 1 | Valkey 9.1, appendfsync always |",
		"| SET | 1 | 1 | raw write and fdatasync |", "| SET | 1 | 1 | raw etcd put |", "| SET | 1 | 1 | raw etcd transaction |",
		"| 80% GET, 20% SET | 1 | 1 | Redis 8.8, 2 replicas, WAIT 2 |", "| SET on three disks | 1 | 1 | Valkey 9.1, 2 replicas, WAIT 2 |",
	} {
		if !strings.Contains(report, want) {
			t.Errorf("no %q in\n%s", want, report)
		}
	}
	if strings.Contains(report, "redoubt,") {
		t.Errorf("Redoubt in a run without it:\n%s", report)
	}
}

// TestIdleAndStarts is the measurement of idle connections and of starts, small.
func TestIdleAndStarts(t *testing.T) {
	testenv.Exhaustive(t)
	c, err := parseFlags([]string{"-idle", "200", "-starts", "7", "-clients", "1", "-rounds", "1", "-requests", "40", "-keys", "100"}, io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	if err := run(testContext(t), c, &out, t.Output()); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"\n| Redis 8.8 | ", "\n| redoubt, 1 etcd member | ", "\n| 7 | "} {
		row, _, _ := strings.Cut(out.String()[strings.Index(out.String(), want)+1:], "\n")
		if !strings.HasPrefix(row, want[1:]) || strings.Contains(row, "| 0 |") {
			t.Errorf("no %q, or nothing measured, in\n%s", want, out.String())
		}
	}
}

// TestFresh is the measurement of fresh reads, small.
func TestFresh(t *testing.T) {
	testenv.NeedsPrograms(t)
	c, err := parseFlags([]string{"-fresh", "-clients", "3", "-pipelines", "2", "-rounds", "1", "-requests", "40", "-keys", "100"}, io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	if err := run(testContext(t), c, &out, t.Output()); err != nil {
		t.Fatal(err)
	}
	for _, from := range []string{"the primary", "one replica, fresh", "three nodes, fresh", "three nodes, may be stale"} {
		if !strings.Contains(out.String(), "\n| 3 | 2 | "+from+" | ") {
			t.Errorf("no row of %s in\n%s", from, out.String())
		}
	}
}
