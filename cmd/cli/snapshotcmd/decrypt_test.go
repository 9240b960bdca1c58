package snapshotcmd

import (
	"bytes"
	"io"
	"path/filepath"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/jobs/admin"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/snapshot/keyring"
	"github.com/redoubtdb/redoubt/test/keytest"
)

func TestDecryptBlamesOnlyAFlagThatWasGiven(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	master := keytest.Open(t, keytest.File(t))
	ring := keyring.New(master, new(keytest.Store), "shop").Shard(0)
	must(ring.Advance(t.Context(), 0))
	header, _, err := ring.NewFile()
	must(err)

	other, lost := keytest.File(t), "file:"+filepath.Join(t.TempDir(), "lost.key")
	for name, c := range map[string]struct{ serverKey, flag, want string }{
		"no key":                 {want: "specify it with --encryption-key"},
		"a wrong flag":           {serverKey: lost, flag: other, want: "but --encryption-key has"},
		"another installation's": {serverKey: other, want: master.ID() + `", but this machine's installation has`},
		"the server's is lost":   {serverKey: lost, want: "cannot read the master key of this machine's installation"},
	} {
		dir := home.Dir(t.TempDir())
		t.Setenv(home.Env, string(dir))
		if c.serverKey != "" {
			state := home.State{MemberID: 1}
			state.Self.ID, state.View.Generation, state.Shared.Key = "a", 1, c.serverKey
			must(dir.Save(state))
			must(dir.SaveSecrets(home.Secrets{}))
		}
		args := []string{"-", "--out", "-"}
		if c.flag != "" {
			args = append(args, "--encryption-key", c.flag)
		}

		cmd := newSnapshotDecrypt()
		cmd.SetArgs(args)
		cmd.SetIn(bytes.NewReader(header))
		cmd.SetOut(io.Discard)
		cmd.SetErr(io.Discard)
		if err := cmd.ExecuteContext(t.Context()); !admin.IsMisconfigured(err) || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got %v, want %q", name, err, c.want)
		}
	}
}
