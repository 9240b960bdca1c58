package poller

import (
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/net/nettest"

	"github.com/redoubtdb/redoubt/test/bubble"
)

// start makes a Poller whose Wait is called until the test ends; told gets what it tells of.
func start(t *testing.T, told func(*Conn)) *Poller {
	t.Helper()
	p, err := New()
	if err != nil {
		t.Fatal(err)
	}
	var wg sync.WaitGroup
	wg.Go(func() {
		var ready []*Conn
		for {
			var err error
			if ready, err = p.Wait(ready[:0], true); err != nil {
				if !errors.Is(err, ErrClosed) {
					t.Error(err)
				}
				return
			}
			for _, c := range ready {
				told(c)
			}
		}
	})
	t.Cleanup(func() {
		p.Close()
		wg.Wait()
		if err := p.Release(); err != nil {
			t.Error(err)
		}
	})
	return p
}

// connect returns both ends of a connection; p watches the first one.
func connect(p *Poller) (watched *Conn, client *net.TCPConn, err error) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, nil, err
	}
	defer ln.Close()
	out, err := net.Dial("tcp", ln.Addr().String())
	if err != nil {
		return nil, nil, err
	}
	in, err := ln.Accept()
	if err != nil {
		return nil, nil, errors.Join(err, out.Close())
	}
	if watched, err = p.Watch(in.(*net.TCPConn), nil); err != nil {
		return nil, nil, errors.Join(err, out.Close())
	}
	return watched, out.(*net.TCPConn), nil
}

// TestConn: a Conn does what every net.Conn does.
func TestConn(t *testing.T) {
	p := start(t, func(c *Conn) { t.Error("told of a connection that is not parked") })
	nettest.TestConn(t, func() (c1, c2 net.Conn, stop func(), err error) {
		a, b, err := connect(p)
		if err != nil {
			return nil, nil, nil, err
		}
		return a, b, func() { a.Close(); b.Close() }, nil
	})
}

// TestParked: Wait tells once of what arrives while a connection is parked, or has arrived before.
func TestParked(t *testing.T) {
	told := make(chan *Conn, 16)
	p := start(t, func(c *Conn) { told <- c })
	c, client, err := connect(p)
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	b := make([]byte, 16)
	if _, err := c.ReadNow(b); err != ErrNothing {
		t.Fatalf("read from a silent client: %v", err)
	}
	say := func(text string) {
		t.Helper()
		if _, err := client.Write([]byte(text)); err != nil {
			t.Fatal(err)
		}
	}
	hear := func(want string) {
		t.Helper()
		if <-told != c {
			t.Fatal("told of another connection")
		}
		n, err := c.ReadNow(b)
		if string(b[:n]) != want || err != nil {
			t.Fatalf("read %q, %v; want %q", b[:n], err, want)
		}
	}
	c.Park()
	say("one")
	hear("one")
	say("sixteen and more")
	c.Park()
	hear("sixteen and more")
	c.Park() // as much was read as there was room for: there may be more
	<-told
	if _, err := c.ReadNow(b); err != ErrNothing {
		t.Fatalf("read all: %v", err)
	}
	c.Park()
	if err := client.CloseWrite(); err != nil {
		t.Fatal(err)
	}
	<-told
	for range 2 { // whoever asks again gets the same answer
		if _, err := c.ReadNow(b); err != io.EOF {
			t.Fatalf("read from a client that has left: %v", err)
		}
		c.Park()
		<-told
	}
	c.Park()
	<-told
	if err := c.Close(); err != nil {
		t.Fatal(err)
	}
}

