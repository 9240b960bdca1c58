package release

import (
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/redoubtdb/redoubt/test/testenv"
)

// machine is where packages are installed. All share the test's network.
type machine interface {
	// path is where the test finds a file of the machine.
	path(name string) string
	// command is how the test runs a program of the machine.
	command(args ...string) []string
	install(release)
	// restart starts a unit, after its end if it runs. It does not wait until it serves.
	restart(unit string)
	// revive is Restart=always: a program may give up on an etcd that is slow to answer.
	revive(unit string)
	// kill ends a child of the agent.
	kill(pid int)
	remove()
}

// booted is a machine of scripts/machine.
type booted struct {
	t            *testing.T
	process      *testenv.Process
	root, format string
}

func boot(t *testing.T, releases, format string) machine {
	dir := t.TempDir()
	m := &booted{t: t, format: format}
	m.process = testenv.Start(t, testenv.Command{Name: "machine", Path: script(t, "machine"), Args: []string{"boot", dir, "--bind-ro=" + releases + ":/releases"}})
	m.root = "/proc/" + strconv.Itoa(m.process.PID()) + "/root" + dir + "/root"
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(try(context.Background(), m.command("journalctl", "--no-pager", "--lines=40")...))
		}
		m.process.Terminate(patience)
	})
	await(t, "active", m.command("systemctl", "is-active", "multi-user.target")...)
	if format == "rpm" {
		m.run("apt-get", "-qq", "install", "--no-download", "--no-install-recommends", "rpm")
	}
	return m
}

func (m *booted) path(name string) string { return m.root + name }

func (m *booted) command(args ...string) []string {
	return append([]string{script(m.t, "machine"), "run", strconv.Itoa(m.process.PID())}, args...)
}

func (m *booted) run(args ...string) string { return run(m.t, m.command(args...)...) }

func (m *booted) install(r release) {
	r.dir = "/releases/" + filepath.Base(r.dir)
	install := []string{"dpkg", "--install"}
	if m.format == "rpm" { // which does not know what Debian has installed
		install = []string{"rpm", "--upgrade", "--nodeps", "--force-debian"}
	}
	pids := func() string { return m.run("sh", "-c", "systemctl show --property=MainPID 'redoubt*' | sort") }
	before := pids()
	m.run(append(install, r.packages(m.format)...)...)
	if after := pids(); after != before {
		m.t.Errorf("installing changed what runs from %q to %q", before, after)
	}
}

func (m *booted) restart(unit string) {
	m.run("sh", "-ec", "systemctl enable $0; systemctl stop $0; systemctl start --no-block $0", unit)
}

func (m *booted) revive(string) {} // systemd does

func (m *booted) kill(pid int) { m.run("sh", "-c", "kill -9 "+strconv.Itoa(pid)) }

func (m *booted) remove() {
	if m.format == "rpm" {
		m.run("rpm", "--erase", "--force-debian", "redoubt", "redoubt-etcd")
	} else {
		m.run("dpkg", "--purge", "redoubt", "redoubt-etcd")
	}
	if left := m.run("sh", "-c", "find /proc -maxdepth 1 -ignore_readdir_race -user redoubt -o -user redoubt-etcd; find /etc/systemd -name 'redoubt*'"); left != "" {
		m.t.Errorf("still running or enabled:\n%s", left)
	}
}

// folder is a machine without systemd: dpkg installs below a directory, and the test reads the units.
type folder struct {
	t     *testing.T
	root  string
	units map[string]*testenv.Process
}

func newFolder(t *testing.T) machine {
	m := &folder{t: t, root: t.TempDir(), units: map[string]*testenv.Process{}}
	write(t, m.path("/var/lib/dpkg/status"), "")
	t.Cleanup(m.stop)
	return m
}

func (m *folder) path(name string) string { return m.root + name }

var absolute = regexp.MustCompile(`(^|[ =-])(/(etc|usr|var)/)`)

