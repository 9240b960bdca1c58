package server

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/relay/channel"
	"github.com/redoubtdb/redoubt/test/bubble"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// corked is a client's socket. While it is corked, writes are collected for the test to send.
type corked struct {
	*net.TCPConn
	on      bool
	pending []byte
	read    []byte // everything received, if it is not nil
}

func (c *corked) Write(b []byte) (int, error) {
	if c.on {
		c.pending = append(c.pending, b...)
		return len(b), nil
	}
	return c.TCPConn.Write(b)
}

func (c *corked) Read(b []byte) (int, error) {
	n, err := c.TCPConn.Read(b)
	if c.read != nil {
		c.read = append(c.read, b[:n]...)
	}
	return n, err
}

// tlsClient is a client that controls how its records reach the server.
type tlsClient struct {
	*commandtest.Talker
	t      *testing.T
	tls    *tls.Conn
	socket *corked
}

// socketBuffer makes writes of more than about 100 KiB short.
const socketBuffer = 32 << 10

// dialTLS connects to s. The handshake runs with the first read or write.
func dialTLS(t *testing.T, s *served, version uint16, a Arrival) *tlsClient {
	t.Helper()
	cert, pool := certificate(t)
	server, client := pair(t)
	socket := &corked{TCPConn: client.(*net.TCPConn)}
	if err := errors.Join(server.(*net.TCPConn).SetWriteBuffer(socketBuffer), socket.SetReadBuffer(2*socketBuffer)); err != nil {
		t.Fatal(err)
	}
	s.receive(newTLSConn(server, &tls.Config{Certificates: []tls.Certificate{cert}}, s.handshakes), a)
	nc := tls.Client(socket, &tls.Config{RootCAs: pool, ServerName: "127.0.0.1", MinVersion: version, MaxVersion: version})
	return &tlsClient{talkOver(t, s, nc, nc), t, nc, socket}
}

// talkOver returns a Talker that writes to nc and reads r, and asks s about itself over plain TCP.
func talkOver(t *testing.T, s *served, nc net.Conn, r io.Reader) *commandtest.Talker {
	c := commandtest.Whisper(t, s.addr)
	c.Conn, c.R = nc, bufio.NewReader(r)
	return c
}

func talkTLS(t *testing.T, s *served, version uint16) *tlsClient {
	t.Helper()
	c := dialTLS(t, s, version, Arrival{})
	c.ID = strings.TrimPrefix(c.Ask("CLIENT ID"), ":")
	return c
}

// records returns what write would have sent.
func (c *tlsClient) records(write func()) []byte {
	c.socket.on, c.socket.pending = true, nil
	write()
	c.socket.on = false
	if err := c.socket.SetWriteDeadline(time.Now().Add(testenv.Patience)); err != nil { // CloseWrite lets it expire
		c.t.Fatal(err)
	}
	return c.socket.pending
}

func (c *tlsClient) sendRaw(b []byte) {
	c.t.Helper()
	if _, err := c.socket.Write(b); err != nil {
		c.t.Fatal(err)
	}
}

func (c *tlsClient) expectReplies(want ...string) {
	c.t.Helper()
	for i, w := range want {
		if got := c.Reply(); got != w {
			c.t.Fatalf("reply %d: %.60q (%d bytes), want %.60q (%d bytes)", i, got, len(got), w, len(w))
		}
	}
}

func eachVersion(t *testing.T, test func(t *testing.T, s *served, version uint16)) {
	for _, version := range []uint16{tls.VersionTLS12, tls.VersionTLS13} {
		t.Run(tls.VersionName(version), func(t *testing.T) {
			t.Parallel()
			test(t, serve(t), version)
		})
	}
}

func (s *served) until(what string, done func() bool) {
	s.t.Helper()
	testenv.Eventually(s.t, testenv.Patience, what, func(context.Context) error {
		if !done() {
			return errors.New("not yet")
		}
		return nil
	})
}

// parks waits until no goroutine serves the client any more, if there are loops.
func (s *served) parks(c *commandtest.Talker) {
	s.t.Helper()
	if len(s.loops) > 0 {
		s.until("the client to be parked", s.conn(c).parked.Load)
	}
}

// numbered returns a value in which any misplaced or repeated part shows.
func numbered(size int) string {
	var b []byte
	for i := 0; len(b) < size; i++ {
		b = fmt.Appendf(b, "%d,", i)
	}
	return string(b[:size])
}