// TestLastWords: what a client says before it leaves is read, and then that it has left.
func TestLastWords(t *testing.T) {
	told := make(chan *Conn, 16)
	p := start(t, func(c *Conn) { told <- c })
	for range 200 {
		c, client, err := connect(p)
		if err != nil {
			t.Fatal(err)
		}
		c.Park()
		if _, err := client.Write([]byte("bye")); err != nil {
			t.Fatal(err)
		}
		if err := client.Close(); err != nil {
			t.Fatal(err)
		}
		got, b := "", make([]byte, 16)
		for err == nil {
			<-told
			var n int
			n, err = c.ReadNow(b)
			if got += string(b[:n]); err == nil || err == ErrNothing {
				err = nil
				c.Park()
			}
		}
		if got != "bye" || err != io.EOF {
			t.Fatalf("heard %q, then %v", got, err)
		}
		if err := c.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

// TestParkedEnds: who is parked is told of when its deadline passes and when it is closed.
func TestParkedEnds(t *testing.T) {
	told := make(chan *Conn, 16)
	p := start(t, func(c *Conn) { told <- c })
	c, client, err := connect(p)
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	b := make([]byte, 16)
	if _, err := c.ReadNow(b); err != ErrNothing {
		t.Fatal(err)
	}
	for _, at := range []time.Duration{-time.Second, time.Millisecond} {
		c.Park()
		if err := c.SetReadDeadline(time.Now().Add(at)); err != nil {
			t.Fatal(err)
		}
		<-told
		if _, err := c.ReadNow(b); !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Fatalf("read after the deadline: %v", err)
		}
		if err := c.SetReadDeadline(time.Time{}); err != nil {
			t.Fatal(err)
		}
	}
	c.Park()
	if err := c.Close(); err != nil {
		t.Fatal(err)
	}
	<-told
	if _, err := c.ReadNow(b); !errors.Is(err, net.ErrClosed) {
		t.Fatalf("read from a closed connection: %v", err)
	}
}

// TestTCP: package net goes on with a connection where this one has stopped.
func TestTCP(t *testing.T) {
	p := start(t, func(c *Conn) { t.Error("told of a connection that is not parked") })
	c, client, err := connect(p)
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	nc, err := c.TCP()
	if err != nil {
		t.Fatal(err)
	}
	defer nc.Close()
	if _, err := client.Write([]byte("hello")); err != nil {
		t.Fatal(err)
	}
	b := make([]byte, 5)
	if _, err := io.ReadFull(nc, b); err != nil || string(b) != "hello" {
		t.Fatalf("read %q, %v", b, err)
	}
	if _, err := nc.Write(b); err != nil {
		t.Fatal(err)
	}
	if _, err := io.ReadFull(client, b); err != nil || string(b) != "hello" {
		t.Fatalf("the client read %q, %v", b, err)
	}
}

// TestTCPOfNobody: a connection that the client has reset has no addresses any more, which nobody expects of one.
func TestTCPOfNobody(t *testing.T) {
	p := start(t, func(*Conn) {})
	c, client, err := connect(p)
	if err != nil {
		t.Fatal(err)
	}
	if err := client.SetLinger(0); err != nil {
		t.Fatal(err)
	}
	if err := client.Close(); err != nil {
		t.Fatal(err)
	}
	if _, err := c.Read(make([]byte, 1)); !errors.Is(err, syscall.ECONNRESET) {
		t.Fatalf("read from a client that has reset the connection: %v", err)
	}
	if nc, err := c.TCP(); !errors.Is(err, syscall.ENOTCONN) {
		t.Fatalf("%v, %v", nc, err)
	}
	if err := c.Close(); err != nil {
		t.Fatal(err)
	}
}

// TestWake ends a Wait that nothing else ends.
func TestWake(t *testing.T) {
	p, err := New()
	if err != nil {
		t.Fatal(err)
	}
	for range 1000 {
		woken := make(chan struct{})
		go func() { p.Wake(); close(woken) }()
		if ready, err := p.Wait(nil, false); err != nil || len(ready) > 0 {
			t.Fatal(ready, err)
		}
		<-woken
	}
	p.Close()
	if _, err := p.Wait(nil, false); err != ErrClosed {
		t.Fatal(err)
	}
	if err := p.Release(); err != nil {
		t.Fatal(err)
	}
}

// One event can report input for the loop and room for a writer. The kernel does not repeat either.
func TestEventWakesTheWriterOfAParkedConnection(t *testing.T) {
	for name, event := range map[string]struct{ in, out, hungUp bool }{
		"room":           {out: true},
		"room and input": {in: true, out: true},
		"hang-up":        {hungUp: true},
	} {
		t.Run(name, func(t *testing.T) {
			p, err := New() // without a loop: the test delivers the event
			if err != nil {
				t.Fatal(err)
			}
			defer p.Release()
			c, client, err := connect(p)
			if err != nil {
				t.Fatal(err)
			}
			defer client.Close()
			bubble.Test(t, func(t *testing.T) {
				defer c.Close()
				if _, err := c.ReadNow(make([]byte, 1)); err != ErrNothing {
					t.Fatal(err)
				}
				c.Park()
				returned := make(chan error, 1)
				go func() {
					var err error
					for b := make([]byte, 1<<20); err == nil; {
						_, err = c.Write(b)
					}
					returned <- err
				}()
				synctest.Wait()
				if err := c.CloseWrite(); err != nil { // the writer's next attempt fails
					t.Fatal(err)
				}
				if ready := c.noted(event.in, event.out, event.hungUp); ready != (event.in || event.hungUp) {
					t.Errorf("reported to the loop: %v", ready)
				}
				if synctest.Wait(); len(returned) == 0 {
					t.Error("the writer still sleeps")
				}
			})
		})
	}
}
