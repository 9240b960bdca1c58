package node

import (
	"strings"
	"testing"
)

func TestNoFormOfPasswordIsShown(t *testing.T) {
	t.Parallel()
	n := startNode(t, nil)
	c, monitor := talk(t, n), talk(t, n)
	c.Expect([2]string{"CONFIG SET slowlog-log-slower-than 0", "+OK"})
	monitor.Expect([2]string{"MONITOR", "+OK"})
	for _, request := range []string{
		"AUTH hunter2", "AUTH u hunter2", "AUTH u v hunter2",
		"HELLO 2 AUTH u hunter2", "HELLO AUTH u hunter2", "HELLO 2 AUTH hunter2", "HELLO hunter2", "HELLO 2 u hunter2",
		"HELLO 2 SETNAME auth AUTH u hunter2", "HELLO 2 AUTH u p AUTH u hunter2", "HELLO 2 SETNAME AUTH u hunter2",
		"HELLO 4 AUTH u hunter2", "HELLO 2 ATUH u hunter2", "HELLO 2 AUTH setname hunter2",
		"MIGRATE h 1 k 0 1 AUTH hunter2", "MIGRATE h 1 k 0 1 COPY AUTH2 u hunter2", "MIGRATE h 1 k 0 AUTH u hunter2",
		"COMMAND GETKEYS MIGRATE h 1 k 0 1 AUTH hunter2", "COMMAND GETKEYSANDFLAGS AUTH hunter2",
		"ACL SETUSER u >hunter2", "ACL DRYRUN u AUTH hunter2",
		"CONFIG SET masterauth hunter2", "CONFIG SET requirpass hunter2", "CONFIG SET timeout requirepass hunter2",
		"CONFIG SET timeout 0 RequirePass hunter2",
	} {
		c.Get(request)
		name, _, _ := strings.Cut(request, " ")
		if got := c.Get("SLOWLOG GET 1"); strings.Contains(got, "hunter2") || !strings.Contains(got, name) {
			t.Errorf("%s: SLOWLOG has %s", request, got)
		}
	}
	c.Get("ECHO last")
	for line := ""; !strings.Contains(line, `"last"`); line = monitor.Line() {
		if strings.Contains(line, "hunter2") {
			t.Errorf("MONITOR shows %s", line)
		}
	}
}
