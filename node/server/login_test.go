package server

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/node/auth/logins"
	"github.com/redoubtdb/redoubt/test/bubble"
)

// After the first burst, one wrong password is answered per interval, however many connections send them.
func TestFailedLoginRate(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		s := servePipes(t)
		ask(t, s.pipe(), "ACL SETUSER default >right")
		const beyond = 5
		var answered atomic.Int64
		for i := range logins.Burst + beyond {
			go func() {
				if got := ask(t, s.pipe(), fmt.Sprint(loginForms[i%3], i)); got != wrongPass {
					t.Error(got)
				}
				answered.Add(1)
			}()
		}
		time.Sleep(logins.Interval - time.Nanosecond)
		for want := int64(logins.Burst); want <= logins.Burst+beyond; want++ {
			synctest.Wait()
			if got := answered.Load(); got != want {
				t.Errorf("%d logins were answered, want %d", got, want)
			}
			time.Sleep(logins.Interval)
		}
	})
}

var loginForms = []string{"AUTH ", "AUTH default ", "HELLO 3 SETNAME auth AUTH default "}

// Delayed logins do not hold up authenticated clients, and neither a transaction nor a pipeline avoids the delay.
func TestFailedLoginsAreSlowed(t *testing.T) {
	n := serve(t)
	admin := talk(t, n)
	admin.Expect([2]string{"ACL SETUSER default >right", "+OK"})
	const beyond = 5
	var all []*commandtest.Talker
	for i := range logins.Burst + beyond {
		c := commandtest.Whisper(t, n.addr)
		c.Send(fmt.Sprint(loginForms[i%3], i))
		all = append(all, c)
	}
	for _, c := range all {
		admin.Expect([2]string{"PING", "+PONG"})
		if got := c.Line(); got != wrongPass {
			t.Fatal(got)
		}
	}
	// A transaction cannot wait, and is no way around.
	admin.Ask("MULTI")
	for i := range 200 {
		admin.Ask(fmt.Sprint("AUTH queued", i))
	}
	if got := admin.Get("EXEC"); !strings.Contains(got, "too many logins") {
		t.Errorf("all passwords of a transaction were tried: %.200s", got)
	}
	// What is sent behind a login that waits is run after it.
	const pings = 2 * strangerAhead / len("PING\r\n")
	all[0].Send("AUTH right" + strings.Repeat("\r\nPING", pings))
	for i, want := 0, "+OK"; i <= pings; i, want = i+1, "+PONG" {
		if got := all[0].Line(); got != want {
			t.Fatalf("reply %d: %s", i, got)
		}
	}
}
