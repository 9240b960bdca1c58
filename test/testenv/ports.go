package testenv

import (
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"runtime"
	"strconv"
	"sync"
)

// Ports are taken below 32768, where Linux's range for outgoing connections
// begins: a port from inside that range may become some connection's source
// port between two starts of a server, and a restart then fails.
const (
	firstPort = 15000
	// Runs of more than two ports come from above this, where single ports do not fragment the range.
	firstRunPort = 24000
	lastPort     = 32000
	portTries    = 1000
)

var ports = struct {
	sync.Mutex
	given  map[int]bool
	claims []io.Closer // open for as long as the process runs
}{given: make(map[int]bool)}

// FreePort returns a port of 127.0.0.1 that nothing listens on and that this
// process has not given out before. On Linux, no other running test process has either.
func FreePort(t TB) int {
	t.Helper()
	return FreePorts(t, 1)
}

// FreePorts returns the first of n consecutive ports like FreePort's.
func FreePorts(t TB, n int) int {
	t.Helper()
	port, err := freePorts(n)
	if err != nil {
		t.Fatalf("%v", err)
	}
	return port
}

// FreeAddr returns FreePort as host:port.
func FreeAddr(t TB) string {
	t.Helper()
	return addr(FreePort(t))
}

func addr(port int) string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(port)) }

func freePorts(n int) (int, error) {
	ports.Lock()
	defer ports.Unlock()
	from, to := firstPort, firstRunPort
	if n > 2 {
		from, to = firstRunPort, lastPort
	}
	var last error
	for range portTries {
		first := from + rand.IntN(to-from-n)
		if last = unused(first, n); last != nil {
			continue
		}
		if last = claim(first, n); last != nil {
			continue
		}
		return first, nil
	}
	return 0, fmt.Errorf("find %d free ports: %d tries, last: %w", n, portTries, last)
}

// claim marks ports as given out. Other test processes must not take one either while its server is down between
// two starts, so each port also gets an abstract socket, which only Linux has.
func claim(first, n int) error {
	var claims []io.Closer
	for port := first; port < first+n && runtime.GOOS == "linux"; port++ {
		c, err := net.ListenPacket("unixgram", claimName(port))
		if err != nil {
			for _, c := range claims {
				c.Close()
			}
			return err
		}
		claims = append(claims, c)
	}
	ports.claims = append(ports.claims, claims...)
	for port := first; port < first+n; port++ {
		ports.given[port] = true
	}
	return nil
}

func claimName(port int) string { return "@redoubt-test-port-" + strconv.Itoa(port) }

// unused holds all n ports at once before it lets go of them, so that one port
// cannot answer for two.
func unused(first, n int) error {
	for port := first; port < first+n; port++ {
		if ports.given[port] {
			return fmt.Errorf("port %d was given out before", port)
		}
		ln, err := net.Listen("tcp", addr(port))
		if err != nil {
			return err
		}
		defer ln.Close()
	}
	return nil
}
