package cluster

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// SlowSyncs delays each sync of the machine's running etcd member, until repair is called.
func (m *Machine) SlowSyncs(by time.Duration) (repair func()) {
	m.t.Helper()
	pid, err := os.ReadFile(m.Dir.Path(home.Run, "etcd.pid"))
	must(m.t, err)
	return m.delaySyncs(by, string(pid))
}

// HangSyncs blocks each sync of the running processes that write to the disk of a machine on a Host.
func (m *Machine) HangSyncs() (repair func()) {
	m.t.Helper()
	var pids []string
	for _, pid := range m.Host.Processes(EtcdMember, Supervisor, "agent") {
		pids = append(pids, strconv.Itoa(pid))
	}
	return m.delaySyncs(time.Hour, strings.Join(pids, ","))
}

func (m *Machine) delaySyncs(by time.Duration, pids string) (repair func()) {
	m.t.Helper()
	strace := testenv.Start(m.t, testenv.Command{Name: "strace", Path: "strace", Args: strings.Fields(
		fmt.Sprintf("-f -o /dev/null -e trace=fsync,fdatasync -e inject=fsync,fdatasync:delay_enter=%dms -p %s", by.Milliseconds(), pids))})
	awaitLog(m.t, strace, 0, "attached")
	return func() { strace.Terminate(Patience) }
}
