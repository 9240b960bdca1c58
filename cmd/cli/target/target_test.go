package target

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/flags"
	"github.com/redoubtdb/redoubt/server/home"
)

func TestChooseTarget(t *testing.T) {
	for _, c := range []struct {
		dir, cluster flags.Source
		useDir, bad  bool
	}{
		{flags.FromDefault, flags.FromDefault, true, false},
		{flags.FromFlag, flags.FromDefault, true, false},
		{flags.FromDefault, flags.FromFlag, false, false},
		{flags.FromDefault, flags.FromFile, false, false},
		{flags.FromFlag, flags.FromEnv, true, false}, // the command line knows best
		{flags.FromEnv, flags.FromFlag, false, false},
		{flags.FromEnv, flags.FromFile, true, false},
		{flags.FromFlag, flags.FromFlag, false, true},
		{flags.FromEnv, flags.FromEnv, false, true},
	} {
		for _, flag := range []string{"cluster", "etcd", "store"} {
			useDir, err := chooseTarget(map[string]flags.Source{"dir": c.dir, flag: c.cluster})
			if useDir != c.useDir || (err != nil) != c.bad {
				t.Errorf("--dir from %v and --%s from %v: %v, %v", c.dir, flag, c.cluster, useDir, err)
			}
		}
	}
}

func TestWorkstationIsSentToAServer(t *testing.T) {
	t.Setenv(home.Env, t.TempDir())
	for _, api := range []string{"", "https://127.0.0.1:1"} {
		t.Setenv("REDOUBT_API", api)
		cmd := &cobra.Command{}
		AddFlags(cmd)
		if err := cmd.PreRunE(cmd, nil); err == nil || strings.Contains(err.Error(), "on one of the servers") != (api != "") {
			t.Errorf("with REDOUBT_API=%s: %v", api, err)
		}
	}
}
