package server

import (
	"bytes"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/relay/channel"
	"github.com/redoubtdb/redoubt/relay/mux"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// exchangeValues writes and reads back random values. It calls midway when half of a round's replies have arrived.
func exchangeValues(addr string, seed byte, sizes []int, midway func()) error {
	nc, err := net.Dial("tcp", addr)
	if err != nil {
		return err
	}
	defer nc.Close()
	nc.SetDeadline(time.Now().Add(testenv.Patience))
	source := rand.NewChaCha8([32]byte{seed})
	for _, size := range sizes {
		key, value := fmt.Append(nil, seed, "-", size), make([]byte, size)
		source.Read(value)
		bulk, copies := fmt.Appendf(nil, "$%d\r\n%s\r\n", size, value), min(100, 1+700_000/size)
		requests := appendRequest(nil, [][]byte{[]byte("APPEND"), key, value})
		requests = appendRequest(requests, [][]byte{[]byte("GET"), key})
		requests = appendRequest(requests, append([][]byte{[]byte("MGET")}, slices.Repeat([][]byte{key}, copies)...))
		want := fmt.Appendf(nil, ":%d\r\n%s*%d\r\n%s", size, bulk, copies, bytes.Repeat(bulk, copies))
		if _, err := nc.Write(requests); err != nil {
			return err
		}
		got := make([]byte, len(want))
		if _, err := io.ReadFull(nc, got[:len(got)/2]); err != nil {
			return err
		}
		midway()
		if _, err := io.ReadFull(nc, got[len(got)/2:]); err != nil || !bytes.Equal(got, want) {
			return fmt.Errorf("client %d got other replies for %d bytes: %v", seed, size, err)
		}
	}
	return nil
}

// TestMain has every released buffer overwritten, so a use after that shows as a wrong value.
func TestValuesOfAnySizePassARelayIntact(t *testing.T) {
	eachRelay(t, func(t *testing.T, s *relayed) {
		var wg sync.WaitGroup
		defer wg.Wait()
		for seed := range byte(3) {
			wg.Go(func() {
				if err := exchangeValues(s.port, seed, []int{1, 4096, 16 << 10, 100_000, 256<<10 - 20, 1_000_000, 1 << 20, 5000}, func() {}); err != nil {
					t.Error(err)
				}
			})
		}
	})
}

// carriers returns the link of each stream.
func (s *served) carriers() (all []net.Conn) {
	s.each(func(c *conn) {
		if c.forPrimary.Load() && c.stream() != nil {
			all = append(all, c.stream().Carrier())
		}
	})
	return all
}

func TestLongValuesAreResumed(t *testing.T) {
	s := serveRelayed(t, true, false)
	s.local.Store(true)
	noError(t, exchangeValues(s.port, 0, []int{9000, 100_000, 300_000, 1 << 20, 1}, func() {
		for _, nc := range s.carriers() {
			nc.Close()
		}
	}))
}

// All of a reply's buffer is in use until its last byte is written.
func TestPartlyReadReplyOfAStreamCounts(t *testing.T) {
	const size = 8 << 20
	s := serveRelayed(t, false, false)
	commandtest.Dial(t, s.addr).Do("SET", "k", strings.Repeat("v", size))
	nc, err := s.DialForLoop(t.Context(), s.addr, s.nodes.Key)
	noError(t, err)
	st, err := passOver(t, shareOver(t, nc), "127.0.0.1:1")
	noError(t, err)
	_, err = io.WriteString(st, "GET k\r\n")
	noError(t, err)
	_, err = io.CopyN(io.Discard, st, size*3/4)
	noError(t, err)
	var held int64
	s.each(func(c *conn) { held += c.Buffers().Held })
	if held < size*3/4 {
		t.Errorf("%d bytes count as held", held)
	}
	st.Close()
	s.awaitClients(1)
}

// shareOver runs the dialer's side of a shared link until the test ends.
func shareOver(t *testing.T, nc net.Conn) *mux.Link {
	if _, local := nc.(*channel.Local); !local {
		noError(t, channel.Pass(nc, channel.Passed{Epoch: 1, Client: "127.0.0.1:1", Local: "127.0.0.1:1", Shared: true}))
	}
	link := mux.New(nc, nil, nil)
	var wg sync.WaitGroup
	wg.Go(func() { _ = link.Run(t.Context()) })
	t.Cleanup(wg.Wait)
	return link
}

// passOver opens a stream for a client with an address.
func passOver(t *testing.T, link *mux.Link, client string) (net.Conn, error) {
	st, err := link.Open()
	noError(t, err)
	t.Cleanup(func() { st.Close() })
	return st, channel.Pass(st, channel.Passed{Epoch: 1, Client: client, Local: client})
}

func TestUnfinishedHelloDelaysNoOtherStream(t *testing.T) {
	s := serveRelayed(t, true, false)
	nc, err := s.DialForLoop(t.Context(), s.addr, s.nodes.Key)
	noError(t, err)
	link := shareOver(t, nc)
	slow, err := link.OpenToWrite()
	noError(t, err)
	defer slow.Close()
	_, err = io.WriteString(slow, `{"epoch":1,`)
	noError(t, err)
	_, err = passOver(t, link, "127.0.0.1:1")
	noError(t, err)
	if got := ask(t, slow, `"client":"127.0.0.1:2","local":"127.0.0.1:2"}`); got != "ok" {
		t.Errorf("the finished hello got %q", got)
	}
}

// One process has the node and the relay, so this counts both.
func TestLongValuesLeaveLittleGarbage(t *testing.T) {
	testenv.Measurement(t)
	eachRelay(t, func(t *testing.T, s *relayed) {
		const rounds = 100
		c := commandtest.Whisper(t, s.port)
		measure := func(reply int, args ...[]byte) {
			request, got := appendRequest(nil, args), make([]byte, reply)
			var before, after runtime.MemStats
			for range 2 { // the first pass fills the pools
				runtime.ReadMemStats(&before)
				for range rounds {
					c.Conn.SetDeadline(time.Now().Add(testenv.Patience))
					c.Conn.Write(request)
					_, err := io.ReadFull(c.Conn, got)
					noError(t, err)
				}
				runtime.ReadMemStats(&after)
			}
			size, garbage := len(request)+reply, int(after.TotalAlloc-before.TotalAlloc)/rounds
			if t.Logf("%s of %d bytes allocates %d", args[0], size, garbage); garbage > size/4 {
				t.Fail()
			}
		}
		key, direct := []byte("k"), commandtest.Dial(t, s.addr)
		for _, size := range []int{1_000_000, 100_000, 4096} {
			direct.Do("SET", "k", strings.Repeat("v", size))
			measure(len(fmt.Sprint("$", size))+size+4, []byte("GET"), key)
		}
		measure(len("*200\r\n")+200*(4096+9), append([][]byte{[]byte("MGET")}, slices.Repeat([][]byte{key}, 200)...)...)
		measure(len(":0\r\n"), []byte("SISMEMBER"), []byte("none"), make([]byte, 100_000))
	})
}
