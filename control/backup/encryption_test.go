package backup

import (
	"os"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/control/reconcile"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/test/testenv"
)

func TestChildrenGetTheClustersKeysOnly(t *testing.T) {
	testenv.NeedsPrograms(t)
	t.Setenv("REDOUBT_ENCRYPTION_KEY", "file:/control")
	plain := New(Config{Program: "sh", Args: []string{"--store-kms-key", "all"}, Store: s3segments.Config{Encryption: "aws:kms", KMSKey: "all"}})
	sealed := plain.Encrypted(reconcile.Encryption{Keys: []string{"awskms:b", "file:a"}, Snapshots: true, Source: []string{"file:a", "file:s"}}).(*Worker)
	for w, want := range map[*Worker]string{
		plain:  "--cluster c --store-kms-key all",
		sealed: "--encryption-key awskms:b,file:a,file:s --encrypt-snapshots=true --cluster c --store-kms-key all --store-kms-key b",
	} {
		out, err := w.child(t.Context(), "c", w.withKeys("-c", `echo $REDOUBT_ENCRYPTION_KEY "$@"`, "sh")...)
		if got := strings.TrimSpace(string(out)); err != nil || got != want || !strings.HasSuffix(want, " "+w.cfg.Store.KMSKey) {
			t.Errorf("%q, %v, copies under %s; want %q", got, err, w.cfg.Store.KMSKey, want)
		}
	}
}

func TestScratchFilesHaveNoName(t *testing.T) {
	dir := t.TempDir()
	f, err := New(Config{TempDir: dir}).scratch()
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if left, err := os.ReadDir(dir); err != nil || len(left) > 0 {
		t.Errorf("%v, %v", left, err)
	}
}
