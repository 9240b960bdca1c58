package engine_test

import (
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/internal/slot/migration"
)

func TestRestoreNeitherBeginsDuringAMoveNorWritesOtherSlots(t *testing.T) {
	e, _, c := primary()
	want := func(request, reply string) {
		t.Helper()
		if got := do(t, c, request); !strings.Contains(got, reply) {
			t.Errorf("%s: got %q, want %q", request, got, reply)
		}
	}
	for _, incoming := range []bool{false, true} {
		inMove(t, e, incoming, migration.Copying)
		want("LIVERESTORE STATUS SHARD 0", "moving")
		want("LIVERESTORE BEGIN r 9 plan SHARD 0", "-RESHARDED")
	}
	inMove(t, e, true, migration.Dropped)
	want("LIVERESTORE STATUS", "the cluster is sharded") // as an older client asks
	want("LIVERESTORE BEGIN r 9 plan", "the cluster is sharded")
	want("LIVERESTORE BEGIN r 9 plan SHARD 1", "belongs to shard 0")
	want("LIVERESTORE BEGIN r 9 plan SHARD", "syntax")
	want("LIVERESTORE BEGIN r 9 plan SHARD 0", "+OK")
	do(t, c, "LIVERESTORE WATCH 0 a 0 b")
	want("LIVERESTORE STAGE r 0 a FIRST SADD x", "-RESHARDED")
	want("LIVERESTORE APPLY r 0 DELETE 0 a 0 -", "-RESHARDED")
	want("LIVERESTORE APPLY r 0 DELETE 0 b 0 -", ":2")
}
