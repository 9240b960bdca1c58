package cli

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/cmd/cli/exit"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/test/testenv"
)

func TestDamagedStorageIsFoundAndRepaired(t *testing.T) {
	testenv.Extended(t)
	t.Parallel()
	f, ctx := newMirrorFixture(t, 0, ""), t.Context()
	ok := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	bucket := func(name string) *s3segments.Store {
		store, err := s3segments.OpenStore(ctx, s3segments.Config{
			URL: "s3://shop-redoubt/prod", Cluster: f.vars["NAME"], Endpoint: strings.TrimSpace(f.vars[name]), PathStyle: true,
		})
		ok(err)
		t.Cleanup(store.Close)
		return store
	}
	own, other, status := bucket("S3"), bucket("OTHER"), strings.Join(f.args("status"), " ")
	f.awaitSealed()
	mustCLI(t, f.args("snapshot create --name only")...)
	mustCLI(t, f.args("snapshot gc --keep-snapshots 1 --log-retention 0 --delete-named")...)
	f.check([]toolCase{tool("verify --only storage", prints("storage of shard 0 +verified")), tool("verify --only disk", misused("memory or storage"))})

	t.Log("one bit of the only snapshot flips")
	const file = "snapshots/only/0000.rdb"
	b, err := own.Get(ctx, file)
	ok(err)
	b[len(b)/2] ^= 1
	ok(own.Put(ctx, file, b, s3segments.PutOptions{}))
	f.check([]toolCase{
		tool("verify --only storage", missing("the current data cannot be restored", file+": checksum mismatch")),
		tool("snapshot ls", prints("only +unusable")),
		tool("doctor --quick", prints("storage of shard 0 is damaged")),
	})
	exitsWith(t, exit.OK, status, "snapshot +automatic-", "restore ", "damaged +"+file)
	f.stopFrom(0)
	f.start(1)
	f.wantValues("old", "old", "old")
	mustCLI(t, f.args("snapshot rm only")...)

	t.Log("one mirrored segment is deleted")
	_, _, stop := runInBackground(t, f.args("mirror $TO")...)
	exitsWith(t, exit.OK, status, "mirror .* lag", " +not verified yet$")
	for _, value := range []string{"newer", "new"} {
		f.setAll(value)
		f.awaitSealed()
	}
	mustCLI(t, f.args("mirror $TO --once")...)
	segments, err := s3segments.NewShard(other, 0).List(ctx)
	if len(segments) < 2 {
		ok(errors.Join(errors.New("the mirror has too few segments"), err))
	}
	ok(other.Delete(ctx, segments[0].Key))
	testenv.Eventually(t, testenv.Patience, "the running mirror has caught up, and repairs it", func(ctx context.Context) error {
		mustCLI(t, f.args("verify --only storage")...)
		_, err := other.Head(ctx, segments[0].Key)
		return err
	})
	stop()
	f.loseRegion()
	mustCLI(t, f.args("recover")...)
	f.start(1)
	f.wantValues("new", "new", "new")
}
