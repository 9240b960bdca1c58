package controlcmd

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

func TestFinalSnapshotsAreOnByDefault(t *testing.T) {
	for args, off := range map[string]bool{"": false, "--final-snapshots=false": true} {
		var o accessOptions
		cmd := new(cobra.Command)
		o.addFlags(cmd.Flags())
		if err := cmd.Flags().Parse(strings.Fields(args)); err != nil {
			t.Fatal(err)
		}
		if err := o.check(cmd); err != nil || o.NoFinalSnapshots != off {
			t.Errorf("with %q: NoFinalSnapshots is %v, %v", args, o.NoFinalSnapshots, err)
		}
	}
}
