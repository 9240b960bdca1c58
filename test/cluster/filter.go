package cluster

import (
	"fmt"
	"math"
	"path/filepath"

	"github.com/redoubtdb/redoubt/test/testenv"
)

// Everybody stands for any address in a cut or a filter. For BlockPort, it includes the host itself.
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

// DropInbound drops the IPv4 packets that arrive for a port. Unlike with BlockPort, no sender gets a local error, so TCP
// backs off at both ends.
func (h *Host) DropInbound(port int) (unblock func()) {
	h.t.Helper()
	return h.DropInboundRange(port, port)
}

// DropInboundRange is DropInbound for all ports from first to last. A host can have only one such filter.
func (h *Host) DropInboundRange(first, last int) (unblock func()) {
	h.t.Helper()
	// This classic BPF program compares the destination port, which follows an IP header without options.
	program := fmt.Sprintf("5,40 0 0 36,53 0 2 %d,37 1 0 %d,6 0 0 2,6 0 0 0", first, last)
	run := func(script string) { system(h.t, h.enter("sh", "-ec", script, program)...) }
	run(`tc qdisc add dev eth0 clsact; tc filter add dev eth0 ingress protocol ip bpf da bytecode "$0"`)
	return func() { run("tc qdisc del dev eth0 clsact") }
}

// LosePackets drops a random share of the packets in each direction of the host's link.
func (h *Host) LosePackets(share float64) (repair func()) {
	h.t.Helper()
	// Not every kernel has netem. This classic BPF program loads a random number, and drops unless it is above a limit.
	program := fmt.Sprintf("4,32 0 0 4294963256,37 1 0 %d,6 0 0 2,6 0 0 0", uint32(share*math.MaxUint32))
	atBothEnds := func(script string) {
		system(h.t, "sh", "-ec", script, h.link, program)
		system(h.t, h.enter("sh", "-ec", script, "eth0", program)...)
	}
	atBothEnds(`tc qdisc add dev $0 clsact; tc filter add dev $0 ingress bpf da bytecode "$1"`)
	return func() { atBothEnds(`tc qdisc del dev $0 clsact`) }
}

// Command returns a command that runs any program on the host.
func (h *Host) Command(program string, args ...string) testenv.Command {
	line := append(h.enter(program), args...)
	return testenv.Command{Name: filepath.Base(program), Path: line[0], Args: line[1:]}
}