func request(args ...string) string {
	var all [][]byte
	for _, a := range args {
		all = append(all, []byte(a))
	}
	return strings.TrimSuffix(string(appendRequest(nil, all)), "\r\n")
}

// A partial record occupies neither the loop nor a goroutine, and does not delay the complete record before it.
func TestTLSPartialRecords(t *testing.T) {
	eachVersion(t, func(t *testing.T, s *served, version uint16) {
		c, other := talkTLS(t, s, version), talk(t, s)
		size := len(c.records(func() { c.Send("PING") }))
		c.sendRaw(c.socket.pending)
		c.expectReplies("+PONG")
		for cut := 1; cut < size; cut++ {
			b := c.records(func() { c.Send("ECHO first"); c.Send("PING") })
			at := len(b) - size + cut
			c.sendRaw(b[:at])
			c.expectReplies("first")
			other.Expect([2]string{"PING", "+PONG"})
			if cut == 1 || cut == size-1 {
				s.parks(c.Talker)
			}
			c.sendRaw(b[at:])
			c.expectReplies("+PONG")
		}
	})
}

// Input that TLS has read ahead is served without another event from the socket.
func TestTLSBufferedInput(t *testing.T) {
	eachVersion(t, func(t *testing.T, s *served, version uint16) {
		// One record that is larger than the reader's first buffer, and holds several batches.
		c := talkTLS(t, s, version)
		c.Send("PING" + strings.Repeat("\r\nPING", 3*maxBatch))
		for range 3*maxBatch + 1 {
			c.expectReplies("+PONG")
		}
		// Many records in one segment.
		c.sendRaw(c.records(func() {
			for range 1000 {
				c.Send("INCR n")
			}
		}))
		for i := range 1000 {
			c.expectReplies(fmt.Sprint(":", i+1))
		}
		// Records that arrive together with a blocking command, and while it blocks.
		c.sendRaw(c.records(func() { c.Send("BLPOP list 0"); c.Send("ECHO 1") }))
		s.blocked(1)
		c.sendRaw(c.records(func() { c.Send("ECHO 2"); c.Send("ECHO 3") }))
		talk(t, s).Ask("RPUSH list x")
		c.expectReplies("[list x]", "1", "2", "3")
		s.parks(c.Talker)
		if got := c.Ask("BLPOP list 0.001"); got != "*-1" {
			t.Error(got)
		}
		s.parks(c.Talker)
	})
}

// A fresh read suspends its batch, while the rest of the pipeline waits inside TLS.
func TestTLSBufferedInputAfterAFreshRead(t *testing.T) {
	l := serveLagging(t)
	c := talkTLS(t, l.served, tls.VersionTLS13)
	c.Expect([2]string{"CLIENT FRESH ON", "+OK"})
	l.writer.Expect([2]string{"SET k v", "+OK"})
	c.Send("GET k" + strings.Repeat("\r\nGET k", 200))
	l.follow(1)
	for range 201 {
		c.expectReplies("v")
	}
}

// In TLS 1.3 the first command can share a segment with the end of the handshake.
func TestTLSCommandWithTheHandshake(t *testing.T) {
	s := serve(t)
	cert, _ := certificate(t)
	server, client := pair(t)
	s.receive(newTLSConn(server, &tls.Config{Certificates: []tls.Certificate{cert}}, s.handshakes), Arrival{})
	socket := &corked{TCPConn: client.(*net.TCPConn)}
	nc := tls.Client(socket, &tls.Config{InsecureSkipVerify: true, VerifyConnection: func(tls.ConnectionState) error {
		socket.on = true // only the client's last flight is left
		return nil
	}})
	c := &tlsClient{talkOver(t, s, nc, nc), t, nc, socket}
	c.Send("PING")
	socket.on = false
	c.sendRaw(socket.pending)
	c.expectReplies("+PONG")
}

