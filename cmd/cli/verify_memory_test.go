package cli

import (
	"context"
	"io"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/clitest"
	"github.com/redoubtdb/redoubt/cmd/cli/exit"
	"github.com/redoubtdb/redoubt/cmd/cli/target"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/dev"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/test/keytest"
	"github.com/redoubtdb/redoubt/wal/level"
)

// publishWrongSnapshot gives a dev an intact snapshot of data that it never had.
func publishWrongSnapshot(t *testing.T, dir string) {
	cmd, ks := &cobra.Command{}, keyspace.New(keyspace.Config{})
	ks.DB(2).SetString([]byte("never set"), nil)
	cmd.RunE = target.Run(target.AddFlags(cmd), func(_ *cobra.Command, s *target.Session, _ []string) error {
		_, err := s.Repo().CreateFromNode(t.Context(), snapshot.NodeOptions{
			Shard: snapshot.Source{Slots: target.AllSlots, Head: s.Fence()},
			Read: func(ctx context.Context, w io.Writer) (snapshot.Shard, error) {
				st, err := s.State(ctx)
				if err != nil {
					return snapshot.Shard{}, err
				}
				return snapshot.WriteMemory(w, ks, st.Sealed.Position(), level.Newest, time.Now(), time.Now(), func() bool { return true })
			},
		})
		return err
	})
	cmd.SetArgs([]string{"--dir", dir})
	if err := cmd.ExecuteContext(t.Context()); err != nil {
		t.Fatal(err)
	}
}

func TestVerifyNamesTheKeysThatDiffer(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	fillDev(t, startDev(t, dev.Config{Dir: dir, SegmentAge: 10 * time.Millisecond, EncryptionKeys: []string{keytest.File(t)}}))
	awaitSealed(t, dir)
	clitest.WantContains(t, "verify", mustCLI(t, "verify", "--dir", dir), "memory and storage are equal", "dev-1")
	clitest.WantContains(t, "status", mustCLI(t, "status", "--dir", dir, "--json"), `"outcome": "equal"`)

	publishWrongSnapshot(t, dir)
	for _, c := range [][2]string{{"verify", `"never set" in database 2`}, {"doctor", "in shard 0"}} {
		out, stderr, code := cli(t, c[0], "--dir", dir)
		if code != exit.NotFound {
			t.Errorf("%s exits with %d: %s", c[0], code, stderr)
		}
		clitest.WantContains(t, c[0], out, c[1], "the memory of dev-1 differs from storage", "redoubt repair")
	}
	clitest.WantContains(t, "status", mustCLI(t, "status", "--dir", dir), "DIFFERS")
}
