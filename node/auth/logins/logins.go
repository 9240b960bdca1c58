// Package logins counts logins that fail, by the client's address, and decides how long the next one
// has to wait. It has no clock and no lock, and waits for nothing itself.
//
// An address may fail Burst times at once, and then once in Interval, however many connections it
// has. A login waits before its password is looked at: if only the refusal were late, a client
// would take the silence for one and go on with another connection.
//
// Many applications may have one address, that of a load balancer. So that one which is set up
// wrongly does not hold up the others, a password that has just failed waits without using up a turn,
// and a user that has logged in from the address since has turns of its own.
//
// Memory is bounded: the address that has not failed for longest is forgotten first.
package logins

import (
	"container/list"
	"hash/maphash"
	"net/netip"
	"slices"
	"time"
)

const (
	// Burst is how many logins may fail before any waits.
	Burst = 20
	// Interval is the time from one failure to the next after that.
	Interval = 100 * time.Millisecond

	tellEvery    = time.Second
	forgetAfter  = 10 * time.Minute
	maxAddresses = 4096
	maxUsers     = 32 // of an address, with turns of their own
	maxWrong     = 8  // passwords of an address that are known again
	networkBits  = 64 // of IPv6: a host has all addresses of such a network
)

var seed = maphash.MakeSeed()

// Attempt is a login. It has neither name nor password in clear.
type Attempt struct {
	from        netip.Addr
	user, guess uint64
}

// NewAttempt is a login from addr, host:port. Those without an IP address count as one.
func NewAttempt(addr string, user, password []byte) Attempt {
	at, _ := netip.ParseAddrPort(addr)
	a := Attempt{from: at.Addr().Unmap(), user: maphash.Bytes(seed, user)}
	if a.from.Is6() {
		a.from = netip.PrefixFrom(a.from, networkBits).Masked().Addr()
	}
	a.guess = maphash.Comparable(seed, [2]uint64{a.user, maphash.Bytes(seed, password)})
	return a
}

// Failures are the logins that have failed of late. The zero value has none.
type Failures struct {
	by    map[netip.Addr]*list.Element
	order list.List // of *source, the one that failed last in front
}

// source is what is known of an address.
type source struct {
	addr          netip.Addr
	count, toldOf int64
	last, told    time.Time
	turns         turns
	users         map[uint64]*turns
	wrong         []uint64 // the newest last
}

// turns is a token bucket, by the time at which it is full again.
type turns struct{ full time.Time }

func (t *turns) wait(now time.Time) time.Duration {
	if !t.full.After(now) {
		return 0
	}
	return max(0, t.full.Sub(now)-(Burst-1)*Interval)
}

func (t *turns) take(now time.Time) {
	if t.full.Before(now) {
		t.full = now
	}
	t.full = t.full.Add(Interval)
}

func (s *source) turnsOf(a Attempt) *turns {
	if t := s.users[a.user]; t != nil {
		return t
	}
	return &s.turns
}

func (f *Failures) find(a Attempt, now time.Time) *source {
	e := f.by[a.from]
	if e == nil {
		return nil
	}
	if s := e.Value.(*source); now.Sub(s.last) < forgetAfter {
		return s
	}
	f.forget(e)
	return nil
}

func (f *Failures) forget(e *list.Element) { delete(f.by, f.order.Remove(e).(*source).addr) }

// Wait is how long a login has to wait before it asks again; 0: its password may be looked at.
// waited says that it has done so before.
func (f *Failures) Wait(a Attempt, now time.Time, waited bool) time.Duration {
	switch s := f.find(a, now); {
	case s == nil:
		return 0
	case !waited && s.count >= Burst && slices.Contains(s.wrong, a.guess):
		return Interval
	default:
		return s.turnsOf(a).wait(now)
	}
}

// Failed notes a failure. It returns how many the address has had since it was last quiet for ten
// minutes, and for how many of them a line is due now. The first Burst get one each, then there is one
// a second.
func (f *Failures) Failed(a Attempt, now time.Time) (total, tell int64) {
	s := f.find(a, now)
	if s == nil {
		if f.by == nil {
			f.by = map[netip.Addr]*list.Element{}
		}
		if len(f.by) == maxAddresses {
			f.forget(f.order.Back())
		}
		s = &source{addr: a.from}
		f.by[a.from] = f.order.PushFront(s)
	}
	f.order.MoveToFront(f.by[a.from])
	if !slices.Contains(s.wrong, a.guess) {
		s.turnsOf(a).take(now)
		if len(s.wrong) == maxWrong {
			s.wrong = slices.Delete(s.wrong, 0, 1)
		}
		s.wrong = append(s.wrong, a.guess)
	}
	s.count, s.last = s.count+1, now
	if s.count <= Burst || now.Sub(s.told) >= tellEvery {
		tell = s.count - s.toldOf
		s.told, s.toldOf = now, s.count
	}
	return s.count, tell
}

// Succeeded notes a login that was right. It takes no failure back: who has one password could guess
// others without end.
func (f *Failures) Succeeded(a Attempt, now time.Time) {
	s := f.find(a, now)
	if s == nil {
		return
	}
	s.wrong = slices.DeleteFunc(s.wrong, func(g uint64) bool { return g == a.guess })
	if s.users == nil {
		s.users = map[uint64]*turns{}
	}
	if s.users[a.user] == nil && len(s.users) < maxUsers {
		s.users[a.user] = &turns{}
	}
}
