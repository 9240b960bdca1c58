package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/cmd/cli/clitest"
	"github.com/redoubtdb/redoubt/test/keytest"
)

func TestDoctorAsksForACopyOfTheKey(t *testing.T) {
	t.Parallel()
	c := newClusterWithoutEtcd(t)
	own, other := strings.TrimPrefix(keytest.File(t), "file:"), strings.TrimPrefix(keytest.File(t), "file:")
	c.yaml += "encryption-key: file:" + own + "\n"
	c.newEtcd(t)
	key, err := os.ReadFile(own)
	if err != nil {
		t.Fatal(err)
	}
	kept := filepath.Join(t.TempDir(), "copy.key")
	if err := os.WriteFile(kept, key, 0o600); err != nil {
		t.Fatal(err)
	}

	for file, want := range map[string]string{
		"":         "whether the master key file#",
		kept:       "the copy has the master key file#",
		other:      "the copy lacks the master key file#",
		own:        "is the key's own file",
		kept + "2": "no such file",
	} {
		args := []string{"doctor", "--quick", "--config", c.config}
		if file != "" {
			args = append(args, "--key-copy", file)
		}
		stdout, stderr, _ := cli(t, args...)
		clitest.WantContains(t, strings.Join(args, " "), stdout+stderr, want)
	}
}
