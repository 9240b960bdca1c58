package node

import (
	"regexp"
	"testing"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// TestLatencyGraphEqualsRedis draws one column, and then one more of another height.
func TestLatencyGraphEqualsRedis(t *testing.T) {
	redis := testenv.StartRedis(t, "--enable-debug-command", "local")
	n := startNode(t, nil)
	var clients [2]*commandtest.Client
	for i, addr := range []string{n.Addr(), redis.Addr} {
		c := commandtest.Dial(t, addr)
		c.Do("CONFIG", "SET", "latency-monitor-threshold", "90")
		clients[i] = c
	}
	number := regexp.MustCompile(`[0-9]+`)
	for _, seconds := range []string{"0.1", "1.1"} { // which end in different seconds
		var drawn [2]string
		for i, c := range clients {
			c.Do("DEBUG", "SLEEP", seconds)
			v, err := commandtest.Parse(c.Do("LATENCY", "GRAPH", "command"))
			if err != nil {
				t.Fatal(err)
			}
			drawn[i] = number.ReplaceAllString(v.Text, "0")
		}
		if drawn[0] != drawn[1] {
			t.Errorf("after %s s\n got  %q\n want %q", seconds, drawn[0], drawn[1])
		}
	}
}