// moved has the paths in a text lead into the folder.
func (m *folder) moved(text string) string {
	// The folder may itself be below /var.
	return absolute.ReplaceAllString(strings.ReplaceAll(text, m.root, ""), "${1}"+m.root+"${2}")
}

func (m *folder) command(args ...string) []string {
	args = slices.Clone(args)
	for i := range args {
		args[i] = m.moved(args[i])
	}
	return args
}

func (m *folder) dpkg(args ...string) {
	run(m.t, append([]string{"env", "PATH=/usr/sbin:/usr/bin:/sbin:/bin", testenv.Tool(m.t, "fakeroot"), "dpkg", "--root", m.root,
		"--log", m.path("/dpkg.log"), "--force-script-chrootless,depends,unsafe-io"}, args...)...)
}

func (m *folder) install(r release) {
	m.dpkg(append([]string{"--install"}, r.packages("deb")...)...)
	for _, name := range []string{"/etc/redoubt/agent.yaml", "/etc/redoubt/control.yaml"} {
		write(m.t, m.path(name), m.moved(read(m.t, m.path(name))))
	}
}

// assignments are the lines NAME=VALUE of a unit or an environment file.
func assignments(text string) []string {
	return regexp.MustCompile(`(?m)^\w+=.*`).FindAllString(text, -1)
}

func (m *folder) restart(unit string) {
	t := m.t
	if p := m.units[unit]; p != nil {
		p.Terminate(patience)
	}
	file, instance, isInstance := strings.Cut(strings.TrimSuffix(unit, ".service"), "@")
	if isInstance {
		file += "@"
	}
	text := strings.ReplaceAll(read(t, m.path("/usr/lib/systemd/system/"+file+".service")), "%i", instance)
	if unit == agentUnit {
		contains(t, text, "\nKillMode=process\n") // as Terminate does it
	}
	c := testenv.Command{Name: unit, Forbid: testenv.RedoubtForbid}
	for _, line := range assignments(m.moved(text)) {
		switch key, value, _ := strings.Cut(line, "="); key {
		case "User":
			contains(t, "\n"+read(t, m.path("/etc/passwd")), "\n"+value+":")
		case "StateDirectory":
			check(t, os.MkdirAll(m.path("/var/lib/"+value), 0o700))
		case "WorkingDirectory":
			c.Dir = value
		case "Environment":
			c.Env = append(c.Env, value)
		case "EnvironmentFile":
			c.Env = append(c.Env, assignments(read(t, strings.TrimPrefix(value, "-")))...)
		case "ExecStart":
			for _, variable := range slices.Backward(c.Env) {
				name, is, _ := strings.Cut(variable, "=")
				value = strings.ReplaceAll(value, "$"+name, is)
			}
			words := strings.Fields(value)
			c.Path, c.Args = words[0], words[1:]
		}
	}
	m.units[unit] = testenv.Start(t, c)
}

func (m *folder) revive(unit string) { check(m.t, m.units[unit].Revive()) }

func (m *folder) kill(pid int) {
	testenv.Eventually(m.t, patience, "the end of a process", func(context.Context) error {
		// It may have ended before, and the number be another's.
		args, _ := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/cmdline")
		if strings.Contains(string(args), m.root) && syscall.Kill(pid, syscall.SIGKILL) == nil {
			return os.ErrExist
		}
		return nil
	})
}

// pidOf reads an agent's note of a child.
func pidOf(t *testing.T, file string) int {
	var note struct{ PID int }
	check(t, json.Unmarshal([]byte(read(t, file)), &note))
	return note.PID
}

// stop ends the units, and the agent's children, which outlive it.
func (m *folder) stop() {
	for _, p := range m.units {
		p.Kill()
	}
	files, err := filepath.Glob(m.path("/var/lib/redoubt/nodes/*/pid"))
	check(m.t, err)
	for _, file := range files {
		m.kill(pidOf(m.t, file))
	}
}

func (m *folder) remove() {
	m.stop()
	m.dpkg("--purge", "redoubt", "redoubt-etcd")
}
