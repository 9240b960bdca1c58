package cluster

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/redoubtdb/redoubt/internal/sys/flock"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// AgentPorts is the size of an agent's port range, with room for the endpoints of seven clusters.
const AgentPorts = 40

// AgentOptions describe an agent.
type AgentOptions struct {
	Host       int               // from 0; selects the ID, the zone and a loopback address
	FirstPort  int               // of AgentPorts free ports, which hosts can share
	NodeConfig map[string]string // settings of its nodes; lease-ttl defaults to LongLease
	Flags      []string
}

// Agent is a `redoubt agent`.
type Agent struct {
	*testenv.Process
	ID, Dir, Address string
	Args             []string
}

// StartAgent starts an agent without waiting for it. Cleanup kills its nodes too.
func (g Target) StartAgent(t testenv.TB, o AgentOptions) *Agent {
	t.Helper()
	settings := map[string]string{"lease-ttl": LongLease.String()}
	maps.Copy(settings, o.NodeConfig)
	zone := string(rune('a' + o.Host))
	a := &Agent{ID: "host-" + zone, Dir: filepath.Join(t.TempDir(), "agent"), Address: fmt.Sprint("127.0.0.", 11+o.Host)}
	a.Args = slices.Concat([]string{
		"agent", "--host-id", a.ID, "--az", zone, "--address", a.Address, "--memory", "2GiB", "--ports", portRange(o.FirstPort, AgentPorts),
		"--dir", a.Dir, "--node-config", writeConfig(t, settings), "--nofile", "4096", "--grace", "20s", "--log-level", "info",
	}, g.StoreFlags(), o.Flags)
	t.Cleanup(func() { a.KillNodes(t) }) // runs after the agent is killed
	a.Process = testenv.Start(t, g.BareCommand(a.ID, a.Args...))
	return a
}

// writeConfig returns the path of a new configuration file.
func writeConfig(t testenv.TB, settings map[string]string) string {
	t.Helper()
	text, err := json.Marshal(settings)
	must(t, err)
	path := filepath.Join(t.TempDir(), "config.yaml")
	must(t, os.WriteFile(path, text, 0o600))
	return path
}

// KillNodes kills the nodes that a dead agent has left running, and checks their logs.
func (a *Agent) KillNodes(t testenv.TB) {
	t.Helper()
	dirs, err := filepath.Glob(filepath.Join(a.Dir, "nodes", "*"))
	must(t, err)
	for _, dir := range dirs {
		if pid := ChildPID(dir); pid > 0 && ChildRuns(dir) {
			must(t, syscall.Kill(pid, syscall.SIGKILL))
		}
		testenv.Eventually(t, Patience, "the node in "+dir+" has exited", func(context.Context) error {
			if ChildRuns(dir) {
				return errors.New("its lock is held")
			}
			return nil
		})
		log, err := os.ReadFile(filepath.Join(dir, "log"))
		for _, bad := range testenv.RedoubtForbid {
			if err == nil && bytes.Contains(log, []byte(bad)) {
				t.Errorf("%q in the log of %s", bad, dir)
			}
		}
		if t.Failed() {
			t.Logf("log of %s:\n%s", dir, log[max(0, len(log)-4000):])
		}
	}
}

// ChildRuns reports whether the process that an agent has started in a directory is running.
func ChildRuns(dir string) bool {
	lock, err := flock.Try(filepath.Join(dir, "lock"))
	if err == nil {
		lock.Close()
	}
	return errors.Is(err, flock.ErrHeld)
}

// ChildPID returns the ID of the last process that an agent has started in a directory, or 0.
func ChildPID(dir string) int {
	var p struct{ PID int }
	if b, err := os.ReadFile(filepath.Join(dir, "pid")); err != nil || json.Unmarshal(b, &p) != nil {
		return 0
	}
	return p.PID
}
