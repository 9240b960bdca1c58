package mux

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redoubtdb/redoubt/internal/mem/iobuf"
	"github.com/redoubtdb/redoubt/internal/net/poller"
	"github.com/redoubtdb/redoubt/internal/net/tlsconn"
	"github.com/redoubtdb/redoubt/relay/channel"
	"github.com/redoubtdb/redoubt/test/bubble"
	"github.com/redoubtdb/redoubt/test/testenv"
)

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// run serves a link until stop, or the end of the test.
func run(t *testing.T, l *Link) (stop func() error) {
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- l.Run(ctx) }()
	stop = sync.OnceValue(func() error { cancel(); return <-ended })
	t.Cleanup(func() { stop() })
	return stop
}

// pair is both ends of a link.
type pair struct {
	t          *testing.T
	dialer     *Link
	stopDialer func() error
	accepted   chan *Stream
}

func connect(t *testing.T, near, far net.Conn, nearLoop, farLoop *poller.Poller) *pair {
	t.Cleanup(func() {
		if left := borrowed.Load(); left != 0 {
			t.Errorf("%d bytes of the budget were not returned", left)
		}
	})
	p := &pair{t: t, dialer: New(near, nearLoop, nil), accepted: make(chan *Stream, 1)}
	p.stopDialer = run(t, p.dialer)
	run(t, New(far, farLoop, func(s *Stream) { p.accepted <- s }))
	return p
}

func overPipe(t *testing.T) *pair {
	near, far := net.Pipe()
	return connect(t, near, far, nil, nil)
}

// startLoop returns nil on a system without event loops.
func startLoop(t *testing.T) *poller.Poller {
	p, err := poller.New()
	if errors.Is(err, errors.ErrUnsupported) {
		return nil
	}
	must(t, err)
	var wg sync.WaitGroup
	wg.Go(func() {
		for err == nil {
			_, err = p.Wait(nil, false)
		}
	})
	t.Cleanup(func() {
		p.Close()
		wg.Wait()
		must(t, p.Release())
	})
	return p
}

// overLoops has TLS, and send buffers that are too small for a full queue.
func overLoops(t *testing.T) *pair {
	near, far := tlsSockets(t)
	return connect(t, near, far, startLoop(t), startLoop(t))
}

func tlsSockets(t *testing.T) (near, far *tlsconn.Conn) {
	id, err := channel.NewIdentity()
	must(t, err)
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer ln.Close()
	a, err := net.Dial("tcp", ln.Addr().String())
	must(t, err)
	b, err := ln.Accept()
	must(t, err)
	must(t, a.(*net.TCPConn).SetWriteBuffer(64<<10), b.(*net.TCPConn).SetWriteBuffer(64<<10))
	config, agreed := id.Accepting(func(string) bool { return true }), make(chan error)
	far = tlsconn.New(b, config, tlsconn.NewSlots())
	go func() { agreed <- far.Agree(time.Minute, nil) }()
	near, err = tlsconn.Connect(t.Context(), a, config)
	must(t, err, <-agreed)
	return near, far
}

// overUnix is overLoops for a local link.
func overUnix(t *testing.T) *pair {
	fds, err := syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM, 0)
	must(t, err)
	end := func(fd int) net.Conn {
		f := os.NewFile(uintptr(fd), "")
		nc, err := net.FileConn(f)
		must(t, err, f.Close())
		must(t, nc.(*net.UnixConn).SetWriteBuffer(16<<10))
		return &channel.Local{Conn: nc}
	}
	return connect(t, end(fds[0]), end(fds[1]), startLoop(t), startLoop(t))
}

func open(t *testing.T, l *Link) *Stream {
	s, err := l.Open()
	must(t, err)
	t.Cleanup(func() { s.Close() })
	return s
}

func (p *pair) open() (near, far *Stream) {
	near = open(p.t, p.dialer)
	far = <-p.accepted
	p.t.Cleanup(func() { far.Close() })
	return near, far
}

