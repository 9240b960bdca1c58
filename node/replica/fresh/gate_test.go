package fresh

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redoubtdb/redoubt/test/bubble"
)

// rig is a gate whose requests the test answers.
type rig struct {
	*Gate
	t       *testing.T
	answers chan any // a tail or an error
	stop    func()
}

func withGate(t *testing.T, test func(*rig)) {
	bubble.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		r := &rig{NewGate(), t, make(chan any), cancel}
		go r.Run(ctx, func(ctx context.Context) (uint64, error) {
			select {
			case a := <-r.answers:
				tail, _ := a.(int)
				err, _ := a.(error)
				return uint64(tail), err
			case <-ctx.Done():
				return 0, ctx.Err()
			}
		})
		test(r)
	})
}

func (r *rig) take() *Ticket {
	defer synctest.Wait()
	return r.Take()
}

var errWaits = errors.New("it waits")

func (r *rig) expect(want error, tickets ...*Ticket) {
	r.t.Helper()
	synctest.Wait()
	r.mu.Lock()
	defer r.mu.Unlock()
	for i, t := range tickets {
		got := errWaits
		if t.called {
			got = t.Err()
		}
		if got != want {
			r.t.Fatalf("ticket %d: %v, want %v", i, got, want)
		}
	}
}

func TestWhoComesLaterSharesTheNextRequest(t *testing.T) {
	withGate(t, func(r *rig) {
		first, second, third := r.take(), r.take(), r.take()
		r.answers <- 5
		r.Applied(4)
		r.expect(errWaits, first, second, third)
		r.Applied(5)
		r.expect(nil, first)
		r.expect(errWaits, second, third)
		r.Applied(7)
		r.answers <- 6
		r.expect(nil, second, third)
		time.Sleep(time.Minute)
		if got := r.Stats(); got != (Stats{Waits: 3, Requests: 2}) || !third.Covers(6) || third.Covers(5) {
			r.t.Errorf("%+v, tail %d", got, third.tail)
		}
	})
}

func TestEachTicketHasItsOwnTime(t *testing.T) {
	withGate(t, func(r *rig) {
		behind := r.take()
		r.answers <- 1
		unanswered := r.take()
		time.Sleep(DefaultTimeout - time.Millisecond)
		late := r.take()
		r.expect(errWaits, behind, unanswered)
		time.Sleep(time.Millisecond)
		r.expect(ErrBehind, behind)
		r.expect(ErrNoAnswer, unanswered)
		r.Applied(1)
		r.answers <- 1
		r.expect(nil, late)

		hurried := r.take()
		r.Timeout.Store(1)
		time.Sleep(lookEvery)
		r.expect(ErrNoAnswer, hurried)
	})
}

func TestOtherEndsOfAWait(t *testing.T) {
	withGate(t, func(r *rig) {
		asked, next := r.take(), r.take()
		denied := errors.New("denied")
		r.answers <- denied
		r.expect(denied, asked)
		r.expect(errWaits, next)
		r.Dismiss()
		r.expect(nil, next)
		if next.Covers(100) || next.Wait(r.t.Context()) != nil {
			r.t.Error("a dismissed ticket is good for a read, or waits")
		}
		last := r.take()
		r.stop()
		r.expect(ErrClosed, last)
		r.expect(ErrClosed, r.take())
	})
}
