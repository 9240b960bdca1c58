package floating

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/test/testenv"
)

func TestCandidates(t *testing.T) {
	for found, want := range map[string]string{
		"192.0.2.9": "[192.0.2.9]", "::ffff:192.0.2.9 2001:db8::9": "[192.0.2.9 2001:db8::9]", "192.0.2.2 ::ffff:192.0.2.1": "[]", "0.0.0.0 :: 224.0.0.1": "[]",
	} {
		var all []netip.Addr
		for text := range strings.FieldsSeq(found) {
			all = append(all, netip.MustParseAddr(text))
		}
		if got := fmt.Sprint(candidates(all, netip.MustParseAddr("192.0.2.1"))); got != want {
			t.Errorf("%s: got %s, want %s", found, got, want)
		}
	}
}

// elsewhere claims another address than it listens on, so that 127.0.0.1 can be the floating one.
type elsewhere struct {
	net.Listener
	port int
}

func (e elsewhere) Addr() net.Addr { return &net.TCPAddr{IP: net.IPv4(192, 0, 2, 1), Port: e.port} }

func TestNameOfAFloatingAddress(t *testing.T) {
	own, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	port := testenv.FreePort(t)
	l := extend(elsewhere{own, port}, "db", func(context.Context, string, string) ([]netip.Addr, error) {
		return []netip.Addr{netip.MustParseAddr("127.0.0.1")}, nil
	}, slog.New(slog.DiscardHandler))
	defer l.Close()
	shared := fmt.Sprint("127.0.0.1:", port)
	for _, addr := range []string{own.Addr().String(), shared} {
		testenv.Eventually(t, testenv.Patience, addr, func(context.Context) error {
			c, err := net.Dial("tcp", addr)
			if err != nil {
				return err
			}
			return c.Close()
		})
		c, err := l.Accept()
		if err != nil || c.LocalAddr().String() != addr {
			t.Fatalf("at %s: %v, %v", addr, c, err)
		}
		c.Close()
	}
	l.Close()
	if _, err := l.Accept(); !errors.Is(err, net.ErrClosed) {
		t.Errorf("Accept after Close: %v", err)
	}
	again, err := net.Listen("tcp", shared)
	if err != nil {
		t.Fatalf("the floating address is still bound: %v", err)
	}
	again.Close()
}
