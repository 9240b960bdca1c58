package sim

import (
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/test/bubble"
	"github.com/redoubtdb/redoubt/test/faults/resumption"
	"github.com/redoubtdb/redoubt/test/sim/fabric"
)

// lostInvalidation changes a cached key, and the primary crashes before the client hears of it.
func lostInvalidation(f *forwarding) error {
	c := f.connect("HELLO 3", "CLIENT TRACKING ON", "GET k")
	f.Fabric.Add(fabric.Rule{From: f.primary.ID, To: f.via.ID, Effect: fabric.Drop})
	if _, err := f.primary.Do(f.t.Context(), "SET", "k", "new"); err != nil {
		return err
	}
	f.crashFor(f.other, f.via)
	if first := c.Get("PING"); first != ">2" || c.Reply()+c.Reply()+c.Reply() != "invalidate_+PONG" {
		return fmt.Errorf("%w: a client with a stale value got %q", resumption.ErrViolated, first)
	}
	return nil
}

func invalidationInTransaction(f *forwarding) error {
	c := f.connect("HELLO 3", "CLIENT TRACKING ON", "GET k", "MULTI", "INCR first")
	f.connect("SET k new")
	time.Sleep(settle)
	f.primary.Kill()
	c.Send("INCR second\r\nEXEC")
	time.Sleep(3 * lease)
	if f.connect().Get("EXISTS first second") == ":1" {
		return fmt.Errorf("%w: half of a transaction ran", resumption.ErrViolated)
	}
	return nil
}

// releasedMessage has a withheld PUBLISH reach the primary after all, and loses its reply.
func releasedMessage(f *forwarding) error {
	c, stage := f.connect("PING"), &linkStage{f: f}
	heal := f.Fabric.Add(fabric.Rule{From: f.primary.ID, To: f.via.ID, Effect: fabric.Hold})
	c.Send("PING")
	time.Sleep(settle)
	c.Send("PUBLISH c x")
	time.Sleep(settle)
	stage.add(f.via, f.primary, fabric.Rule{Delay: settle})
	heal()
	c.Reply()
	stage.HoldReplies()
	time.Sleep(2 * settle)
	stage.Break()
	time.Sleep(lease)
	if stats := f.connect().Get("INFO commandstats"); !strings.Contains(stats, "cmdstat_publish:calls=") {
		return fmt.Errorf("the message was never sent: %s", stats)
	}
	if reply, _ := c.R.ReadString('\n'); reply != "" {
		return fmt.Errorf("%w: PUBLISH ran again, and returned %q", resumption.ErrViolated, reply)
	}
	return nil
}

func TestWithheldRequestsRunOnce(t *testing.T) {
	for name, then := range map[string]func(f *forwarding, heal func()){
		"crash":   func(f *forwarding, _ func()) { f.crashFor(f.other, f.via) },
		"healing": func(_ *forwarding, heal func()) { heal() },
		"planned failover": func(f *forwarding, heal func()) {
			if err := f.Fence.RequestHandover(f.t.Context(), etcdfence.Handover{}); err != nil {
				f.t.Fatal(err)
			}
			time.Sleep(settle)
			heal()
		},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				f := startForwarding(t, nil)
				c, idle := f.connect("PING"), f.connect()
				heal := f.Fabric.Add(fabric.Between(f.primary.ID, f.via.ID, fabric.Hold)...)
				for _, request := range []string{"INCR n", "PUBLISH c x", "INCR n"} {
					c.Send(request)
					time.Sleep(settle)
				}
				idle.Send("PUBLISH c x")
				time.Sleep(settle)
				then(f, heal)
				if got := c.Reply() + c.Reply() + c.Reply() + c.Get("GET n") + idle.Reply(); got != ":1:0:22:0" {
					t.Error(got)
				}
				f.expectClosed("", 0)
			})
		})
	}
}

// More than the relay withholds, and the end of the input, both release the requests in order.
func TestWithheldRequestsAreReleasedEarly(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		const size = 2 << 20
		f := startForwarding(t, nil)
		large, half := f.connect("PING"), f.connect()
		time.AfterFunc(3*settle, f.Fabric.Add(fabric.Between(f.primary.ID, f.via.ID, fabric.Hold)...))
		large.Send("APPEND k a")
		time.Sleep(settle)
		half.Send("INCR n")
		if err := half.Conn.(interface{ CloseWrite() error }).CloseWrite(); err != nil {
			t.Fatal(err)
		}
		large.Send(fmt.Sprintf("*2\r\n$6\r\nEXISTS\r\n$%d\r\n%s\r\nAPPEND k b", size, strings.Repeat("x", size)))
		rest, err := io.ReadAll(half.R)
		if got := large.Reply() + large.Reply() + large.Reply() + string(rest); got != ":1:0:2:1\r\n" || err != nil {
			t.Errorf("%q, %v", got, err)
		}
	})
}
