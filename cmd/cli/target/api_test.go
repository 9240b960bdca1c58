package target

import (
	"testing"

	"github.com/redoubtdb/redoubt/cmd/cli/flags"
)

func TestUsesAPI(t *testing.T) {
	for name, c := range map[string]struct {
		from map[string]flags.Source
		want bool
	}{
		"a dev, with a token for other commands":  {map[string]flags.Source{"token": flags.FromEnv}, false},
		"a dev, with a cluster for others":        {map[string]flags.Source{"dir": flags.FromFlag, "cluster": flags.FromEnv, "token": flags.FromEnv}, false},
		"a node's file, with a token for others":  {map[string]flags.Source{"cluster": flags.FromFile, "etcd": flags.FromFile, "store": flags.FromFile, "token": flags.FromEnv}, false},
		"an incomplete direct connection":         {map[string]flags.Source{"cluster": flags.FromFlag, "etcd": flags.FromFlag, "token": flags.FromEnv}, false},
		"a cluster and a token":                   {map[string]flags.Source{"cluster": flags.FromFlag, "token": flags.FromEnv}, true},
		"the same, with etcd for other commands":  {map[string]flags.Source{"cluster": flags.FromFlag, "token": flags.FromEnv, "etcd": flags.FromEnv}, true},
		"a cluster of a dev's control plane":      {map[string]flags.Source{"cluster": flags.FromFlag, "dir": flags.FromFlag}, true},
		"--api overrides a file's direct address": {map[string]flags.Source{"cluster": flags.FromFile, "etcd": flags.FromFile, "store": flags.FromFile, "api": flags.FromFlag}, true},
	} {
		if got := usesAPI(c.from); got != c.want {
			t.Errorf("%s: %v", name, got)
		}
	}
}
