package sim

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/node"
	"github.com/redoubtdb/redoubt/test/bubble"
	"github.com/redoubtdb/redoubt/test/sim/fabric"
)

// beyondLoginLimit is larger than any request or reply of a client without a login.
var beyondLoginLimit = strings.Repeat("x", 20_000)

// closeDefaultUser makes new connections log in, on every node.
func (f *forwarding) closeDefaultUser() {
	f.addUser("on", ">secret", "&*")
	for _, n := range f.Nodes {
		if _, err := n.Do(f.t.Context(), "ACL", "SETUSER", "default", "off"); err != nil {
			f.t.Fatal(err)
		}
	}
}

// connectWithLogin is connect for a shard whose default user is off.
func (f *forwarding) connectWithLogin(requests ...string) *commandtest.Talker {
	return f.connect(append([]string{"AUTH app secret"}, requests...)...)
}

// crashAfterCommit lets the primary commit what send sends, and kills it before any reply arrives.
func (f *forwarding) crashAfterCommit(send func()) {
	f.Fabric.Add(fabric.Rule{From: f.primary.ID, To: f.via.ID, Effect: fabric.Drop})
	send()
	time.Sleep(settle)
	f.crashFor(f.other, f.via)
}

func TestStoredRepliesReachAClientWithALogin(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		f := startForwarding(t, nil)
		f.closeDefaultUser()
		type exchange struct {
			client         *commandtest.Talker
			request, reply string // lines
		}
		cases := map[string]exchange{}
		for _, size := range []int{100, 16_000, 20_000, 400_000} {
			queue := fmt.Sprint("jobs", size)
			push := fmt.Sprintf(`EVAL "return redis.call('RPUSH', KEYS[1], string.rep('x', %d))" 1 %s`, size, queue)
			cases[queue] = exchange{f.connectWithLogin(push), "RPOP " + queue, strings.Repeat("x", size)}
		}
		small := strings.Repeat("x", 200)
		cases["pipeline"] = exchange{
			f.connectWithLogin("RPUSH deep" + strings.Repeat(" "+small, 200)),
			strings.Repeat("RPOP deep\r\n", 200) + "LLEN deep", strings.Repeat(small+"\n", 200) + ":0",
		}
		f.connectWithLogin("RPUSH late " + beyondLoginLimit)
		cases["login in flight"] = exchange{f.connect(), "AUTH app secret\r\nRPOP late", "+OK\n" + beyondLoginLimit}
		cases["logout in flight"] = exchange{f.connectWithLogin("RPUSH last " + beyondLoginLimit), "RPOP last\r\nRESET", beyondLoginLimit + "\n+RESET"}

		f.crashAfterCommit(func() {
			for _, c := range cases {
				c.client.Send(c.request)
			}
		})
		for name, c := range cases {
			for want := range strings.SplitSeq(c.reply, "\n") {
				if got := c.client.Reply(); got != want {
					t.Fatalf("%s: got %.40q (%d bytes), want %d bytes", name, got, len(got), len(want))
				}
			}
		}
		f.expectClosed("", 0)
	})
}

// A subscriber sends no command after it has moved, so its login must count from the start.
func TestMovedSubscriberKeepsItsLimits(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		f := startForwarding(t, nil)
		f.closeDefaultUser()
		subscriber := f.connectWithLogin("SUBSCRIBE news")
		if err := f.Fence.RequestHandover(t.Context(), etcdfence.Handover{}); err != nil {
			t.Fatal(err)
		}
		if time.Sleep(2 * lease); f.primary.Is(node.RolePrimary) {
			t.Fatal("there was no planned failover")
		}
		f.connectWithLogin("PUBLISH news " + beyondLoginLimit)
		if got := subscriber.Reply(); !strings.Contains(got, beyondLoginLimit) {
			t.Errorf("got %.40q", got)
		}
	})
}

func TestLimitsForLoginsEndWithTheirNeed(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		f := startForwarding(t, nil)
		f.closeDefaultUser()
		early := f.connect()
		f.connectWithLogin("ACL SETUSER default on nopass ~* +@all")
		early.Expect([2]string{"RPUSH q " + beyondLoginLimit, ":1"}, [2]string{"RPOP q", "$20000"})
	})
}

// Each of these primaries is up, so none of the connections is closed for the lack of one.
func TestRefusedResumptionsHaveTheirOwnReason(t *testing.T) {
	for reason, setting := range map[string]string{
		"too_large":   `client-output-buffer-limit "normal 10000 0 0"`,
		"link_failed": `client-output-buffer-limit "normal 20020 0 0"`, // the reply fits, but not with its token
		"max_clients": "maxclients 1",
	} {
		t.Run(reason, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				f := startForwarding(t, nil)
				f.closeDefaultUser()
				c := f.connectWithLogin("RPUSH q " + beyondLoginLimit)
				operator := commandtest.Dialer{Dial: f.Admin.Network.DialContext, Lifetime: time.Hour}.Talk(t, f.other.Addr)
				operator.Expect([2]string{"AUTH app secret", "+OK"}, [2]string{"CONFIG SET " + setting, "+OK"})
				f.crashAfterCommit(func() { c.Send("RPOP q") })
				time.Sleep(recoverWithin)
				c.Gone()
				f.expectClosed(reason, 1)
				f.expectClosed("", 1)
			})
		})
	}
}
