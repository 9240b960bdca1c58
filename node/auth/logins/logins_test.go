package logins

import (
	"fmt"
	"testing"
	"time"
)

var noon = time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)

func attempt(addr, user string, password any) Attempt {
	return NewAttempt(addr, []byte(user), fmt.Append(nil, password))
}

func exhaust(f *Failures, addr, user string) {
	for i := range Burst {
		f.Failed(attempt(addr, user, i), noon)
	}
}

func TestRateOfAnAddress(t *testing.T) {
	var f Failures
	var count, told, lines int64
	for ms := range 10_000 {
		now := noon.Add(time.Duration(ms) * time.Millisecond)
		a := attempt(fmt.Sprint("192.0.2.1:", 1+ms), fmt.Sprint("user", ms), ms)
		f.Succeeded(attempt("192.0.2.1:1", "own", "right"), now)
		if f.Wait(a, now, true) == 0 {
			var tell int64
			if count, tell = f.Failed(a, now); tell > 0 {
				if told += tell; told != count {
					t.Fatalf("lines stand for %d of %d failures", told, count)
				}
				lines++
			}
		}
	}
	if count != Burst+99 || lines != Burst+9 {
		t.Errorf("%d failures and %d lines in ten seconds", count, lines)
	}
	if count, _ := f.Failed(attempt("192.0.2.1:1", "u", 1), noon.Add(time.Hour)); count != 1 {
		t.Errorf("%d failures after a quiet hour", count)
	}
}

func TestWhatIsOneAddress(t *testing.T) {
	var f Failures
	exhaust(&f, "192.0.2.1:1", "u")
	exhaust(&f, "[2001:db8::1]:1", "u")
	for addr, want := range map[string]time.Duration{
		"192.0.2.1:2": Interval, "[::ffff:192.0.2.1]:2": Interval, "[2001:db8::2%eth0]:2": Interval,
		"192.0.2.2:1": 0, "[2001:db8:0:1::1]:1": 0, "": 0,
	} {
		if got := f.Wait(attempt(addr, "u", "right"), noon, false); got != want {
			t.Errorf("%q waits %v, want %v", addr, got, want)
		}
	}
}

func TestNeighboursAreNotHeldUp(t *testing.T) {
	const addr = "192.0.2.1:1"
	var f Failures
	stale, right := attempt(addr, "app", "stale"), attempt(addr, "app", "right")
	waits := func(what string, a Attempt, waited bool, want time.Duration) {
		t.Helper()
		if got := f.Wait(a, noon, waited); got != want {
			t.Errorf("%s waits %v, want %v", what, got, want)
		}
	}
	for range 1000 {
		f.Failed(stale, noon)
	}
	waits("a stale password", stale, false, Interval)
	waits("one that has waited", stale, true, 0)
	waits("the right one beside it", right, false, 0)
	f.Succeeded(stale, noon)
	waits("one that has become right", stale, false, 0)
	exhaust(&f, addr, "other")
	waits("a user that has logged in", right, false, 0)
	exhaust(&f, addr, "app")
	f.Succeeded(right, noon)
	waits("a user whose password is being guessed", right, false, Interval)
}

func TestMemoryIsBounded(t *testing.T) {
	var f Failures
	for i := range 3 * maxAddresses {
		f.Failed(attempt(fmt.Sprintf("[2001:db8:%x::]:1", i), "u", i), noon)
		f.Failed(attempt("192.0.2.1:1", "u", i), noon)
		f.Succeeded(attempt("192.0.2.1:1", fmt.Sprint(i), i), noon)
	}
	s := f.find(attempt("192.0.2.1:1", "", ""), noon)
	if len(f.by) != maxAddresses || f.order.Len() != maxAddresses || len(s.users) != maxUsers || len(s.wrong) != maxWrong || s.count != 3*maxAddresses {
		t.Errorf("%d addresses; the busiest has %d users, %d passwords, %d failures", len(f.by), len(s.users), len(s.wrong), s.count)
	}
}
