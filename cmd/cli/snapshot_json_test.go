package cli

import (
	"context"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/test/testenv"
)

func TestSnapshotSaysWhenRedisNeedsAJSONModule(t *testing.T) {
	t.Parallel()
	c := newClusterWithoutEtcd(t)
	c.newEtcd(t)
	runInBackground(t, "node", "--config", c.config)
	db := client(t, c.listen)
	write := func(args ...any) {
		testenv.Eventually(t, testenv.Patience, "the write", func(ctx context.Context) error { return db.Do(ctx, args...).Err() })
	}
	wantNote := func(want bool, args ...string) {
		t.Helper()
		if out := mustCLI(t, append(args, "--config", c.config)...); strings.Contains(out, "without a JSON module") != want {
			t.Errorf("%v: want a note: %v, got\n%s", args, want, out)
		}
	}

	write("FT.CREATE", "i", "SCHEMA", "f", "TAG") // an index needs the same format level as a document
	wantNote(false, "snapshot", "create", "--name", "without")
	write("JSON.SET", "j", "$", "1")
	wantNote(true, "snapshot", "create", "--name", "with")
	wantNote(true, "snapshot", "show", "with")
	wantNote(true, "snapshot", "create", "--from-node", "n1")
}