// A slow reader gets large values, held replies and messages intact and in order. Meanwhile the loop serves others,
// and the unread bytes count as the client's memory.
func TestTLSSlowReader(t *testing.T) {
	eachVersion(t, func(t *testing.T, s *served, version uint16) {
		c, other := talkTLS(t, s, version), talk(t, s)
		value := numbered(2<<20 + 7)
		c.Expect([2]string{request("SET", "k", value), "+OK"})
		c.Send("GET k\r\nECHO between\r\nGETRANGE k 0 99999")
		s.until("unread replies to be counted", func() bool {
			b := s.conn(c.Talker).Buffers()
			return b.Held > 1<<20 && b.Total > b.Held
		})
		other.Expect([2]string{"PING", "+PONG"})
		c.expectReplies(value, "between", value[:100000])

		s.log.Hold()
		c.Send("SET k small GET")
		c.Waits(1)
		s.log.Release()
		c.expectReplies(value)

		c.Get("SUBSCRIBE a")
		var want []string
		for i := range 60 {
			m := value[i : i+1+i*997]
			other.Expect([2]string{request("PUBLISH", "a", m), ":1"})
			want = append(want, "[message a "+m+"]")
		}
		c.expectReplies(want...)
		s.parks(c.Talker)

		c.socket.Close()
		s.until("the client to be gone", func() bool { return s.conn(c.Talker) == nil })
		if err := s.Close(); err != nil || s.Memory() != 0 {
			t.Errorf("%d bytes are counted without clients, %v", s.Memory(), err)
		}
	})
}

// crypto/tls keeps the input buffer of the largest record, so that stays counted.
func TestTLSInputBufferIsCounted(t *testing.T) {
	s := serve(t)
	c := talkTLS(t, s, tls.VersionTLS13)
	c.Ask(request("SET", "k", numbered(200<<10)))
	c.Ask("PING")
	b := s.conn(c.Talker).Buffers()
	if rest := b.Total - b.Free - b.Received; rest < 16<<10 {
		t.Errorf("%d bytes are counted in addition to the reader's buffer", rest)
	}
}

func TestTLSOutputLimits(t *testing.T) {
	for name, limit := range map[string]OutputLimit{"hard": {Hard: 512 << 10}, "soft": {Soft: 512 << 10, SoftFor: time.Millisecond}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := serve(t)
			s.settings.Output.Store(&OutputLimits{ClassPubSub: limit})
			talkTLS(t, s, tls.VersionTLS13).Get("SUBSCRIBE a")
			publisher := talk(t, s)
			for range 2 {
				publisher.Ask(request("PUBLISH", "a", numbered(400<<10)))
			}
			s.cuts("the subscriber")
		})
	}
}

// Commands that arrive together with close_notify are answered, and the server sends its own.
func TestTLSCloseNotify(t *testing.T) {
	eachVersion(t, func(t *testing.T, s *served, version uint16) {
		value := numbered(1 << 20)
		talk(t, s).Ask(request("SET", "k", value))
		c := talkTLS(t, s, version)
		c.socket.read = []byte{}
		c.sendRaw(c.records(func() { c.Send("PING"); c.Send("GET k"); c.tls.CloseWrite() }))
		c.expectReplies("+PONG", value)
		c.Gone()
		var last []byte
		for b := c.socket.read; len(b) > 0; b = b[len(last):] {
			last = b[:5+int(b[3])<<8+int(b[4])]
		}
		const alert, alertSize13 = 21, 5 + 2 + 1 + 16 // TLS 1.3 hides the type
		if last[0] != alert && len(last) != alertSize13 {
			t.Errorf("the last record has type %d and %d bytes", last[0], len(last))
		}
	})
}

// Nothing of a truncated or corrupt record is executed, and its connection is closed.
func TestTLSDamagedRecords(t *testing.T) {
	eachVersion(t, func(t *testing.T, s *served, version uint16) {
		for _, truncate := range []bool{true, false} {
			c := talkTLS(t, s, version)
			b := c.records(func() { c.Send("ECHO intact"); c.Send("SET k v") })
			if truncate {
				c.sendRaw(b[:len(b)-1])
				c.socket.CloseWrite()
			} else {
				b[len(b)-1] ^= 1
				c.sendRaw(b)
			}
			rest, err := io.ReadAll(c.R)
			if truncate && string(rest) != "$6\r\nintact\r\n" || !truncate && !strings.Contains(fmt.Sprint(err), "bad record MAC") {
				t.Errorf("truncated %v: %q, %v", truncate, rest, err)
			}
			s.until("the client to be gone", func() bool { return s.conn(c.Talker) == nil })
		}
		talk(t, s).Expect([2]string{"EXISTS k", ":0"})
	})
}

