package server

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/node/engine"
	"github.com/redoubtdb/redoubt/node/pubsub/broker"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// TestMessagesWaitForTheCommit: a message leaves once what was executed before it is committed.
func TestMessagesWaitForTheCommit(t *testing.T) {
	n := serve(t)
	listener, c, other := talk(t, n), talk(t, n), talk(t, n)
	listener.Get("SUBSCRIBE a")
	n.log.Hold()
	c.Send("SET k 1")
	c.Waits(1)
	other.Expect([2]string{"PUBLISH a x", ":1"})
	listener.Waits(1)
	n.log.Release()
	if got := listener.Reply(); got != "[message a x]" {
		t.Error(got)
	}
	if got := c.Line(); got != "+OK" {
		t.Error(got)
	}
}

// TestMessagesAreLostWithTheTerm: who was to hear of what was not committed is cut, and hears nothing.
func TestMessagesAreLostWithTheTerm(t *testing.T) {
	n := serve(t)
	listener, c := talk(t, n), talk(t, n)
	listener.Get("SUBSCRIBE a")
	n.log.Hold()
	c.Send("MULTI\r\nSET k 1\r\nPUBLISH a x\r\nEXEC")
	listener.Waits(1)
	n.log.StepDown()
	listener.Gone()
}

// TestMessagesComeBehindReplies: a client's own messages come behind the reply of its command, as
// since Redis 7.2.
func TestMessagesComeBehindReplies(t *testing.T) {
	n := serve(t)
	own := talk(t, n)
	own.Send("HELLO 3\r\nSUBSCRIBE b\r\nPUBLISH b x\r\nECHO end")
	var got []string
	for line := ""; line != "end"; got = append(got, line) {
		line = own.Line()
	}
	if all := strings.Join(got, " "); !strings.HasSuffix(all, ">3 $9 subscribe $1 b :1 :1 >3 $7 message $1 b $1 x $3 end") {
		t.Error(all)
	}
}

// TestPushedBehindWhatIsOwed: what is pushed between the making of replies and their sending comes
// behind them.
func TestPushedBehindWhatIsOwed(t *testing.T) {
	server, client := pair(t)
	g := &engine.Commits{}
	gen := g.Begin(10)
	o := newOutput(server, &tally{})
	defer o.close()
	o.owe()
	o.push([]byte("m1\n"), 0, g, gen)
	o.push([]byte("m2\n"), 11, g, gen)
	replies(t, o, g, gen, "r1 r2", 10, 10)
	g.Commit(11)
	o.push([]byte("m3\n"), 0, g, gen)
	expect(t, bufio.NewReader(client), "r1", "r2", "m1", "m2", "m3")
}

// TestSlowListenerIsCut: who does not read is held to the limit of its class.
func TestSlowListenerIsCut(t *testing.T) {
	n := serve(t)
	n.settings.Output.Store(&OutputLimits{ClassPubSub: {Hard: 1 << 20}})
	listener, c := talk(t, n), commandtest.Dial(t, n.addr)
	listener.Get("SUBSCRIBE a")
	value := strings.Repeat("x", 64<<10)
	testenv.Eventually(t, testenv.Patience, "the listener is cut off", func(context.Context) error {
		for range 50 {
			if got := string(c.Do("PUBLISH", "a", value)); got == ":0\r\n" {
				return nil
			}
		}
		return errors.New("it listens on")
	})
	testenv.Eventually(t, testenv.Patience, "it is counted", func(context.Context) error {
		if got := n.Stats.OutputLimitCuts.Load(); got != 1 {
			return fmt.Errorf("%d", got)
		}
		return nil
	})
}

// TestChannelsOfUsers: a user is held to its channels, also when its rules change.
func TestChannelsOfUsers(t *testing.T) {
	n := serve(t)
	admin, c := talk(t, n), talk(t, n)
	admin.Expect([2]string{"ACL SETUSER u on nopass +@all resetchannels &a &p*", "+OK"})
	const denied = "-NOPERM No permissions to access a channel"
	c.Expect([2]string{"AUTH u x", "+OK"}, [2]string{"SUBSCRIBE b", denied}, [2]string{"SUBSCRIBE a b", denied}, [2]string{"PSUBSCRIBE pa", denied},
		[2]string{"SSUBSCRIBE b", denied}, [2]string{"PUBLISH b x", denied}, [2]string{"SPUBLISH b x", denied})
	c.Get("PSUBSCRIBE p*")
	if got := c.Listed(); !strings.Contains(got, " flags=P ") || !strings.Contains(got, " sub=0 psub=1 ssub=0 ") {
		t.Error(got)
	}
	admin.Expect([2]string{"ACL SETUSER u &b", "+OK"}, [2]string{"PUBLISH pa x", ":1"})
	if got := c.Reply(); got != "[pmessage p* pa x]" {
		t.Error(got)
	}
	admin.Expect([2]string{"ACL SETUSER u resetchannels &pa", "+OK"}, [2]string{"PUBLISH pa x", ":0"})
	c.Gone()
}

// TestSlowNodeIsCut: another node that does not take its messages loses them, and holds up nobody.
func TestSlowNodeIsCut(t *testing.T) {
	n := serve(t)
	n.settings.Output.Store(&OutputLimits{ClassReplica: {Hard: 1 << 20}})
	near, far := pair(t)
	told := make(chan struct{})
	go func() { defer close(told); n.tellMessages(near, broker.StreamRequest{}) }()
	c := commandtest.Dial(t, n.addr)
	value := strings.Repeat("x", 64<<10)
	for cut := false; !cut; {
		c.Do("PUBLISH", "a", value)
		select {
		case <-told:
			cut = true
		default:
		}
	}
	far.Close()
}

// TestInvalidationsWaitForTheCommit: a client hears that a key has changed once the change is committed.
func TestInvalidationsWaitForTheCommit(t *testing.T) {
	n := serve(t)
	reader, c := talk(t, n), talk(t, n)
	reader.Send("HELLO 3\r\nCLIENT TRACKING on\r\nGET k\r\nECHO ready")
	for reader.Line() != "ready" {
	}
	n.log.Hold()
	c.Send("SET k 1")
	c.Waits(1)
	reader.Waits(1)
	n.log.Release()
	if got := reader.Line(); got != ">2" {
		t.Error(got)
	}
}

// TestListenersAreNeverIdle: who listens is not cut for saying nothing.
func TestListenersAreNeverIdle(t *testing.T) {
	n := serve(t)
	n.settings.Timeout.Store(1)
	listener := talk(t, n)
	listener.Get("SUBSCRIBE a")
	talk(t, n).Gone()
	if got := talk(t, n).Ask("PUBLISH a x"); got != ":1" {
		t.Errorf("%s listen", got)
	}
}
