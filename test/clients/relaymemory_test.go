package clients

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// The limits of the sidecar in deploy/helm/sidecar.yaml.
const (
	sidecarGoLimit  = "179MiB"
	sidecarLimitMiB = 256
)

func peakResidentMiB(t *testing.T, pid int) (mib int) {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	must(t, err)
	_, peak, _ := strings.Cut(string(status), "VmHWM:")
	_, err = fmt.Sscan(peak, &mib)
	must(t, err)
	return mib >> 10
}

// exchange sends a request, and expects a reply that begins with head and has size more bytes.
func exchange(nc net.Conn, request []byte, head string, size int) error {
	if _, err := nc.Write(request); err != nil {
		return err
	}
	replies := bufio.NewReader(nc)
	if line, err := replies.ReadString('\n'); line != head {
		return errors.Join(fmt.Errorf("the reply begins with %q", line), err)
	}
	_, err := io.CopyN(io.Discard, replies, int64(size))
	return err
}

func TestSidecarStaysWithinItsMemory(t *testing.T) {
	testenv.Measurement(t)
	const megabyte = 1_000_000
	set := fmt.Appendf(nil, "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$%d\r\n%s\r\n", 8*megabyte, make([]byte, 8*megabyte))
	for _, load := range []struct {
		name    string
		clients int
		run     func(net.Conn) error
	}{
		{"GET", 2000, func(nc net.Conn) error { return exchange(nc, []byte("GET k\r\n"), "$1000000\r\n", megabyte+2) }},
		{"SET", 160, func(nc net.Conn) error { return exchange(nc, set, "+OK\r\n", 0) }},
	} {
		t.Run(load.name, func(t *testing.T) {
			c := cluster.Start(t, clusterName, 1)
			c.AddNodes(1, cluster.NodeOptions{})
			t.Setenv("GOMEMLIMIT", sidecarGoLimit)
			sidecar := c.StartSidecar()
			db := c.Dial(sidecar.Addr)
			defer db.Close()
			must(t, db.Set(t.Context(), "k", make([]byte, megabyte), 0).Err())

			conns := make([]net.Conn, load.clients)
			for i := range conns {
				nc, err := c.DialContext(t.Context(), "tcp", sidecar.Addr)
				must(t, err)
				defer nc.Close()
				must(t, nc.SetDeadline(time.Now().Add(10*time.Minute)))
				conns[i] = nc
			}
			idle, began := peakResidentMiB(t, sidecar.PID()), time.Now()
			failures := make(chan error, len(conns))
			var clients sync.WaitGroup
			for _, nc := range conns {
				clients.Go(func() {
					if err := load.run(nc); err != nil {
						failures <- err
					}
				})
			}
			clients.Wait()

			peak := peakResidentMiB(t, sidecar.PID())
			t.Logf("%d clients took %v; the relay had %d MiB before, and at most %d", len(conns), time.Since(began).Round(time.Second), idle, peak)
			if peak > sidecarLimitMiB {
				t.Errorf("the relay exceeded %d MiB", sidecarLimitMiB)
			}
			if n := len(failures); n > 0 {
				t.Errorf("%d clients failed, for example: %v", n, <-failures)
			}
		})
	}
}
