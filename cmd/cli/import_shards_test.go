package cli

import (
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/cmd/cli/clitest"
	"github.com/redoubtdb/redoubt/cmd/cli/exit"
)

func TestImportIntoShards(t *testing.T) {
	t.Parallel()
	c := newCluster(t) // its file names shard 2
	line := func(text string) []string { return append(strings.Fields(text), "--config", c.config) }
	importing := "snapshot import " + redisDump(t) + " --name seed --shards "
	for _, bad := range []string{"0", "2 --shard 1"} {
		if _, stderr, code := cli(t, line(importing+bad)...); code != exit.Usage {
			t.Errorf("--shards %s: exit code %d, %s", bad, code, stderr)
		}
	}
	clitest.WantContains(t, "snapshot import", mustCLI(t, line(importing+"3")...), "Imported 2 keys into 3 shards as snapshot seed", "Shards 0 to 2 will start", "2, slots 10923-16383")
	if _, stderr, code := cli(t, line(importing+"3")...); code != exit.Failed || !strings.Contains(stderr, "name a new cluster") {
		t.Errorf("import twice: exit code %d, %s", code, stderr)
	}
	mustCLI(t, line("snapshot verify")...)
	mustCLI(t, line("snapshot gc --keep-snapshots 1 --log-retention 0 --delete-named")...)

	runInBackground(t, line("node --cluster-enabled")...)
	c.set(t, "foo", "later")
	if got, err := client(t, c.listen).Get(t.Context(), "greeting").Result(); got != "from redis" { // slot 12714
		t.Errorf("%q, %v", got, err)
	}
}
