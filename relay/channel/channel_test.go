package channel

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/test/testenv"
)

// node accepts one connection of who has a key that known says yes to.
func node(t *testing.T, id *Identity, known func(string) bool, serve func(*tls.Conn)) (addr string) {
	t.Helper()
	ln, err := tls.Listen("tcp", "127.0.0.1:0", id.Accepting(known))
	if err != nil {
		t.Fatal(err)
	}
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		nc, err := ln.Accept()
		if err != nil {
			return
		}
		defer nc.Close()
		if err := nc.(*tls.Conn).Handshake(); err == nil {
			serve(nc.(*tls.Conn))
		}
	}()
	t.Cleanup(func() { ln.Close(); <-ended })
	return ln.Addr().String()
}

func identity(t *testing.T) *Identity {
	t.Helper()
	id, err := NewIdentity()
	if err != nil {
		t.Fatal(err)
	}
	return id
}

// Each side is known by its key, and nobody else gets a word in.
func TestOnlyKnownNodesTalk(t *testing.T) {
	a, b, stranger := identity(t), identity(t), identity(t)
	take := func(nc *tls.Conn) {
		p, err := Receive(nc)
		if err != nil || p.Epoch != 7 {
			t.Errorf("received %+v, %v", p, err)
		}
		_ = Answer(nc, "")
	}
	passed := Passed{Epoch: 7, Client: "10.0.0.1:5000", Local: "10.0.0.2:6379"}
	for _, c := range []struct {
		name    string
		who     *Identity
		key     string
		welcome bool
	}{{"a node", a, b.Key(), true}, {"a stranger", stranger, b.Key(), false}, {"a node that expects another", a, stranger.Key(), false}, {"to a node without a key", a, "", false}} {
		served := take
		if !c.welcome {
			served = func(nc *tls.Conn) {
				if _, err := Receive(nc); err == nil {
					t.Errorf("%s got a word in", c.name)
				}
			}
		}
		addr := node(t, b, func(key string) bool { return key == a.Key() }, served)
		ctx, cancel := context.WithTimeout(t.Context(), testenv.Patience)
		nc, err := c.who.Dial(ctx, addr, c.key)
		if err == nil {
			_ = nc.SetDeadline(time.Now().Add(testenv.Patience))
			err = Pass(nc, passed)
			nc.Close()
		}
		cancel()
		if (err == nil) != c.welcome {
			t.Errorf("%s: %v", c.name, err)
		}
	}
}

func TestRefusalsSayWhy(t *testing.T) {
	here, there := net.Pipe()
	defer here.Close()
	defer there.Close()
	go func() {
		_, _ = Receive(there)
		_ = Answer(there, "it is\nelsewhere")
	}()
	if err := Pass(here, Passed{Client: "a:1", Local: "b:2"}); !errors.Is(err, ErrRefused) || !strings.Contains(err.Error(), "it is elsewhere") {
		t.Errorf("%v", err)
	}
}

// What is written arrives as replies; what was not executed comes back, and what is sent until the
// other side has stopped with it.
func TestMovingOn(t *testing.T) {
	a, b := identity(t), identity(t)
	large := bytes.Repeat([]byte("0123456789"), 10_000)
	addr := node(t, b, func(string) bool { return true }, func(nc *tls.Conn) {
		f := &Framed{Conn: nc}
		if n, err := f.Write(large); n != len(large) || err != nil {
			t.Errorf("wrote %d, %v", n, err)
		}
		if err := f.MoveOn(json.RawMessage(`{"db":3}`), []byte("first "), 100, 10*time.Second); err != nil {
			t.Error(err)
		}
	})
	nc, err := a.Dial(t.Context(), addr, b.Key())
	if err != nil {
		t.Fatal(err)
	}
	defer nc.Close()
	frames, got := NewFrames(nc), map[Kind][]byte{}
	for {
		k, content, size, err := frames.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			t.Fatal(err)
		}
		b, err := io.ReadAll(content)
		if err != nil || len(b) != size {
			t.Fatalf("%d bytes of %d, %v", len(b), size, err)
		}
		got[k] = append(got[k], b...)
		if k == Moved {
			if _, err := io.WriteString(nc, "second"); err != nil {
				t.Fatal(err)
			}
			if err := nc.CloseWrite(); err != nil {
				t.Fatal(err)
			}
		}
	}
	if !bytes.Equal(got[Replies], large) || string(got[Moved]) != `{"db":3}` || string(got[Rest]) != "first second" {
		t.Errorf("%d bytes of replies, state %s, rest %q", len(got[Replies]), got[Moved], got[Rest])
	}
}

// readOnly is a connection of which there is only what was sent.
type readOnly struct {
	net.Conn
	io.Reader
}

func (r readOnly) Read(b []byte) (int, error) { return r.Reader.Read(b) }

func FuzzReceive(f *testing.F) {
	f.Add([]byte(`{"epoch":7,"client":"10.0.0.1:5000","local":"10.0.0.2:6379","state":{"proto":2}}` + "\n"))
	f.Add([]byte("{}\n"))
	f.Fuzz(func(t *testing.T, b []byte) {
		r := bytes.NewReader(b)
		p, err := Receive(readOnly{Reader: r})
		if err == nil && (p.Client == "" || p.Local == "") {
			t.Errorf("%q is a client: %+v", b, p)
		}
		if i := bytes.IndexByte(b, '\n'); err == nil && r.Len() != len(b)-i-1 {
			t.Errorf("of %q, %d bytes are left", b, r.Len())
		}
	})
}

func FuzzFrames(f *testing.F) {
	f.Add([]byte("\x00\x00\x00\x00\x02ok\x01\x00\x00\x00\x02{}"))
	f.Fuzz(func(t *testing.T, b []byte) {
		frames, total := NewFrames(readOnly{Reader: bytes.NewReader(b)}), 0
		for {
			_, content, size, err := frames.Next()
			if err != nil {
				return
			}
			got, err := io.ReadAll(content)
			if total += frameHead + len(got); err != nil || len(got) > size || total > len(b) {
				t.Fatalf("%d bytes of %d, %d of %d in all, %v", len(got), size, total, len(b), err)
			}
			if len(got) < size {
				return
			}
		}
	})
}

// JoinReplies takes exactly the leading frames that Frames reads as complete replies.
func FuzzJoinReplies(f *testing.F) {
	const two = "\x00\x00\x00\x00\x02ok\x00\x00\x00\x00\x01!"
	for _, tail := range []string{"", "\x00\x00", "\x00\x00\x00\x00\x02o", "\x01\x00\x00\x00\x02{}" + two, "\x00\xff\xff\xff\xff"} {
		f.Add([]byte(two + tail))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		var want []byte
		wantRest := b
		for frames := NewFrames(readOnly{Reader: bytes.NewReader(b)}); ; {
			kind, content, size, err := frames.Next()
			if err != nil || kind != Replies {
				break
			}
			got, _ := io.ReadAll(content)
			if len(got) < size {
				break
			}
			want, wantRest = append(want, got...), wantRest[frameHead+size:]
		}
		if replies, rest := JoinReplies(bytes.Clone(b)); !bytes.Equal(replies, want) || !bytes.Equal(rest, wantRest) {
			t.Errorf("%q and %q, want %q and %q", replies, rest, want, wantRest)
		}
	})
}
