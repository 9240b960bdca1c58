package componentcmd

import (
	"testing"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/flags"
)

func TestMasterKeyImpliesEncryptedSnapshots(t *testing.T) {
	const key = "encryption-key: file:/key\n"
	for file, want := range map[string]bool{
		"az: a\n":                          false,
		key:                                true,
		key + "encrypt-snapshots: false\n": false,

		// An agent of any release writes these, as the cluster's spec says.
		key + "managed-parameters: true\n":                          false,
		key + "managed-parameters: true\nencrypt-snapshots: true\n": true,
	} {
		var o nodeOptions
		cmd := &cobra.Command{Use: "node"}
		o.addFlags(cmd.Flags())
		if err := flags.NewSources(cmd.Flags()).FillFromText(cmd, []byte(file)); err != nil {
			t.Fatal(err)
		}

		cfg, err := o.config(cmd)
		if err != nil || cfg.EncryptSnapshots != want {
			t.Errorf("%q: got %t, %v, want %t", file, cfg.EncryptSnapshots, err, want)
		}
	}
}
