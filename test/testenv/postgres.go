package testenv

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// postgresReady bounds making a cluster, and a start with its recovery.
const postgresReady = 3 * time.Minute

// nobody runs PostgreSQL for root, as whom it refuses to.
const nobody = 65534

// Postgres is a running PostgreSQL, Debian's, with a cluster of its own.
type Postgres struct {
	Addr string // host:port

	t        TB
	bin, dir string
	proc     *Process
}

// PostgresURL is that of the superuser at an address, which may be a proxy's.
func PostgresURL(addr string) string { return "postgres://test@" + addr + "/postgres?sslmode=disable" }

// StartPostgres returns when the server takes connections.
func StartPostgres(t TB) *Postgres {
	t.Helper()
	needsTool(t, "postgres")
	found, _ := filepath.Glob("/usr/lib/postgresql/*/bin/initdb")
	if len(found) == 0 {
		t.Fatalf("PostgreSQL is not installed: apt-get install postgresql")
	}
	dir, err := os.MkdirTemp("", "postgres") // no other user gets into the test's own
	if err == nil && os.Getuid() == 0 {
		err = os.Chown(dir, nobody, nobody)
	}
	if err != nil {
		t.Fatalf("%v", err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	p := &Postgres{t: t, bin: filepath.Dir(found[len(found)-1]), dir: dir}
	if made := Start(t, p.command("initdb", "--no-sync", "--auth=trust", "--username=test", "--encoding=UTF8", "--locale=C")); made.Wait(postgresReady) != 0 {
		t.Fatalf("initdb: %s", made.Log())
	}
	StartServer(t, "postgres", func() []*Process {
		port := FreePort(t)
		p.Addr = addr(port)
		// What a killed process has written is not lost without fsync.
		p.proc = Start(t, p.command("postgres", "-h", "127.0.0.1", "-p", strconv.Itoa(port), "-k", "", "--fsync=off", "--shared_buffers=16MB", "--dynamic_shared_memory_type=mmap"))
		return []*Process{p.proc}
	}, p.ready)
	t.Cleanup(func() {
		if p.proc.Running() {
			p.proc.Interrupt(postgresReady) // so that it gives its shared memory back
		}
	})
	return p
}

func (p *Postgres) command(name string, args ...string) Command {
	return p.unprivileged(Command{Name: name, Path: filepath.Join(p.bin, name), Args: append([]string{"-D", p.dir}, args...), Dir: p.dir})
}

// unprivileged makes a command run as nobody if the tests run as root.
func (p *Postgres) unprivileged(c Command) Command {
	if id := strconv.Itoa(nobody); os.Getuid() == 0 {
		c.Args = append([]string{"--reuid", id, "--regid", id, "--clear-groups", "--pdeathsig", "keep", c.Path}, c.Args...)
		c.Path = Tool(p.t, "setpriv")
	}
	return c
}

// ready reads what the server says of itself, as pg_ctl does.
func (p *Postgres) ready() error {
	return p.proc.Ready(postgresReady, func(context.Context) error {
		b, err := os.ReadFile(filepath.Join(p.dir, "postmaster.pid"))
		if text := string(b); err == nil && (!strings.HasPrefix(text, fmt.Sprintln(p.proc.PID())) || !strings.Contains(text, "\nready")) {
			return errors.New("it is starting")
		}
		return err
	})
}

// Crash sends SIGKILL to the server and its children, starts it again, and returns when it has recovered.
func (p *Postgres) Crash() {
	p.t.Helper()
	p.proc.Stop() // it reaps no child now, so their ids stay theirs
	all, _ := filepath.Glob("/proc/[0-9]*")
	for _, dir := range all {
		status, _ := os.ReadFile(dir + "/status")
		if pid, err := strconv.Atoi(filepath.Base(dir)); err == nil && strings.Contains(string(status), fmt.Sprintf("\nPPid:\t%d\n", p.proc.PID())) {
			_ = syscall.Kill(pid, syscall.SIGKILL)
		}
	}
	p.proc.Kill()
	// It refuses to start while one of them has the shared memory.
	Eventually(p.t, postgresReady, "PostgreSQL to recover", func(context.Context) error { return errors.Join(p.proc.Revive(), p.ready()) })
}
