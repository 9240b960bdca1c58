package servers

import (
	"strings"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/test/cluster"
)

// explainsLostQuorum runs the reading commands, once the server has noticed that it is alone. Each must name the
// cause, and none may advise a removal, which needs the quorum.
func (m *machine) explainsLostQuorum(down ...string) {
	m.t.Helper()
	const cause = "reaches no quorum of etcd"
	m.AwaitOutput("cluster ls", "NoQuorum: server "+m.Name+" "+cause)

	var all sync.WaitGroup
	check := func(line string, wantCode int, want ...string) {
		all.Go(func() {
			began := time.Now()
			out, code := cluster.Run(m.t, m.Command(strings.Fields(line)...))
			m.t.Logf("%s has ended after %.1f s", line, time.Since(began).Seconds())
			complete := true
			for _, text := range want {
				complete = complete && strings.Contains(out, text)
			}
			// "Still waiting" is printed once a command has retried for 15 s.
			if code != wantCode || !complete || strings.Contains(out, "server remove") || strings.Contains(out, "Still waiting") {
				m.t.Errorf("%s has exited with %d, want %d and %q:\n%s", line, code, wantCode, want, out)
			}
		})
	}
	conditions := []string{cause}
	for _, name := range down {
		conditions = append(conditions, "voter "+name+" does not answer")
	}
	for _, line := range []string{
		"cluster show shop", "cluster connection shop", "event ls", "settings shop", "operation ls", "host ls", "user ls", "token ls", "etcd ls",
		"status --cluster shop", "standby status --cluster shop", "wal ls --cluster shop", "history --cluster shop orders",
	} {
		check(line, 1, conditions...)
	}
	check("status", 0, conditions...)
	check("doctor --quick", 3, conditions...)
	check("server token ls", 1, "no quorum")
	check("settings", 0, "server "+down[0]+" does not answer")
	all.Wait()
}
