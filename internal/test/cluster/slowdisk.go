package cluster

import (
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/internal/app/machine/home"
	"github.com/redoubtdb/redoubt/internal/test/testenv"
)

// SlowSyncs delays each sync of the machine's running etcd member, until repair is called.
func (m *Machine) SlowSyncs(by time.Duration) (repair func()) {
	m.t.Helper()
	pid, err := os.ReadFile(m.Dir.Path(home.Run, "etcd.pid"))
	must(m.t, err)
	strace := testenv.Start(m.t, testenv.Command{Name: "strace", Path: "strace", Args: strings.Fields(
		fmt.Sprintf("-f -o /dev/null -e trace=fsync,fdatasync -e inject=fsync,fdatasync:delay_enter=%dms -p %s", by.Milliseconds(), pid))})
	awaitLog(m.t, strace, 0, "attached")
	return func() { strace.Terminate(Patience) }
}
