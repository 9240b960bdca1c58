package golden

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/dev"
	"github.com/redoubtdb/redoubt/test/testenv"
)

const (
	// patience bounds what takes a moment, on a machine that does much else.
	patience = 2 * time.Minute
	// hostPorts is how many nodes each of a dev's three hosts has ports for.
	hostPorts = 2
	// mostLog is how much of a node's log a failure shows, in bytes.
	mostLog = 4 << 10
)

// environment keeps the AWS SDK from asking a cloud's machine for anything.
var environment = []string{"AWS_EC2_METADATA_DISABLED=true"}

// Laptop is a `redoubt dev` on a folder, run by the program of any version.
type Laptop struct {
	dev.Endpoints
	Dir     string
	Program string

	t    testenv.TB
	args []string
	proc *testenv.Process
	// FirstPort is the first of those that nodes of further clusters have.
	FirstPort int
}

// Ports takes free ports for the nodes of further clusters.
func Ports(t testenv.TB) int {
	t.Helper()
	return testenv.FreePorts(t, 3*hostPorts)
}

// StartLaptop starts one on free ports and waits until it serves. It allows DEBUG.
func StartLaptop(t testenv.TB, program, dir string, firstPort int, flags ...string) *Laptop {
	t.Helper()
	l := &Laptop{Dir: dir, Program: program, t: t, FirstPort: firstPort}
	t.Cleanup(l.endNodes) // after the dev itself has ended
	t.Cleanup(l.explain)
	l.args = append([]string{
		"dev", "--dir", dir, "--port", "0", "--s3-port", "0", "--enable-debug-command", "local",
		"--api-port", strconv.Itoa(testenv.FreePort(t)), "--metrics-port", strconv.Itoa(testenv.FreePort(t)),
		"--node-ports", fmt.Sprintf("%d-%d", firstPort, firstPort+3*hostPorts-1),
	}, flags...)
	l.proc = testenv.Start(t, testenv.Command{
		Name: "dev", Path: program, Args: l.args, Forbid: testenv.RedoubtForbid, Env: environment,
	})
	l.await()
	return l
}

func (l *Laptop) await() {
	l.t.Helper()
	testenv.Eventually(l.t, patience, "dev serves", func(context.Context) (err error) {
		if !l.proc.Running() {
			l.t.Fatalf("dev has ended:\n%s", l.proc.Log())
		}
		l.Endpoints, err = dev.ReadEndpoints(l.Dir)
		return err
	})
}

// explain shows, after a failure, what the nodes of further clusters wrote last.
func (l *Laptop) explain() {
	if !l.t.Failed() {
		return
	}
	logs, err := filepath.Glob(filepath.Join(l.Dir, "hosts", "*", "nodes", "*", "log"))
	if err != nil {
		l.t.Errorf("%v", err)
	}
	for _, file := range logs {
		b, err := os.ReadFile(file)
		l.t.Logf("%s (%v):\n%s", file, err, b[max(0, len(b)-mostLog):])
	}
}

// endNodes ends the nodes of further clusters that a killed dev has left.
func (l *Laptop) endNodes() {
	files, err := filepath.Glob(filepath.Join(l.Dir, "hosts", "*", "nodes", "*", "pid"))
	if err != nil {
		l.t.Errorf("%v", err)
	}
	for _, file := range files {
		var at struct{ PID int }
		if b, err := os.ReadFile(file); err != nil || json.Unmarshal(b, &at) != nil {
			continue // it was stopped
		}
		if line, err := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", at.PID)); err == nil && strings.Contains(string(line), filepath.Dir(file)) {
			_ = syscall.Kill(at.PID, syscall.SIGKILL) // it may just have ended
		}
	}
}

// Stop ends it as Ctrl-C does.
func (l *Laptop) Stop() {
	l.t.Helper()
	if code := l.proc.Interrupt(patience); code != 0 {
		l.t.Fatalf("dev ends with exit code %d:\n%s", code, l.proc.Log())
	}
}

// Restart stops it and starts it again, with its flags and some more.
func (l *Laptop) Restart(flags ...string) {
	l.t.Helper()
	l.Stop()
	l.proc.RestartWith(append(l.args, flags...))
	l.await()
}

// Try runs a command of the program on the folder.
func (l *Laptop) Try(args ...string) (output string, code int) {
	l.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	output, code, err := testenv.Run(ctx, testenv.Command{
		Name: "redoubt", Path: l.Program, Args: append(args, "--dir", l.Dir), Forbid: testenv.RedoubtForbid,
		Env: environment,
	})
	if err != nil {
		l.t.Fatalf("redoubt %s: %v\n%s", strings.Join(args, " "), err, output)
	}
	return output, code
}

// Run is Try for what must succeed.
func (l *Laptop) Run(args ...string) string {
	l.t.Helper()
	output, code := l.Try(args...)
	if code != 0 {
		l.t.Fatalf("redoubt %s: exit code %d\n%s", strings.Join(args, " "), code, output)
	}
	return output
}

// Databases are those of the dev's own primary.
func (l *Laptop) Databases() Databases {
	return Connect(l.t, redis.Options{Addr: l.Nodes[0].Address})
}

// silent has go-redis not write of servers that are not up yet.
type silent struct{}

func (silent) Printf(context.Context, string, ...any) {}

func init() { redis.SetLogger(silent{}) }

// Connect makes clients for the databases of one server, in Redis's first protocol.
func Connect(t testenv.TB, o redis.Options) Databases {
	clients := map[int]*redis.Client{}
	return func(db int) *redis.Client {
		if clients[db] == nil {
			o := o
			o.DB, o.Protocol, o.DisableIdentity, o.DialerRetries, o.ReadTimeout = db, 2, true, 1, time.Minute
			clients[db] = redis.NewClient(&o)
			t.Cleanup(func() { _ = clients[db].Close() })
		}
		return clients[db]
	}
}
