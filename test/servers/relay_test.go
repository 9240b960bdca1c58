package servers

import (
	"fmt"
	"os"
	"syscall"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/control/agent"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// freezeRelay stops the relay's process, at most until the test ends.
func (m *machine) freezeRelay() *os.Process {
	pid := agent.RelayIn(m.Dir.Path(home.Agent)).PID()
	if pid <= 0 {
		m.t.Fatal("the relay has no process")
	}
	relay, err := os.FindProcess(pid)
	must(m.t, err)
	must(m.t, relay.Signal(syscall.SIGSTOP))
	m.t.Cleanup(func() { relay.Signal(syscall.SIGCONT) })
	return relay
}

func TestFrozenRelayIsRestarted(t *testing.T) {
	testenv.Exhaustive(t)
	m := newMachine(t, "a", testenv.Redoubt(t))
	m.Start(m.InitArgs(stores.StartVersityGW(t))...).AwaitReady()
	app := m.createShop("--num-replicas-per-shard", "0")
	app.write(m)
	relay, frozen := m.freezeRelay(), time.Now()
	m.AwaitOutput("event ls", fmt.Sprint("RelayRestarted restarted the relay on a, because process ", relay.Pid))
	app.write(m)
	t.Logf("a client wrote again after %v\n%s", time.Since(frozen), m.Run(0, "event", "ls", "--resource", "hosts/a"))
	m.awaitHealthy()
}
