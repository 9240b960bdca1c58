package integration

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/redoubtdb/redoubt/jobs/childexit"
	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// asService starts a command with the variable that systemd gives to a service's main process.
func asService(c testenv.Command) testenv.Command {
	const script = `ulimit -c "$(ulimit -H -c)"; export SYSTEMD_EXEC_PID=$$; exec "$0" "$@"`
	c.Path, c.Args = "/bin/sh", append([]string{"-c", script, c.Path}, c.Args...)
	return c
}

// Go's runtime treats SIGQUIT as a fatal error.
func TestCrashIsNotTakenForAnInvalidConfiguration(t *testing.T) {
	t.Parallel()
	const invalidConfiguration = 2
	c := cluster.Start(t, "shop", 1)
	cluster.Expect(t, invalidConfiguration, asService(c.Command("node", "--no-such-flag")))
	crash := func(n *cluster.Node) int {
		if err := syscall.Kill(n.PID(), syscall.SIGQUIT); err != nil {
			t.Fatal(err)
		}
		return n.Wait(cluster.Patience)
	}

	service := c.NewNode(t, cluster.NodeOptions{ID: "service"})
	service.Command = asService(service.Command)
	service.Start().AwaitListening()
	for file, want := range map[string]string{"limits": `Max core file size +0 +0 `, "coredump_filter": `^0+\n`} {
		text, err := os.ReadFile(fmt.Sprintf("/proc/%d/%s", service.PID(), file))
		if err != nil || !regexp.MustCompile(want).Match(text) {
			t.Fatalf("a crash could dump the data: %s has %s (%v)", file, text, err)
		}
	}
	if code := crash(service); code == invalidConfiguration || !strings.Contains(service.Log(), "goroutine ") {
		t.Errorf("a service crashed with exit status %d, want a signal and a stack trace", code)
	}

	child := c.NewNode(t, cluster.NodeOptions{ID: "child"}).Start().AwaitListening()
	if code := crash(child); childexit.IsPermanent(code, child.Log()) {
		t.Errorf("a child that crashed with exit status %d would not be retried", code)
	}
}
