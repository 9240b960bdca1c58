package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/cmd/cli/exit"
)

func TestTargetErrors(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	config := filepath.Join(dir, "node.yaml")
	if err := os.WriteFile(config, []byte("cluster: c\nlisten: :6379\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		args []string
		code int
		want string
	}{
		{[]string{"status", "--dir", dir}, exit.NotFound, "redoubt dev --dir " + dir},
		{[]string{"recover", "--dir", dir}, exit.NotFound, "redoubt dev --recover --dir " + dir},
		{[]string{"status", "--cluster", "c"}, exit.Usage, "also requires --etcd, --store"},
		{[]string{"failover", "--cluster", "c"}, exit.Usage, "also requires --etcd"},
		{[]string{"snapshot", "ls", "--cluster", "c"}, exit.Usage, "also requires --store"},
		{[]string{"status", "--config", config}, exit.Usage, "also requires --etcd, --store"},
		{[]string{"status", "--dir", dir, "--cluster", "c"}, exit.Usage, "one or the other"},
		{[]string{"status", "--shard", "10000"}, exit.Usage, "--shard must be"},
		{[]string{"snapshot", "show"}, exit.Usage, "needs a snapshot name"},
		{[]string{"snapshot", "show", "a", "b"}, exit.Usage, "takes one snapshot name"},
		{[]string{"snapshot", "creat"}, exit.Usage, "did you mean create?"},
		{[]string{"server", "init"}, exit.Usage, "did you mean --init?"},
		{[]string{"cluster", "failover", "shop", "--wait"}, exit.Usage, "has no command \"failover\", did you mean `redoubt failover`?"},
		{[]string{"cluster", "region", "promote", "shop"}, exit.Usage, "did you mean `redoubt promote`?"},
		{[]string{"snapshots"}, exit.Usage, "did you mean snapshot?"},
		{[]string{"wal", "cat", "--from", "9", "--to", "3", "--dir", dir}, exit.NotFound, "not running"},
		{[]string{"status", "--bogus"}, exit.Usage, "redoubt status --help"},
	} {
		_, stderr, code := cli(t, c.args...)
		if code != c.code || !strings.Contains(stderr, c.want) {
			t.Errorf("%q: exit code %d and %q, want %d and %q", c.args, code, stderr, c.code, c.want)
		}
	}
}

func TestTargetUnreachable(t *testing.T) {
	t.Parallel() // it waits for a timeout
	_, stderr, code := cli(t, "failover", "--cluster", "c", "--etcd", "http://127.0.0.1:1")
	if code != exit.Failed || !strings.Contains(stderr, "etcd at http://127.0.0.1:1") || !strings.Contains(stderr, "no answer within") {
		t.Errorf("exit code %d and %q", code, stderr)
	}
}

// Every command explains itself and its exit codes.
func TestHelp(t *testing.T) {
	t.Parallel()
	for _, c := range allCommands(newRoot()) {
		args := append(strings.Fields(c.CommandPath())[1:], "--help")
		stdout, stderr, code := cli(t, args...)
		if code != exit.OK || stderr != "" {
			t.Errorf("%q: exit code %d, %s", args, code, stderr)
		}
		if len(c.Long) < 100 || !strings.Contains(stdout, "Exit codes:") {
			t.Errorf("%q says too little:\n%s", args, stdout)
		}
		if !c.HasSubCommands() && c.Example == "" {
			t.Errorf("%q has no example", args)
		}
		for _, line := range strings.Split(c.Long, "\n") {
			if len(line) > 90 {
				t.Errorf("%q: a line of %d columns: %s", args, len(line), line)
			}
		}
	}
}