// transfer sends random bytes in random pieces, which must arrive unchanged and end with io.EOF.
func transfer(t *testing.T, wg *sync.WaitGroup, seed uint64, from, to *Stream) {
	writes, reads := rand.New(rand.NewPCG(seed, 1)), rand.New(rand.NewPCG(seed, 2))
	size := func(r *rand.Rand, bits int) int { return 1 + r.IntN(1<<r.IntN(bits)) }
	data := make([]byte, size(writes, 22)-1)
	rand.NewChaCha8([32]byte{byte(seed), byte(seed >> 8)}).Read(data)
	wg.Go(func() {
		var err error
		for rest, n := data, 0; len(rest) > 0 && err == nil; rest = rest[n:] {
			write := []func([]byte) (int, error){from.Write, from.WriteNow}[writes.IntN(2)]
			n, err = write(rest[:min(len(rest), size(writes, 20))])
		}
		if err := errors.Join(err, from.CloseWrite()); err != nil {
			t.Error(err)
		}
	})
	wg.Go(func() {
		var got []byte
		var err error
		for b, n := make([]byte, 1<<17), 0; err == nil; got = append(got, b[:n]...) {
			n, err = to.Read(b[:size(reads, 18)])
		}
		if err != io.EOF || !bytes.Equal(got, data) {
			t.Errorf("got %d bytes and %v, want the %d that were sent", len(got), err, len(data))
		}
	})
}

// exchange runs streams to their end, next to others that are never read or are closed in the middle.
func exchange(p *pair, seed uint64) {
	t, r, flood := p.t, rand.New(rand.NewPCG(seed, 0)), make([]byte, 2*maxWindow)
	var moving, stuck sync.WaitGroup
	defer stuck.Wait()
	for range 24 {
		a, b := p.open()
		if r.IntN(2) == 0 {
			a, b = b, a
		}
		must(t, a.SetDeadline(time.Now().Add(testenv.Patience)), b.SetDeadline(time.Now().Add(testenv.Patience)))
		switch r.IntN(5) {
		case 0:
			defer b.Close()
			stuck.Go(func() {
				if n, err := a.Write(flood); n > minWindow || !errors.Is(err, errClosedByPeer) {
					t.Errorf("a stream that is not read took %d bytes: %v", n, err)
				}
			})
		case 1:
			n := r.Int64N(maxWindow / 2)
			moving.Go(func() { _, _ = io.CopyN(io.Discard, b, n); b.Close() })
			moving.Go(func() {
				if _, err := a.Write(flood); !errors.Is(err, errClosedByPeer) {
					t.Errorf("a write to a closed stream: %v", err)
				}
			})
		default:
			transfer(t, &moving, r.Uint64(), a, b)
			transfer(t, &moving, r.Uint64(), b, a)
		}
	}
	moving.Wait()
}

func TestStreamsAreIntactAndIndependent(t *testing.T) {
	iobuf.Poison()
	seeds := uint64(12)
	if testing.Short() {
		seeds = 2
	}
	for seed := range seeds {
		t.Run(fmt.Sprint("loops,seed=", seed), func(t *testing.T) { exchange(overLoops(t), seed) })
		t.Run(fmt.Sprint("unix,seed=", seed), func(t *testing.T) { exchange(overUnix(t), seed) })
		t.Run(fmt.Sprint("goroutines,seed=", seed), func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				began := time.Now()
				if exchange(overPipe(t), seed); time.Since(began) > 0 {
					t.Error("a stream has waited for a timer")
				}
			})
		})
	}
}

