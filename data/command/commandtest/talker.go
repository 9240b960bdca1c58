package commandtest

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/test/testenv"
)

// Talker is a client that types its requests and can look whether a reply has come, or what
// keeps it. Everything that goes wrong fails the test.
type Talker struct {
	Conn net.Conn
	R    *bufio.Reader
	ID   string // CLIENT ID; "" for one of Whisper

	t      testenv.TB
	dialer *Dialer // a pointer keeps Talker comparable
	addr   string
	other  *Talker // looks at CLIENT LIST
}

// Dialer makes Talkers. The zero value uses the operating system's TCP.
type Dialer struct {
	// Dial is as net.Dialer.DialContext, which is the default.
	Dial func(ctx context.Context, network, addr string) (net.Conn, error)
	// Lifetime is when a connection's deadline ends a test that hangs; default one minute.
	Lifetime time.Duration
}

// Talk connects to addr until the end of the test.
func Talk(t testenv.TB, addr string) *Talker {
	t.Helper()
	return Dialer{}.Talk(t, addr)
}

// Whisper is Talk for a client that has to authenticate first.
func Whisper(t testenv.TB, addr string) *Talker {
	t.Helper()
	return Dialer{}.Whisper(t, addr)
}

// Talk connects to addr until the end of the test.
func (d Dialer) Talk(t testenv.TB, addr string) *Talker {
	t.Helper()
	c := d.Whisper(t, addr)
	c.ID = strings.TrimPrefix(c.Ask("CLIENT ID"), ":")
	return c
}

// Whisper is Talk for a client that has to authenticate first.
func (d Dialer) Whisper(t testenv.TB, addr string) *Talker {
	t.Helper()
	if d.Dial == nil {
		d.Dial = new(net.Dialer).DialContext
	}
	nc, err := d.Dial(context.Background(), "tcp", addr)
	if err != nil {
		t.Fatalf("%v", err)
	}
	t.Cleanup(func() { nc.Close() })
	nc.SetDeadline(time.Now().Add(cmp.Or(d.Lifetime, time.Minute)))
	return &Talker{t: t, dialer: &d, addr: addr, Conn: nc, R: bufio.NewReader(nc)}
}

// Send sends one request, or several with line ends between them.
func (c *Talker) Send(line string) {
	c.t.Helper()
	if _, err := io.WriteString(c.Conn, line+"\r\n"); err != nil {
		c.t.Fatalf("%v", err)
	}
}

// Line is the next line of a reply.
func (c *Talker) Line() string {
	c.t.Helper()
	s, err := c.R.ReadString('\n')
	if err != nil {
		c.t.Fatalf("reply: %v", err)
	}
	return strings.TrimSpace(s)
}

// Ask is the first line of the reply to a request.
func (c *Talker) Ask(line string) string {
	c.t.Helper()
	c.Send(line)
	return c.Line()
}

// Reply is the next whole reply, flat.
func (c *Talker) Reply() string {
	c.t.Helper()
	l := c.Line()
	n, err := strconv.Atoi(l[1:])
	switch {
	case err != nil || n < 0:
		return l
	case l[0] == '$':
		b := make([]byte, n+len("\r\n"))
		if _, err := io.ReadFull(c.R, b); err != nil {
			c.t.Fatalf("reply: %v", err)
		}
		return strings.TrimSpace(string(b))
	case l[0] == '*':
		var all []string
		for range n {
			all = append(all, c.Reply())
		}
		return "[" + strings.Join(all, " ") + "]"
	}
	return l
}

// Get is the whole reply to a request.
func (c *Talker) Get(line string) string {
	c.t.Helper()
	c.Send(line)
	return c.Reply()
}

// Expect asks and compares the first line of each reply.
func (c *Talker) Expect(steps ...[2]string) {
	c.t.Helper()
	for _, s := range steps {
		if got := c.Ask(s[0]); got != s[1] {
			c.t.Fatalf("%s: %q, want %q", s[0], got, s[1])
		}
	}
}

// Gone checks that the server has closed the connection and said nothing more.
func (c *Talker) Gone() {
	c.t.Helper()
	if rest, err := io.ReadAll(c.R); err != nil || len(rest) > 0 {
		c.t.Fatalf("the connection is not closed: %q, %v", rest, err)
	}
}

// Listed is the client's line in CLIENT LIST, as another one sees it.
func (c *Talker) Listed() string {
	c.t.Helper()
	if c.other == nil {
		c.other = c.dialer.Whisper(c.t, c.addr)
	}
	return c.other.Get("CLIENT LIST ID " + c.ID)
}

var (
	blocked = regexp.MustCompile(` flags=\w*b`)
	replies = regexp.MustCompile(` oll=(\d+) `)
)

// Block sends a command and waits until it blocks.
func (c *Talker) Block(line string) {
	c.t.Helper()
	c.Send(line)
	testenv.Eventually(c.t, testenv.Patience, line+" to block", func(context.Context) error {
		if l := c.Listed(); !blocked.MatchString(l) {
			return errors.New(l)
		}
		return nil
	})
}

// Waits checks that so many of the client's replies are held by the server.
func (c *Talker) Waits(want int) {
	c.t.Helper()
	testenv.Eventually(c.t, testenv.Patience, "replies to be held", func(context.Context) error {
		l := c.Listed()
		if m := replies.FindStringSubmatch(l); m == nil || m[1] != strconv.Itoa(want) {
			return fmt.Errorf("want %d: %s", want, l)
		}
		return nil
	})
}

// Bulks is the reply to a request that answers an array of strings.
func (c *Talker) Bulks(request string) []string {
	c.t.Helper()
	var n int
	if _, err := fmt.Sscanf(c.Ask(request), "*%d", &n); err != nil {
		c.t.Fatalf("%s: %v", request, err)
	}
	all := make([]string, n)
	for i := range all {
		c.Line()
		all[i] = c.Line()
	}
	return all
}
