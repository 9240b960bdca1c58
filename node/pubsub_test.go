package node

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// Who listens at a replica hears what is published at the primary, and finds there what was written before. So it
// is after a hand-over.
func TestListenersAtReplicas(t *testing.T) {
	first, second := relayed(t, nil)
	primary, replica := first, second
	for round := range 2 {
		c, listener, reader := commandtest.Talk(t, primary.Addr()), commandtest.Talk(t, replica.Addr()), commandtest.Talk(t, replica.Addr())
		listener.Get("SUBSCRIBE a")
		shard := commandtest.Talk(t, replica.Addr())
		shard.Get("SSUBSCRIBE a")
		reader.Expect([2]string{"READONLY", "+OK"})
		next := func(request string) string {
			c.Get(request)
			return listener.Reply()
		}
		testenv.Eventually(t, testenv.Patience, "the replica to listen", func(context.Context) error {
			c.Get("PUBLISH a first")
			if err := listener.Conn.SetReadDeadline(time.Now().Add(testenv.QuietPeriod)); err != nil { // or it publishes again
				return err
			}
			_, err := listener.R.Peek(1)
			return err
		})
		if err := listener.Conn.SetReadDeadline(time.Now().Add(testenv.Patience)); err != nil {
			t.Fatal(err)
		}
		for got := ""; got != "[message a 0]"; { // some of the first may still come
			got = next("PUBLISH a 0")
		}
		for i := 1; i < 200; i++ {
			c.Get(fmt.Sprintf("SET k %d", i))
			want := fmt.Sprintf("[message a %d]", i)
			for got := next(fmt.Sprintf("PUBLISH a %d", i)); got != want; got = listener.Reply() {
				if got != "[message a 0]" && got != "[message a first]" {
					t.Fatalf("heard %s, want %s", got, want)
				}
			}
			if got := reader.Get("GET k"); got != strconv.Itoa(i) {
				t.Fatalf("heard %s, and k is %s", want, got)
			}
		}
		c.Get("SPUBLISH a x")
		if got := shard.Reply(); got != "[smessage a x]" {
			t.Error(got)
		}
		if got := reader.Get("PUBLISH a here"); got != ":1" {
			t.Errorf("published at a replica: %s", got)
		}
		if got := listener.Reply(); got != "[message a here]" {
			t.Error(got)
		}
		if round == 0 {
			if err := first.shard.RequestHandover(t.Context(), etcdfence.Handover{}); err != nil {
				t.Fatal(err)
			}
			waitRole(t, second, RolePrimary)
			waitRole(t, first, RoleReplica)
			primary, replica = second, first
		}
	}
}

// Who has come to the primary listens on with the next one.
func TestListenersSurviveAHandover(t *testing.T) {
	t.Parallel()
	first, second := relayed(t, nil)
	here, there := commandtest.Talk(t, primaryPort(first)), commandtest.Talk(t, primaryPort(second))
	for _, c := range []*commandtest.Talker{here, there} {
		c.Get("SUBSCRIBE a")
		c.Get("PSUBSCRIBE b*")
		c.Get("SSUBSCRIBE s")
	}
	for range 2 {
		if err := first.shard.RequestHandover(t.Context(), etcdfence.Handover{}); err != nil {
			t.Fatal(err)
		}
		c := commandtest.Talk(t, primaryPort(first))
		for _, request := range []string{"PUBLISH a x", "PUBLISH bc x", "SPUBLISH s x"} {
			testenv.Eventually(t, testenv.Patience, request+" to be heard by both", func(context.Context) error {
				if got := c.Ask(request); got != ":2" {
					return errors.New(got)
				}
				return nil
			})
		}
		for _, c := range []*commandtest.Talker{here, there} {
			for _, last := range []string{"[message a x]", "[pmessage b* bc x]", "[smessage s x]"} {
				for got := ""; got != last; {
					got = c.Reply()
				}
			}
		}
	}
	if got := here.Get("UNSUBSCRIBE"); got != "[unsubscribe a :1]" {
		t.Error(got)
	}
}
