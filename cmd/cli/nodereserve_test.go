package cli

import (
	"context"
	"errors"
	"testing"

	"github.com/redoubtdb/redoubt/cmd/cli/clitest"
	"github.com/redoubtdb/redoubt/test/testenv"
)

func TestCommandsReachAFullNode(t *testing.T) {
	t.Parallel()
	c := newClusterWithoutEtcd(t)
	c.yaml += "maxclients: 1\n"
	c.newEtcd(t)
	runInBackground(t, "node", "--config", c.config)
	ctx, leak := t.Context(), client(t, c.listen)
	testenv.Eventually(t, testenv.Patience, "the node to be ready for a restore", func(ctx context.Context) error {
		return errors.Join(leak.Set(ctx, "k", "v", 0).Err(), leak.Do(ctx, "JSON.SET", "j", "$", "1").Err())
	})
	if err := errors.Join(leak.FlushAll(ctx).Err(), leak.ConfigSet(ctx, "requirepass", "pw").Err()); err != nil {
		t.Fatal(err)
	}
	with := func(args ...string) []string { return append(args, "--config", c.config, "--pass", "pw") }

	report, _, _ := cli(t, with("doctor")...)
	clitest.WantContains(t, "doctor", report, "n1 has 1 of at most 1 clients")
	mustCLI(t, with("restore", "--before-flush", "--yes")...)
	if got, err := leak.Get(ctx, "k").Result(); got != "v" {
		t.Errorf("after the restore: %q, %v", got, err)
	}
	mustCLI(t, with("snapshot", "create", "--from-node", "n1")...)
	_, stderr, _ := cli(t, append(with("snapshot", "create", "--from-node", "n1"), "--pass", "wrong")...)
	clitest.WantContains(t, "a wrong password", stderr, "WRONGPASS")
}
