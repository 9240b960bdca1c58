package risk

import (
	"strings"
	"testing"
)

func TestOf(t *testing.T) {
	for _, c := range []struct{ name, from, to, want string }{
		{"unknown", "", "1", ""},
		{"maxclients", "20000", "", "10000 connections"},
		{"maxclients", "5", "", ""},
		{"maxmemory-clients", "", "10", "10 B"},
		{"maxmemory-clients", "10%", "10", "10 B"},
		{"maxmemory-clients", "10%", "5%", "5% of"},
		{"maxmemory-clients", "5%", "10%", ""},
		{"maxmemory-clients", "1mb", "2mb", ""},
		{"maxmemory-clients", "10", "0", ""},
		{"maxmemory-clients", "10", "", ""},
		{"proto-max-bulk-len", "", "1mb", "fails"},
		{"head-limit", "", "1gb", ""},
		{"head-limit", "", "100gb", "quota"},
		{"resume-connections", "", "no", "crash"},
		{"sidecar-relays", "", "no", "sidecar"},
		{"sidecar-relays", "no", "", ""},
	} {
		if got := Of(c.name, c.from, c.to); !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%+v: %q", c, got)
		}
	}
}
