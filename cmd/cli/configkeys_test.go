package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/redoubtdb/redoubt/cmd/cli/flags"
	"github.com/redoubtdb/redoubt/cmd/cli/mirrorcmd"
)

// readConfig takes a command's first step with a file, and returns its messages and its error.
func readConfig(t *testing.T, c *cobra.Command, content string) string {
	t.Helper()
	var out strings.Builder
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	c.SetContext(ctx)
	c.SetOut(&out)
	c.SetErr(&out)
	path := filepath.Join(t.TempDir(), "config.yaml")
	if err := errors.Join(os.WriteFile(path, []byte(content), 0o600), c.Flags().Set(flags.Config, path)); err != nil {
		t.Fatal(err)
	}
	first := c.PreRunE
	if first == nil {
		first = c.RunE
	}
	if err := first(c, []string{"name", "http://127.0.0.1:1"}); err != nil {
		fmt.Fprintln(&out, err)
	}
	return out.String()
}

func TestNoCommandSilentlyIgnoresAKeyOfItsOwn(t *testing.T) {
	t.Parallel()
	for _, c := range allCommands(newRoot()) {
		if c.Flags().Lookup(flags.Config) == nil || c.Name() == "dev" || c.Name() == "dev-node" { // their file is that of the nodes
			continue
		}
		c.Flags().VisitAll(func(f *pflag.Flag) {
			if c.Name() == "reshard" || c.Name() == "restore" { // they require an action before they read the file
				if err := c.Flags().Set("status", "true"); err != nil {
					t.Fatal(err)
				}
			}
			out := readConfig(t, c, f.Name+": 1\nzz: 1\n") // this unknown key sorts last, and ends the command
			if !f.Changed && !strings.Contains(out, "line 1: ") {
				t.Errorf("%s neither applies nor mentions %s: %s", c.CommandPath(), f.Name, out)
			}
			f.Changed = false
		})
	}
}

func TestConfigFileOfAMirror(t *testing.T) {
	t.Parallel()
	const own = "to: s3://west/prod\n"
	for _, c := range []struct{ file, flag, want, says string }{
		{own + "log-retention: 3d", "log-retention", "3d", ""},
		{own + "keep: 5", "keep", "5", ""},
		{own + "metrics-listen: 127.0.0.1:1", "metrics-listen", "127.0.0.1:1", ""},
		{own + "once: true", "once", "false", "use --once"},
		{"log-retention: 30d", "log-retention", "30d", ""},
		{"log-retention: 3d", "log-retention", "7d", "use --log-retention"},
		{own + "node-id: a\nlog-retention: 3d", "log-retention", "7d", "use --log-retention"},
		{"metrics-listen: 127.0.0.1:1", "metrics-listen", "", "use --metrics-listen"},
	} {
		cmd := mirrorcmd.New()
		out := readConfig(t, cmd, "cluster: shop\netcd: http://127.0.0.1:1\nstore: s3://east/prod\n"+c.file)
		if got := cmd.Flag(c.flag).Value.String(); got != c.want || !strings.Contains(out, c.says) || c.says == "" && out != "" {
			t.Errorf("with %q, --%s is %q, want %q: %s", c.file, c.flag, got, c.want, out)
		}
	}
}
