package cluster

import (
	"fmt"
	"path/filepath"

	"github.com/redoubtdb/redoubt/internal/test/testenv"
)

// Everybody is the source for BlockPort that includes the host itself.
const Everybody = "all"

// BlockPort silently drops what the host sends from a TCP port to a source address, so that new and existing
// connections hang. The filter is a routing rule in the host's own network namespace.
func (h *Host) BlockPort(port int, source string) (unblock func()) {
	h.t.Helper()
	run := func(script string) { system(h.t, h.enter("sh", "-ec", script)...) }
	rule := fmt.Sprintf("pref 10 from %s to %s ipproto tcp sport %d blackhole", h.Address, source, port)
	// Rules apply to local addresses only if they precede the lookup of those.
	run(`if [ -n "$(ip rule list pref 0)" ]; then ip rule add pref 100 lookup local; ip rule del pref 0; fi; ip rule add ` + rule)
	return func() { run("ip rule del " + rule) }
}

// Command returns a command that runs any program on the host.
func (h *Host) Command(program string, args ...string) testenv.Command {
	line := append(h.enter(program), args...)
	return testenv.Command{Name: filepath.Base(program), Path: line[0], Args: line[1:]}
}
