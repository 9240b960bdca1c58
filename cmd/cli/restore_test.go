package cli

import (
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/cmd/cli/clitest"
	"github.com/redoubtdb/redoubt/cmd/cli/exit"
	"github.com/redoubtdb/redoubt/cmd/cli/restorecmd"
	"github.com/redoubtdb/redoubt/dev"
	"github.com/redoubtdb/redoubt/jobs/restore"
)

func TestRestoreCommand(t *testing.T) {
	t.Parallel()
	dir, ctx := t.TempDir(), t.Context()
	cfg := dev.Config{Dir: dir}
	cfg.RequirePass = "sesame"
	d := startDev(t, cfg)
	c := redis.NewClient(&redis.Options{Addr: d.Endpoints().Nodes[0].Address, Password: "sesame"})
	defer c.Close()
	with := func(args ...string) []string { return append([]string{"restore", "--dir", dir}, args...) }
	fails := func(code int, text string, args ...string) {
		t.Helper()
		if _, stderr, got := cli(t, with(args...)...); got != code || !strings.Contains(stderr, text) {
			t.Errorf("%q: exit code %d, %s", args, got, stderr)
		}
	}
	answer := func(input string) (string, error) {
		var out strings.Builder
		root := newRoot()
		root.SetArgs(with("--before-flush"))
		root.SetIn(strings.NewReader(input))
		root.SetOut(&out)
		root.SetErr(&out)
		err := root.ExecuteContext(ctx)
		return out.String(), err
	}
	fails(exit.Usage, "specify the moment")
	fails(exit.Usage, "only one of", "--at", "-1m", "--resume")
	fails(exit.Usage, "remove --match", "--resume", "--exact")
	fails(exit.Usage, "pattern is empty", "--before-flush", "--match", "")
	fails(exit.Usage, "must be SHARD:ENTRY", "--at-seq", "1:x")
	fails(exit.Usage, "named twice", "--at-seq", "1:2,1:3")
	fails(exit.Usage, "needs a single", "--at-seq", "0:2,1:3", "--at-units", "1")
	fails(exit.NotFound, "no FLUSHALL", "--before-flush")
	fails(exit.NotFound, "no unfinished restore", "--resume")
	fails(exit.NotFound, "does not go back", "--at", "-1h")
	fails(exit.Failed, "REDISCLI_AUTH", "--status", "--pass", "wrong")

	for _, command := range [][]any{{"MSET", "a,b", 1, "b\x1b", 1, "c", 1}, {"FLUSHALL"}, {"MSET", "c", 2, "d", 2}} {
		if err := c.Do(ctx, command...).Err(); err != nil {
			t.Fatal(err)
		}
	}
	clitest.WantContains(t, "a dry run", mustCLI(t, with("--before-flush", "--exact", "--dry-run")...),
		`create     2 keys: a,b, "b\x1b"`, "overwrite  1 key: c", "delete     1 key: d")
	for _, no := range []string{"", "\n", "no\n"} {
		if out, err := answer(no); err == nil || !strings.Contains(out, "Change 2 keys? [y/N]") || c.DBSize(ctx).Val() != 2 {
			t.Errorf("after the answer %q: %v\n%s", no, err, out)
		}
	}
	if r := readJSON[restorecmd.Report](t, with("--before-flush", "--escaped", "--match", `\x61,b`, "--yes")...); r.Result.Created != 1 || r.Result.State != restore.Finished {
		t.Errorf("got %+v", r.Result)
	}
	if out, err := answer("Y\r\n"); exit.Code(err) != exit.NotFound || !strings.Contains(out, "Restored 1 of 2 keys") || c.DBSize(ctx).Val() != 4 {
		t.Errorf("after a confirmation: %v\n%s", err, out)
	}
	clitest.WantContains(t, "the status", mustCLI(t, with("--status")...), "finished", "1 of 1 key")
	clitest.WantContains(t, "the history", mustCLI(t, "history", "a,b", "--dir", dir), "RESTORE a,b", "redoubt-restore")
	flush, hint, _ := cli(t, "history", "a*", "--dir", dir)
	clitest.WantContains(t, "the history of a pattern", flush+hint, "FLUSHALL", "This command takes one key")

	t.Log("the advice for the key that was left brings back its old value")
	fails(exit.NotFound, "RENAME", "--before-flush", "--yes")
	if err := c.Rename(ctx, "c", "c:new").Err(); err != nil {
		t.Fatal(err)
	}
	mustCLI(t, with("--before-flush", "--match", "c", "--yes")...)
	if old, newer := c.Get(ctx, "c").Val(), c.Get(ctx, "c:new").Val(); old != "1" || newer != "2" {
		t.Errorf("c is %q, and c:new is %q", old, newer)
	}
}