func TestOnlyCloseWriteIsACleanEnd(t *testing.T) {
	for name, end := range map[string]func(*pair, *Stream){
		"clean":       func(p *pair, s *Stream) { s.CloseWrite(); s.Close(); p.stopDialer() },
		"closed":      func(_ *pair, s *Stream) { s.Close() },
		"link closed": func(p *pair, _ *Stream) { p.stopDialer() },
		"link broken": func(_ *pair, s *Stream) { synctest.Wait(); s.Carrier().Close() },
		"after a timeout": func(p *pair, s *Stream) {
			s.SetWriteDeadline(time.Now())
			if _, err := s.Write([]byte("lost")); !errors.Is(err, os.ErrDeadlineExceeded) {
				p.t.Error(err)
			}
			s.CloseWrite()
			s.Close()
		},
	} {
		bubble.Test(t, func(t *testing.T) {
			p := overPipe(t)
			near, far := p.open()
			_, err := near.Write([]byte("last"))
			must(t, err)
			end(p, near)
			synctest.Wait()
			if got, err := io.ReadAll(far); string(got) != "last" || (err == nil) != (name == "clean") || errors.Is(err, io.EOF) {
				t.Errorf("%s: %q, %v", name, got, err)
			}
		})
	}
}

func TestHeartbeat(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		p := overPipe(t)
		p.open()
		if time.Sleep(10 * time.Minute); !p.dialer.Usable() {
			t.Error("a link with an idle stream has ended")
		}

		near, far := net.Pipe()
		run(t, New(near, nil, nil))
		if got, err := io.ReadAll(far); len(got) > 0 || err != nil {
			t.Errorf("a link without streams has sent %q, %v", got, err)
		}

		near, _ = net.Pipe()
		l, began := New(near, nil, nil), time.Now()
		stop, s := run(t, l), open(t, l)
		if time.Sleep(5 * time.Second); l.Usable() {
			t.Error("a silent link gets new streams")
		}
		must(t, s.SetDeadline(began.Add(time.Minute)))
		if _, err := s.Read(make([]byte, 1)); time.Since(began) != 16*time.Second || stop() != ErrSilent {
			t.Errorf("after %v: %v", time.Since(began), err)
		}
	})
}

// unserved returns a link that nothing reads or writes.
func unserved(accept func(*Stream)) *Link {
	nc, _ := net.Pipe()
	return New(nc, nil, accept)
}

func TestQueueIsBoundedAndFair(t *testing.T) {
	const streams = 100
	l, large := unserved(nil), make([]byte, minWindow)
	for range streams {
		if n, err := open(t, l).WriteNow(large); n < ownShare || err != nil {
			t.Fatalf("a new stream could write %d bytes: %v", n, err)
		}
	}
	if l.queue.len() > queueSize+streams*(ownShare+2*headSize) {
		t.Errorf("the queue has %d bytes", l.queue.len())
	}
	for i := 0; i < 1000 && l.err == nil; i++ {
		s := open(t, l)
		s.WriteNow(large)
		s.Close()
	}
	if l.err != errOverflow {
		t.Errorf("with %d bytes in the queue: %v", l.queue.len(), l.err)
	}
}

func TestWindowsShareOneBudget(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		windows, total := make([]window, 200), 0
		for i := range windows {
			w := &windows[i]
			w.size = minWindow
			for range 10 {
				w.consume(w.size)
				w.renew(0)
			}
			total += w.size - minWindow
		}
		if windows[0].size != maxWindow || total != windowBudget {
			t.Errorf("the first window has %d bytes, and all have grown by %d", windows[0].size, total)
		}
		for range 10 {
			time.Sleep(quickRead)
			for i := range windows {
				w := &windows[i]
				half := w.size / 2
				w.consume(half)
				if credit := w.renew(0); half+credit != w.size {
					t.Fatal("the sender's credit differs from the window")
				}
			}
		}
		if left := borrowed.Load(); left != 0 {
			t.Errorf("slow streams keep %d bytes", left)
		}
	})
}

// A socket that is reset has dropped its unsent bytes. One that ends in order has not.
func TestRequestsForASilentPeerAreDiscarded(t *testing.T) {
	for _, loop := range []*poller.Poller{nil, startLoop(t)} {
		near, far := tlsSockets(t)
		defer far.Close()
		link := New(near, loop, nil)
		link.silence.Store(suspectAfter)
		link.Abort()
		_ = link.Run(t.Context())
		if _, err := io.ReadAll(far.Socket()); !errors.Is(err, syscall.ECONNRESET) {
			t.Errorf("the socket has ended with %v", err)
		}
	}
}
