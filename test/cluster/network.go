package cluster

import (
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

const (
	isolatedVar = "TEST_ISOLATED"
	asRoot      = "root" // a value of isolatedVar
	router      = "10.0.0.1"
	// router6 is the router's address on each link. IPv6 answers only for the addresses of the link that asks.
	router6 = "fd00::1"
)

// Isolate returns a command line that runs another in new user, network, mount and PID namespaces, which a Network
// needs. They have no route out, and nothing in them outlives the starting thread. It needs Linux, but not root.
func Isolate(command ...string) []string { return isolate("1", "--map-root-user", command) }

// IsolateAsRoot is Isolate without the user namespace, in which no CachedDisk can be mounted. It needs root.
func IsolateAsRoot(command ...string) []string { return isolate(asRoot, "--mount", command) }

func isolate(marker, unshareFlag string, command []string) []string {
	// The shell stays as PID 1, and reaps orphans. Rules of a lower preference than 100 also apply to local addresses.
	const script = `ip link set lo up; ip address add ` + router + ` dev lo; echo 1 >/proc/sys/net/ipv4/ip_forward
		ip rule add pref 100 lookup local; ip rule del pref 0; "$@"; exit`
	return append([]string{
		"env", isolatedVar + "=" + marker, "NO_PROXY=*", "setpriv", "--pdeathsig", "KILL",
		"unshare", unshareFlag, "--net", "--pid", "--mount-proc", "--kill-child", "sh", "-ec", script, "init",
	}, command...)
}

// Isolated reports whether this process was started by Isolate.
func Isolated() bool { return os.Getenv(isolatedVar) != "" }

// Network routes packets between Hosts and exposed servers. The calling process is the router, and reaches them all.
type Network struct {
	// RealDisks gives new hosts a directory instead of a tmpfs, so that syncs take time. FillDisk does not work on those.
	RealDisks bool
	// IPv6 gives new hosts and exposed servers only an IPv6 address. They cannot be cut.
	IPv6 bool

	t          testenv.TB
	mountPoint string // of each host's disk, as the host sees it
	cuts       map[string]bool
}

// NewNetwork returns a network without hosts. The process must be Isolated.
func NewNetwork(t testenv.TB) *Network {
	t.Helper()
	if !Isolated() {
		t.Fatalf("a network needs a process that was started by cluster.Isolate")
	}
	return &Network{t: t, mountPoint: t.TempDir(), cuts: map[string]bool{}}
}

var addresses atomic.Uint32

// newAddress returns an address that this process has never used.
func (n *Network) newAddress() string {
	i := addresses.Add(1)
	if n.IPv6 {
		return fmt.Sprintf("fd00:1::%x", i)
	}
	return fmt.Sprintf("10.1.%d.%d", i/250, i%250+1)
}

// assignment returns the arguments with which `ip address` gives an interface an address that is usable at once.
func assignment(address, device string) string {
	if strings.Contains(address, ":") {
		return address + " dev " + device + " nodad"
	}
	return address + " dev " + device
}

// gateway returns the router's address.
func (n *Network) gateway() string {
	if n.IPv6 {
		return router6
	}
	return router
}

func system(t testenv.TB, command ...string) {
	t.Helper()
	Expect(t, 0, testenv.Command{Name: command[0], Path: command[0], Args: command[1:]})
}

func (n *Network) ip(args string) {
	n.t.Helper()
	system(n.t, strings.Fields("ip "+args)...)
}

// Cut silently drops all packets between two addresses until Heal.
func (n *Network) Cut(a, b string) {
	n.t.Helper()
	n.drop("from " + a + " to " + b)
	n.drop("from " + b + " to " + a)
}

// CutOneWay makes a client's connections to a server hang until Heal, by dropping the packets from the server's
// listening ports. Connections that the server opens have an ephemeral port, and keep working.
func (n *Network) CutOneWay(client, server string) {
	n.t.Helper()
	n.drop("from " + server + " to " + client + " ipproto tcp sport 1-32767")
}

func (n *Network) drop(flow string) {
	n.t.Helper()
	if !n.cuts[flow] {
		n.ip("rule add pref 10 " + flow + " blackhole")
		n.cuts[flow] = true
	}
}

// Heal ends all cuts.
func (n *Network) Heal() {
	n.t.Helper()
	for flow := range n.cuts {
		n.ip("rule del pref 10 " + flow + " blackhole")
	}
	clear(n.cuts)
}

// Expose gives a server on 127.0.0.1 its own address, at which hosts reach it.
func (n *Network) Expose(target string) *net.TCPAddr {
	n.t.Helper()
	address := n.newAddress()
	n.ip("address add " + assignment(address, "lo"))
	listener, err := net.Listen("tcp", net.JoinHostPort(address, "0"))
	must(n.t, err)
	var accepting, copying sync.WaitGroup
	var conns []net.Conn
	accepting.Go(func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			server, err := net.Dial("tcp", target)
			if err != nil {
				client.Close()
				continue
			}
			conns = append(conns, client, server)
			copying.Go(func() { io.Copy(server, client); server.Close() })
			copying.Go(func() { io.Copy(client, server); client.Close() })
		}
	})
	n.t.Cleanup(func() {
		listener.Close()
		accepting.Wait()
		for _, c := range conns {
			c.Close()
		}
		copying.Wait()
	})
	return listener.Addr().(*net.TCPAddr)
}

// StartS3 starts an exposed S3 server, and also returns its address.
func (n *Network) StartS3() (*stores.S3, string) {
	n.t.Helper()
	s3 := stores.StartVersityGW(n.t)
	exposed := n.Expose(strings.TrimPrefix(s3.Endpoint, "http://"))
	s3.Endpoint = "http://" + exposed.String()
	return s3, exposed.IP.String()
}
