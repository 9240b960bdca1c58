package server

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/internal/mem/memlimit"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/server/setup"
)

func TestOptionsReachTheirProcesses(t *testing.T) {
	s := services{cfg: Config{PeerStores: []string{"north=s3://n", "west=s3://old"}}}
	state := home.State{Shared: home.Amendments{Settings: map[string]string{
		"segment-age": "1s", "lease-ttl": "", "audit-log": "off", "final-snapshots": "false", "mirror-store.west": "s3://w?a=b&c", "of-a-newer-version": "1",
	}}.Amend(home.Shared{FinalSnapshots: true})}
	const stores = "-store=north=s3://n,west=s3://w?a=b&c"
	for _, c := range []struct{ got, want []string }{
		{s.agentArgs(state), []string{"--node-settings=segment-age=1s", "--audit-log=off", "--peer" + stores}},
		{s.controlArgs(state), []string{"--final-snapshots=false", "--audit-log=off", "--mirror" + stores}},
	} {
		for _, want := range c.want {
			if !slices.Contains(c.got, want) || strings.Contains(strings.Join(c.got, " "), "newer") {
				t.Errorf("%q: want %s, and no unknown option", c.got, want)
			}
		}
	}
}

func TestOptionsRestartOnlyWhatReadsThem(t *testing.T) {
	sums := func(name, value string) home.StartSums {
		s := home.Secrets{Amendments: home.Amendments{Settings: map[string]string{name: value}}}
		return s.StartSums(s.Amend(home.Shared{}), nil)
	}
	was := home.Secrets{}.StartSums(home.Shared{}, nil)
	for name, nodes := range map[string]bool{"segment-age": true, "audit-log": true, "mirror-store.west": true, "changes-memory": false} {
		if is := sums(name, "1"); is.Server == was.Server || (is.Nodes != was.Nodes) != nodes || sums(name, "") != was {
			t.Errorf("%s changes %v to %v", name, was, is)
		}
	}
}

func TestAgentOffersAllButTheReserve(t *testing.T) {
	const reserve = 64 << 20 // leaves more than three quarters of any machine
	var s services
	args := s.agentArgs(home.State{Shared: home.Shared{MemoryReserve: reserve}})
	want := fmt.Sprint("--memory=", setup.MemoryForNodes(memlimit.Available(), reserve))
	if !slices.Contains(args, want) {
		t.Errorf("%q lacks %s", args, want)
	}
}
