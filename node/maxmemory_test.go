package node

import (
	"strings"
	"testing"
)

// maxmemory from the start is what CONFIG GET shows, and it holds.
func TestMaxMemoryFromTheStart(t *testing.T) {
	n := startNode(t, func(c *Config) { c.MaxMemory = "1mb" })
	c := talk(t, n)
	if got := c.Ask("SET k " + strings.Repeat("x", 40_000)); got != "+OK" {
		t.Fatal(got)
	}
	if got := c.Ask("SETRANGE k 2000000 x"); got != ":2000001" {
		t.Fatal(got)
	}
	if got, want := c.Ask("SET l x"), "-OOM command not allowed when used memory > 'maxmemory'."; got != want {
		t.Fatalf("beyond maxmemory %q, want %q", got, want)
	}
	bad := Config{MaxMemory: "much"}
	if err := bad.checkSettings(); err == nil || !strings.Contains(err.Error(), "maxmemory: ") {
		t.Fatalf("bad value: %v", err)
	}
}
