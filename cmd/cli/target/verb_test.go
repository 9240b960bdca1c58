package target

import (
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/cmd/cli/flags"
)

func TestRouteOfAVerb(t *testing.T) {
	const direct, api = false, true
	for _, c := range []struct {
		flags, env string
		situation
		want bool
	}{
		// These command lines worked before the verbs knew the API.
		{"", "token", situation{dev: true, anyCluster: true}, direct},
		{"", "token", situation{dev: true, named: true}, direct},
		{"", "", situation{dev: true, server: true, anyCluster: true}, direct},
		{"dir", "token cluster", situation{}, direct},
		{"cluster", "etcd token", situation{connected: true}, direct},
		{"cluster", "", situation{server: true}, direct},
		{"cluster", "api token", situation{server: true, foreignAPI: true}, direct},
		{"", "token", situation{server: true, named: true}, direct},

		{"cluster", "token", situation{}, api},
		{"", "token", situation{named: true}, api},
		{"cluster dir", "", situation{server: true}, api},
		{"cluster api", "", situation{server: true}, api},
		{"cluster", "", situation{server: true, need: OnlyAPI}, api},
		{"cluster", "api token", situation{server: true, need: PrefersAPI}, direct}, // the records decide
		{"cluster", "api token", situation{server: true, need: PrefersAPI, foreignAPI: true}, api},
		{"", "", situation{server: true, anyCluster: true}, api},
		{"", "token", situation{anyCluster: true}, api},
		{"", "", situation{anyCluster: true}, direct},
		{"cluster", "", situation{need: OnlyDirect}, direct},
	} {
		c.from = map[string]flags.Source{}
		for source, names := range map[flags.Source]string{flags.FromFlag: c.flags, flags.FromEnv: c.env} {
			for name := range strings.FieldsSeq(names) {
				c.from[name] = source
			}
		}
		if got := c.usesAPI(); got != c.want {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}
