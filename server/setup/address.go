package setup

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/server/peer"
	"github.com/redoubtdb/redoubt/server/roster"
	"github.com/redoubtdb/redoubt/server/timing"
)

// ownAddress returns the address from which this machine reaches the server to join. Without one, it returns the
// machine's only private address, or its only address.
func ownAddress(ctx context.Context, join string) (string, error) {
	if join != "" {
		conn, err := new(net.Dialer).DialContext(ctx, "udp", join) // chooses a route, and sends nothing
		if err != nil {
			return "", fmt.Errorf("--join: %w", err)
		}
		defer conn.Close()
		return conn.LocalAddr().(*net.UDPAddr).IP.String(), nil
	}
	interfaces, err := net.Interfaces()
	if err != nil {
		return "", err
	}
	var all []netip.Addr
	for _, i := range interfaces {
		addresses, _ := i.Addrs() // the interface has gone
		for _, a := range addresses {
			if p, err := netip.ParsePrefix(a.String()); err == nil && i.Flags&net.FlagRunning != 0 {
				all = append(all, p.Addr())
			}
		}
	}
	return chooseAddress(all)
}

// chooseAddress does not guess among equals.
func chooseAddress(all []netip.Addr) (string, error) {
	for _, preferred := range []func(netip.Addr) bool{
		func(a netip.Addr) bool { return a.Is4() && a.IsPrivate() }, netip.Addr.Is4, netip.Addr.Is6,
	} {
		found := slices.DeleteFunc(slices.Clone(all), func(a netip.Addr) bool { return !a.IsGlobalUnicast() || !preferred(a) })
		if len(found) == 1 {
			return found[0].String(), nil
		} else if len(found) > 1 {
			return "", roster.Refusef("this machine has several addresses, %v: choose the one for servers and clients with --address", found)
		}
	}
	return "", roster.Refusal("this machine has no network address: give one with --address")
}

// CheckMachine refuses a name, zone, address or port that other machines could not use.
func CheckMachine(m roster.Machine) error {
	for _, f := range [][2]string{{"--name", m.Name}, {"--az", m.AZ}, {"machine ID", m.ID}} {
		if err := etcdfence.CheckName(f[1]); err != nil {
			return roster.Refusef("%s: %v", f[0], err)
		}
	}
	if ip := net.ParseIP(m.Address); ip == nil || ip.IsUnspecified() {
		return roster.Refusef("--address must be an IP address at which other machines reach this one, not %q", m.Address)
	}
	if m.EtcdPort < 1 || m.EtcdPort > 65533 {
		return roster.Refusef("--etcd-port must be between 1 and 65533, not %d", m.EtcdPort)
	}
	return nil
}

// checkPorts finds a wrong address or a port in use before the installation learns of the machine.
func checkPorts(s home.State) error {
	for _, port := range []int{s.Self.EtcdPort, s.Self.EtcdPort + 1, s.Self.EtcdPort + 2, s.Settings.APIPort} {
		l, err := net.Listen("tcp", s.Self.At(port))
		if err != nil {
			return roster.Refusef("%v: check --address, --etcd-port and --api-port", err)
		}
		defer l.Close() // held until the end, so that overlapping ports fail
	}
	return nil
}

// MetricsOff is the value of Settings.MetricsListen that disables metrics.
const MetricsOff = "off"

// MetricsAddresses returns three consecutive addresses that start at listen, or empty ones for MetricsOff.
func MetricsAddresses(listen string) (agent, control, server string) {
	host, text, err := net.SplitHostPort(listen)
	port, _ := strconv.Atoi(text)
	if err != nil || port < 1 || port > 65533 {
		return "", "", ""
	}
	return listen, net.JoinHostPort(host, strconv.Itoa(port+1)), net.JoinHostPort(host, strconv.Itoa(port+2))
}

// checkMove refuses an address that the machine does not have, and a copy of a server that is still running.
func checkMove(ctx context.Context, dir home.Dir, from roster.Machine, to home.State) error {
	if err := cmp.Or(CheckMachine(to.Self), checkPorts(to)); err != nil {
		return err
	}
	peers := peer.NewClient(dir)
	defer peers.Close()
	ctx, cancel := context.WithTimeout(ctx, timing.ChangeTimeout)
	defer cancel()
	if _, err := peer.Status.Call(ctx, peers, from, peer.None{}); err == nil {
		return roster.Refusef("server %s is running at %s, so %s is a copy of its directory. To add this machine, move the copy away and use --join", from.Name, from.At(from.EtcdPort), dir)
	}
	return nil
}