// In a planned failover the connection leaves its loop in the middle of a record, and works for its next owner.
func TestTLSMove(t *testing.T) {
	eachVersion(t, func(t *testing.T, s *served, version uint16) {
		next := serve(t)
		c := dialTLS(t, s, version, Arrival{Primary: true, Moved: func(nc net.Conn, state json.RawMessage, early []byte) {
			next.Serve(nc, Arrival{Primary: true, State: state, Early: early})
		}})
		c.ID = strings.TrimPrefix(c.Ask("CLIENT ID"), ":")
		c.Expect([2]string{"SELECT 3", "+OK"})
		b := c.records(func() { io.WriteString(c.tls, "PING\r\nSET k"); c.Send(" v") })
		c.sendRaw(b[:len(b)-3])
		c.expectReplies("+PONG")
		s.parks(c.Talker)
		s.MoveOn()
		s.until("the client to move", func() bool { return s.conn(c.Talker) == nil })
		c.sendRaw(b[len(b)-3:])
		c.expectReplies("+OK")
		talk(t, next).Expect([2]string{"SELECT 3", "+OK"}, [2]string{"EXISTS k", ":1"})
	})
}

// replyFrames reads the replies of a forwarded client.
type replyFrames struct {
	frames *channel.Frames
	bytes.Buffer
}

func (r *replyFrames) Read(b []byte) (int, error) {
	for r.Len() == 0 {
		kind, _, size, err := r.frames.Next()
		if err != nil || kind != channel.Replies {
			return 0, errors.Join(err, fmt.Errorf("a frame of kind %d", kind))
		}
		if err := r.frames.Copy(&r.Buffer, size); err != nil {
			return 0, err
		}
	}
	return r.Buffer.Read(b)
}

// talkForwarded returns a client that another node forwards.
func talkForwarded(t *testing.T, s *served) *commandtest.Talker {
	t.Helper()
	id, err := channel.NewIdentity()
	if err != nil {
		t.Fatal(err)
	}
	server, client := pair(t)
	if err := errors.Join(server.(*net.TCPConn).SetWriteBuffer(socketBuffer), client.(*net.TCPConn).SetReadBuffer(2*socketBuffer)); err != nil {
		t.Fatal(err)
	}
	s.nodes.Accepting = id.Accepting(func(string) bool { return true })
	s.receive(server, Arrival{})
	nc := tls.Client(client, s.nodes.Accepting)
	if err := channel.Pass(nc, channel.Passed{Epoch: 1, Client: "127.0.0.1:5000", Local: "127.0.0.1:1"}); err != nil {
		t.Fatal(err)
	}
	c := talkOver(t, s, nc, &replyFrames{frames: channel.NewFrames(nc)})
	c.ID = strings.TrimPrefix(c.Ask("CLIENT ID"), ":")
	return c
}

// A client that another node forwards is served by a loop too, and its frames survive short writes.
func TestForwardedClientOnALoop(t *testing.T) {
	s := serve(t)
	c := talkForwarded(t, s)
	s.parks(c)
	value := numbered(1<<20 + 7)
	c.Expect([2]string{request("SET", "k", value), "+OK"})
	c.Send("GET k\r\nECHO after")
	s.until("a short write", func() bool { return s.conn(c).Buffers().Held > 0 })
	if got := c.Reply(); got != value || c.Reply() != "after" {
		t.Errorf("got %d bytes, want %d", len(got), len(value))
	}
	s.parks(c)
}

// CLIENT KILL does not wait for a client that has stopped reading, whether or not a write to it is stuck.
func TestTLSKillDoesNotWait(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		s := servePipes(t)
		cert, _ := certificate(t)
		for _, unread := range []string{"", "PING\r\n"} {
			client, server := net.Pipe()
			defer client.Close()
			s.welcome(newTLSConn(server, &tls.Config{Certificates: []tls.Certificate{cert}, SessionTicketsDisabled: true}, s.handshakes), Arrival{})
			nc := tls.Client(client, &tls.Config{InsecureSkipVerify: true})
			ask(t, nc, "PING")
			io.WriteString(nc, unread)
		}
		synctest.Wait()
		began := time.Now()
		got := ask(t, s.pipe(), "CLIENT KILL TYPE normal")
		if synctest.Wait(); got != ":2" || s.Clients() != 1 || time.Since(began) != 0 {
			t.Errorf("%s, and %d clients are left after %v of virtual time", got, s.Clients(), time.Since(began))
		}
	})
}
