package server

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// A client may say all it has to say before it reads the first answer, as redis-py's pipelines do.
func TestWholePipelineBeforeTheFirstReply(t *testing.T) {
	testenv.Extended(t)
	const commands = 1_000_000
	s := serve(t)
	talk(t, s).Ask("SET k value")
	for name, dial := range map[string]func() net.Conn{
		"plain": func() net.Conn { return talk(t, s).Conn },
		"TLS":   func() net.Conn { return talkTLS(t, s, tls.VersionTLS13).Conn },
	} {
		nc := dial()
		some := strings.Repeat("*2\r\n$3\r\nGET\r\n$1\r\nk\r\n", 1000)
		for range commands / 1000 {
			nc.SetDeadline(time.Now().Add(testenv.Patience)) // detects a stall, whatever the speed
			if _, err := io.WriteString(nc, some); err != nil {
				t.Fatalf("%s: the server reads no more: %v", name, err)
			}
		}
		want := []byte(strings.Repeat("$5\r\nvalue\r\n", 1000))
		r, got := bufio.NewReader(nc), make([]byte, len(want))
		for i := range commands / 1000 {
			nc.SetDeadline(time.Now().Add(testenv.Patience))
			if _, err := io.ReadFull(r, got); err != nil || !bytes.Equal(got, want) {
				t.Fatalf("%s: after %d replies: %v", name, 1000*i, err)
			}
		}
	}
}

// What a client does not read is bounded by client-output-buffer-limit still.
func TestUnreadRepliesAreCut(t *testing.T) {
	for name, limit := range map[string]OutputLimit{
		"hard": {Hard: 32 << 20},
		"soft": {Soft: 16 << 20, SoftFor: 100 * time.Millisecond},
	} {
		s := serve(t)
		c := talk(t, s)
		c.Ask("SETRANGE k 100000 x")
		s.settings.Output.Store(&OutputLimits{ClassNormal: limit})
		for range 100_000 { // some gigabytes of replies
			if _, err := io.WriteString(c.Conn, "GET k\r\n"); err != nil {
				break
			}
		}
		s.cuts(name)
	}
}

// cuts waits until a client was cut since it left too much unread.
func (s *served) cuts(who string) {
	s.t.Helper()
	testenv.Eventually(s.t, testenv.Patience, who+" to be cut", func(context.Context) error {
		if s.Stats.OutputLimitCuts.Load() == 0 {
			return errors.New("not yet")
		}
		return nil
	})
}

// Who has yet to say a password leaves next to nothing unread.
func TestStrangersAreCut(t *testing.T) {
	testenv.Extended(t)
	s := serve(t)
	talk(t, s).Ask("ACL SETUSER default resetpass >secret")
	c := commandtest.Whisper(t, s.addr)
	var err error
	for i := 0; i < 1_000_000 && err == nil; i++ {
		_, err = io.WriteString(c.Conn, "GET k\r\n")
	}
	s.cuts("the client")
}
