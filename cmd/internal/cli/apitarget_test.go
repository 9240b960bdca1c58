package cli

import "testing"

func TestUsesAPI(t *testing.T) {
	for name, c := range map[string]struct {
		from map[string]source
		want bool
	}{
		"a dev, with a token for other commands":  {map[string]source{"token": fromEnv}, false},
		"a dev, with a cluster for others":        {map[string]source{"dir": fromFlag, "cluster": fromEnv, "token": fromEnv}, false},
		"a node's file, with a token for others":  {map[string]source{"cluster": fromFile, "etcd": fromFile, "store": fromFile, "token": fromEnv}, false},
		"an incomplete direct connection":         {map[string]source{"cluster": fromFlag, "etcd": fromFlag, "token": fromEnv}, false},
		"a cluster and a token":                   {map[string]source{"cluster": fromFlag, "token": fromEnv}, true},
		"the same, with etcd for other commands":  {map[string]source{"cluster": fromFlag, "token": fromEnv, "etcd": fromEnv}, true},
		"a cluster of a dev's control plane":      {map[string]source{"cluster": fromFlag, "dir": fromFlag}, true},
		"--api overrides a file's direct address": {map[string]source{"cluster": fromFile, "etcd": fromFile, "store": fromFile, "api": fromFlag}, true},
	} {
		if got := usesAPI(c.from); got != c.want {
			t.Errorf("%s: %v", name, got)
		}
	}
}
