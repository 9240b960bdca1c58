package cluster

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/control/agent"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// machinePrefix is where an installation is stored in its bucket.
const machinePrefix = "prod"

// machineDir names a server's directory. It is short because the directory contains sockets.
const machineDir = "s"

// machinePorts is the size of a machine's --ports, which is enough for the endpoints of four clusters.
const machinePorts = 22

// quickStoreCheck spares each --init the 100 MB of the whole check. Unlike a flag, earlier releases ignore it.
const quickStoreCheck = "REDOUBT_QUICK_STORE_CHECK=true"

// Machine is a `redoubt server`: a directory, a range of ports on 127.0.0.1 or a Host, and an installed program.
type Machine struct {
	*testenv.Process // nil before Start
	Name             string
	Dir              home.Dir
	Port             int   // etcd's client port, the first of the range
	Host             *Host // nil unless it is on a Network

	t       testenv.TB
	program string
	env     []string
}

// NewMachine prepares a machine without starting it.
func NewMachine(t testenv.TB, name, program string) *Machine {
	t.Helper()
	root := t.TempDir()
	m := &Machine{t: t, Name: name, program: filepath.Join(root, "redoubt"), Dir: home.Dir(filepath.Join(root, machineDir)), Port: testenv.FreePorts(t, 7+machinePorts)}
	m.env = []string{home.Env + "=" + string(m.Dir), quickStoreCheck}
	m.Install(program)
	return m
}

// NewMachine prepares a machine on a new Host, where it uses the default ports.
func (n *Network) NewMachine(name, program string) *Machine {
	n.t.Helper()
	return n.newMachine(n.NewHost(), name, program)
}

// NewMachineOn is NewMachine with limits. The server finds out how much memory it has, and keeps its temporary files
// on its disk, as under systemd. The process must have been started by IsolateAsRoot.
func (n *Network) NewMachineOn(hw Hardware, name, program string) *Machine {
	n.t.Helper()
	h := n.newHost(hw.Device)
	h.cgroup = hw.Cgroup
	m := n.newMachine(h, name, program)
	must(n.t, os.MkdirAll(m.Dir.Path(home.Temp), 0o700))
	m.AddEnv("TMPDIR=" + filepath.Join(n.mountPoint, machineDir, home.Temp))
	return m
}

func (n *Network) newMachine(h *Host, name, program string) *Machine {
	n.t.Helper()
	m := &Machine{t: n.t, Name: name, Host: h, program: filepath.Join(n.t.TempDir(), "redoubt"), Dir: home.Dir(filepath.Join(h.disk, machineDir))}
	m.env = []string{home.Env + "=" + filepath.Join(n.mountPoint, machineDir), quickStoreCheck}
	m.Install(program)
	return m
}

// Install replaces the machine's program, as a package upgrade does. It restarts nothing.
func (m *Machine) Install(program string) {
	m.t.Helper()
	must(m.t, errors.Join(os.RemoveAll(m.program), os.Symlink(program, m.program)))
}

// InitArgs are the flags that create an installation. It also gives the machine the bucket's keys, which machines
// that join receive from it.
func (m *Machine) InitArgs(s3 *stores.S3, more ...string) []string {
	m.env = append(m.env, s3.Env()...)
	return append([]string{"--init", "--store", s3.URL(machinePrefix), "--store-endpoint", s3.Endpoint, "--store-path-style"}, more...)
}

// JoinArgs are --join ADDRESS --token TOKEN, with which another machine joins this one.
func (m *Machine) JoinArgs(tokenFlags ...string) []string {
	m.t.Helper()
	words := strings.Fields(m.Run(0, append([]string{"server", "token"}, tokenFlags...)...))
	return words[len(words)-4:]
}

// ServerArgs is the command line that Start runs.
func (m *Machine) ServerArgs(flags []string) []string {
	if m.Host != nil {
		args := []string{"server", "--name", m.Name, "--address", m.Host.Address}
		if m.Host.cgroup == "" {
			args = append(args, "--memory", "4GiB")
		}
		return append(args, flags...)
	}
	return append([]string{
		"server", "--name", m.Name, "--address", "127.0.0.1", "--memory", "1GiB", "--etcd-port", strconv.Itoa(m.Port),
		"--api-port", strconv.Itoa(m.Port + 3), "--metrics-listen", local(m.Port + 4), "--ports", portRange(m.Port+7, machinePorts),
	}, flags...)
}

// Start starts the server without waiting for it. The process has a new log.
func (m *Machine) Start(flags ...string) *Machine {
	m.t.Helper()
	c := m.Command(m.ServerArgs(flags)...)
	c.Forbid = []string{"DATA RACE"} // etcd may panic when a test destroys its data
	m.Process = testenv.Start(m.t, c)
	m.t.Cleanup(m.PowerOff)
	return m
}

// PowerOff kills the server, and stops the nodes that outlive it.
func (m *Machine) PowerOff() {
	m.t.Helper()
	if m.Host != nil {
		m.Host.powerOff()
		m.Wait(Patience)
		return
	}
	m.Kill()
	testenv.Eventually(m.t, Patience, "the nodes have exited", func(context.Context) error {
		return agent.StopAll(m.Dir.Path(home.Agent), 50*time.Millisecond)
	})
}

// AwaitReady waits until the server reports that it is ready.
func (m *Machine) AwaitReady() *Machine {
	m.t.Helper()
	awaitLog(m.t, m.Process, 0, "Server "+m.Name+" is ready.")
	return m
}

// Command returns a command as an operator runs it on the machine.
func (m *Machine) Command(args ...string) testenv.Command {
	c := Command(m.program, m.env, args...)
	c.Name = m.Name
	if m.Host != nil {
		line := append(m.Host.enter(c.Path), args...)
		c.Path, c.Args = line[0], line[1:]
	}
	return c
}

// Run runs a command that must exit with the given code, and returns its output.
func (m *Machine) Run(want int, args ...string) string {
	m.t.Helper()
	return Expect(m.t, want, m.Command(args...))
}

// AwaitOutput repeats a command until its output, with single spaces, matches all patterns.
func (m *Machine) AwaitOutput(command string, patterns ...string) {
	m.t.Helper()
	testenv.Eventually(m.t, Patience, command, func(context.Context) error {
		out, _ := Run(m.t, m.Command(strings.Fields(command)...))
		for _, p := range patterns {
			if !regexp.MustCompile(p).MatchString(strings.Join(strings.Fields(out), " ")) {
				time.Sleep(300 * time.Millisecond) // each attempt starts a program
				return fmt.Errorf("no %q in:\n%s", p, out)
			}
		}
		return nil
	})
}

// AwaitServers waits until `redoubt server ls` prints a summary, and rows such as "a voter ready".
func (m *Machine) AwaitServers(summary string, rows ...string) {
	m.t.Helper()
	patterns := []string{summary}
	for _, row := range rows {
		patterns = append(patterns, " "+strings.Replace(row, " ", " 127.0.0.1 ", 1))
	}
	m.AwaitOutput("server ls", patterns...)
}

// HostPath returns where the caller finds a file whose absolute path one of the machine's processes has reported.
func (m *Machine) HostPath(path string) string {
	if m.Host == nil {
		return path
	}
	return filepath.Join("/proc", m.Host.holder, "root", path)
}

// State returns what the server has saved in its directory.
func (m *Machine) State() home.State {
	m.t.Helper()
	state, err := m.Dir.Load()
	must(m.t, err)
	return state
}
