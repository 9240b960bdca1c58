package node

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// TestMonitorEqualsRedis compares every line that a connection is sent that monitors
// another one, but for times and ports.
func TestMonitorEqualsRedis(t *testing.T) {
	t.Parallel()
	redis, n := testenv.StartRedis(t, "--enable-debug-command", "local"), startNode(t, nil)
	personal := regexp.MustCompile(`\+[0-9]+\.[0-9]{6} \[(\d+) 127\.0\.0\.1:[0-9]+\]`)
	var told [2][]string
	for i, addr := range []string{redis.Addr, n.Addr()} {
		monitor, c, waiting := commandtest.Dial(t, addr), commandtest.Dial(t, addr), commandtest.Dial(t, addr)
		if got := string(monitor.Do("MONITOR")); got != "+OK\r\n" {
			t.Fatalf("MONITOR: %q", got)
		}
		for _, request := range [][]string{
			{"SET", "k", "a\"b\\c\n\r\t\a\b\x00\x7f\xff'"}, {"get", "k"}, {"nosuch"}, {"GET"}, {"SELECT", "3"}, {"INCR", "n"}, {"SET", ""},
			{"SELECT", "0"}, {"LPUSH", "k", "wrong type"}, {"AUTH", "x"}, {"AUTH", "x", "y"}, {"HELLO", "2", "AUTH", "x", "y", "SETNAME", "z"},
			{"CONFIG", "GET", "maxclients"}, {"CLIENT", "ID"}, {"PING"}, {"DEBUG", "POPULATE", "2"}, {"COMMAND", "COUNT"},
			{"MULTI"}, {"SET", "a", "1"}, {"GET", "a"}, {"EXEC"}, {"MULTI"}, {"SET", "a", "1"}, {"DISCARD"},
			{"MULTI"}, {"MONITOR"}, {"EXEC"}, {"EXEC"}, {"RESET"}, {"FLUSHALL"},
		} {
			c.Do(request...)
		}
		waiting.Send([]byte("BLPOP"), []byte("q"), []byte("0"))
		waiting.Flush()
		testenv.Eventually(t, testenv.Patience, "the client waits", func(context.Context) error {
			if info := string(c.Do("INFO", "clients")); !strings.Contains(info, "blocked_clients:1") {
				return fmt.Errorf("%s", info)
			}
			return nil
		})
		c.Do("RPUSH", "q", "x")
		waiting.Receive()
		c.Do("ECHO", "last")
		for last := false; !last; {
			line := string(monitor.Receive())
			last = strings.Contains(line, `"last"`)
			if line = personal.ReplaceAllString(line, "<$1>"); !strings.Contains(line, `"INFO"`) {
				told[i] = append(told[i], line)
			}
		}
		// What it runs itself.
		for _, request := range [][]string{{"PING"}, {"CLIENT", "LIST"}, {"MONITOR"}} {
			monitor.Send(bytesOf(request)...)
		}
		monitor.Flush()
		told[i] = append(told[i], string(monitor.Receive()), personal.ReplaceAllString(string(monitor.Receive()), "<$1>"))
		list := string(monitor.Receive())
		told[i] = append(told[i], fmt.Sprint(strings.Count(list, "flags=O ")))
		told[i] = append(told[i], string(monitor.Do("RESET")), string(monitor.Do("PING")))
		c.Do("GET", "k")
		told[i] = append(told[i], string(monitor.Do("PING")))
	}
	if want, got := strings.Join(told[0], ""), strings.Join(told[1], ""); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func bytesOf(words []string) (args [][]byte) {
	for _, w := range words {
		args = append(args, []byte(w))
	}
	return args
}
