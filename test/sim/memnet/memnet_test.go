package memnet

import (
	"bytes"
	"errors"
	"io"
	"net"
	"os"
	"syscall"
	"testing"
	"time"

	"golang.org/x/net/nettest"

	"github.com/redoubtdb/redoubt/test/bubble"
	"github.com/redoubtdb/redoubt/test/sim/fabric"
)

// pair is a connection between the hosts "client" and "server".
type pair struct {
	fabric         *fabric.Fabric
	dialer, target *Stack
	ln             net.Listener
	client, server net.Conn
}

func connect(t *testing.T) *pair {
	t.Helper()
	var n Network
	f := fabric.New(1)
	p := &pair{fabric: f, dialer: n.Stack(f.Host("client")), target: n.Stack(f.Host("server"))}
	var err error
	if p.ln, err = p.target.Listen("tcp", "127.0.0.1:0"); err != nil {
		t.Fatal(err)
	}
	if p.client, err = p.dialer.DialContext(t.Context(), "tcp", p.ln.Addr().String()); err != nil {
		t.Fatal(err)
	}
	if p.server, err = p.ln.Accept(); err != nil {
		t.Fatal(err)
	}
	return p
}

func TestConformsToNetConn(t *testing.T) {
	nettest.TestConn(t, func() (client, server net.Conn, stop func(), err error) {
		p := connect(t)
		return p.client, p.server, func() { p.client.Close(); p.server.Close() }, nil
	})
}

func TestPartitionHoldsBytesAndFillsBuffer(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		p := connect(t)
		heal := p.fabric.Add(fabric.Between("client", "server", fabric.Drop)...)
		sent := bytes.Repeat([]byte("0123456789"), bufferSize)
		p.client.SetDeadline(time.Now().Add(time.Second))
		n, err := p.client.Write(sent)
		if n != bufferSize || !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Fatalf("wrote %d bytes: %v", n, err)
		}
		p.client.Close()
		began := time.Now()
		time.AfterFunc(time.Minute, heal)
		got, err := io.ReadAll(p.server)
		if err != nil || !bytes.Equal(got, sent[:n]) || time.Since(began) != time.Minute {
			t.Errorf("read %d bytes after %v: %v", len(got), time.Since(began), err)
		}
	})
}

func TestKillClosesConnectionsAndPorts(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		p := connect(t)
		address := p.ln.Addr().String()
		if _, err := p.dialer.Listen("tcp", address); !errors.Is(err, syscall.EADDRINUSE) {
			t.Errorf("a second listener: %v", err)
		}
		io.WriteString(p.server, "before")
		p.target.host.Kill()
		io.WriteString(p.server, "after")
		if got, err := io.ReadAll(p.client); string(got) != "before" || err != nil {
			t.Errorf("read %q, %v", got, err)
		}
		if _, err := p.dialer.DialContext(t.Context(), "tcp", address); !errors.Is(err, syscall.ECONNREFUSED) {
			t.Errorf("dial: %v", err)
		}
		if _, err := p.dialer.Listen("tcp", address); err != nil {
			t.Errorf("the port is not free: %v", err)
		}
	})
}
