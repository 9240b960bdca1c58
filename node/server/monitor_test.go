package server

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// TestMonitorThatDoesNotRead: who monitors and does not read is held to the limit of
// output buffers, and costs nothing once it is gone.
func TestMonitorThatDoesNotRead(t *testing.T) {
	n := serve(t)
	monitor, c := commandtest.Dial(t, n.addr), commandtest.Dial(t, n.addr)
	monitor.Do("MONITOR")
	n.settings.Output.Store(&OutputLimits{ClassNormal: {Hard: 1 << 20}})
	value := strings.Repeat("x", 64<<10)
	testenv.Eventually(t, testenv.Patience, "the monitor is cut off", func(context.Context) error {
		for range 50 {
			c.Do("ECHO", value)
		}
		if strings.Contains(string(c.Do("CLIENT", "LIST")), " flags=O ") {
			return fmt.Errorf("it monitors on")
		}
		return nil
	})
}

// TestMonitorWaitsForTheCommit: a line tells of nothing that could still be lost, also
// when it is about a read of what is not committed.
func TestMonitorWaitsForTheCommit(t *testing.T) {
	n := serve(t)
	log := n.log
	monitor, c, other := talk(t, n), talk(t, n), talk(t, n)
	if got := monitor.Ask("MONITOR"); got != "+OK" {
		t.Fatal(got)
	}
	log.Hold()
	c.Send("SET k 1")
	monitor.Waits(1)
	other.Send("GET k")
	monitor.Waits(2)
	log.Release()
	for _, want := range []string{`"SET" "k" "1"`, `"GET" "k"`} {
		if got := monitor.Line(); !strings.HasSuffix(got, want) {
			t.Errorf("told %s, want %s", got, want)
		}
	}
}
