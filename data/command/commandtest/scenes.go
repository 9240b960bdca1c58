package commandtest

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/test/testenv"
)

// Play plays scenes on two servers and compares the replies, after each other.
// A line "1> request" is answered at once, "1! request" blocks, and "1<" is the reply to what has
// blocked; {2} stands for the id of connection 2. "1? request" sends and waits for nothing, "1~ request" is
// repeated until there is nothing any more.
func Play(t *testing.T, ourAddr, theirAddr string, scenes map[string]string) {
	for name, script := range scenes {
		t.Run(name, func(t *testing.T) {
			ours, theirs := newCrowd(t, ourAddr), newCrowd(t, theirAddr)
			defer ours.close()
			defer theirs.close()
			for line := range strings.Lines(script) {
				line = strings.TrimSpace(line)
				if line == "" {
					continue
				}
				who, what, request := line[:1], line[1], strings.TrimSpace(line[2:])
				var got, want string
				switch what {
				case '!':
					ours.block(who, request)
					theirs.block(who, request)
				case '>':
					got, want = ours.do(who, request), theirs.do(who, request)
				case '?':
					ours.send(who, request)
					theirs.send(who, request)
				case '~':
					ours.until(who, request, "$-1\r\n")
					theirs.until(who, request, "$-1\r\n")
				case '<':
					got, want = string(ours.conns[who].Receive()), string(theirs.conns[who].Receive())
				}
				got, want = string(Impersonal([]byte(got))), string(Impersonal([]byte(want)))
				if got != want {
					t.Errorf("%s\n got  %q\n want %q", line, got, want)
				}
			}
		})
	}
}

// crowd is several connections to one server.
type crowd struct {
	t     *testing.T
	conns map[string]*Client
	ids   map[string]string
	addr  string
}

func newCrowd(t *testing.T, addr string) *crowd {
	c := &crowd{t: t, addr: addr, conns: map[string]*Client{}, ids: map[string]string{}}
	for _, who := range []string{"1", "2", "3", "4", "x"} {
		c.conns[who] = Dial(t, addr)
		c.ids[who] = strings.TrimSpace(string(c.conns[who].Do("CLIENT", "ID")))[1:]
	}
	c.do("x", "FLUSHALL")
	return c
}

func (c *crowd) close() {
	for _, conn := range c.conns {
		conn.Close()
	}
}

// send sends a request in which {2} stands for the id of connection 2.
func (c *crowd) send(who, request string) {
	var args [][]byte
	for _, w := range Words(request) {
		for other, id := range c.ids {
			w = strings.ReplaceAll(w, "{"+other+"}", id)
		}
		args = append(args, []byte(w))
	}
	c.conns[who].Send(args...)
	c.conns[who].Flush()
}

func (c *crowd) do(who, request string) string {
	c.send(who, request)
	return string(c.conns[who].Receive())
}

// block sends a request and waits until it blocks.
func (c *crowd) block(who, request string) {
	c.t.Helper()
	c.send(who, request)
	testenv.Eventually(c.t, testenv.Patience, request+" to block", func(context.Context) error {
		if list := c.do("x", "CLIENT LIST ID "+c.ids[who]); !blocked.MatchString(list) {
			return fmt.Errorf("%s", list)
		}
		return nil
	})
}

// until repeats a request until it is answered so.
func (c *crowd) until(who, request, want string) {
	c.t.Helper()
	testenv.Eventually(c.t, testenv.Patience, request+" to answer "+want, func(context.Context) error {
		if got := c.do(who, request); got != want {
			return errors.New(got)
		}
		return nil
	})
}

// Words splits a request at spaces but for those between quotation marks.
func Words(s string) []string {
	f := regexp.MustCompile(`"[^"]*"|\S+`).FindAllString(s, -1)
	for i := range f {
		if len(f[i]) >= 2 && f[i][0] == '"' {
			f[i] = f[i][1 : len(f[i])-1]
		}
	}
	return f
}

// Impersonal takes out of a reply what differs: HELLO's version and client id, and how doubles are
// printed.
func Impersonal(reply []byte) []byte {
	reply = Doubles(reply)
	reply = regexp.MustCompile(`\$\d\r\n7\.[0-9.]+\r\n`).ReplaceAll(reply, []byte("<version>"))
	return regexp.MustCompile(`(\$2\r\nid\r\n):\d+`).ReplaceAll(reply, []byte("$1:<id>"))
}
