package etcdpick

import (
	"context"
	"testing"
	"time"

	"google.golang.org/grpc/balancer"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// numbered is the connection to a member.
type numbered struct {
	balancer.SubConn
	member int
}

func TestHurriedRequestsGoToTheQuickest(t *testing.T) {
	const ms, never = time.Millisecond, 500 * time.Millisecond
	now := time.Unix(1, 0)
	p := &picker{
		b:     &pickerBuilder{members: newMembers(), now: func() time.Time { return now }},
		addrs: []string{"a", "b", "c"}, conns: []balancer.SubConn{numbered{member: 0}, numbered{member: 1}, numbered{member: 2}},
	}
	send := func(ctx context.Context, takes [3]time.Duration) (got [3]int) {
		for i := range 900 {
			r, err := p.Pick(balancer.PickInfo{Ctx: ctx})
			if err != nil {
				t.Fatal(err)
			}
			m := r.SubConn.(numbered).member
			got[m]++
			if now = now.Add(takes[m]); i%37 == 0 {
				now = now.Add(50 * ms) // a slow fsync
			}
			if takes[m] == never {
				r.Done(balancer.DoneInfo{Err: status.Error(codes.DeadlineExceeded, "")})
			} else {
				r.Done(balancer.DoneInfo{BytesReceived: true})
			}
		}
		return got
	}
	for raftTerm, c := range []struct {
		name  string
		takes [3]time.Duration
		want  int
	}{
		{"a leader", [3]time.Duration{3 * ms, 3 * ms, 2 * ms}, 2},
		{"another one", [3]time.Duration{3 * ms, 2 * ms, 3 * ms}, 1},
		{"which falls silent", [3]time.Duration{2 * ms, never, 3 * ms}, 0},
	} {
		if got := send(Hurry(t.Context(), uint64(raftTerm)), c.takes); got[c.want] < 600 || c.takes[1] == never && got[1] > 3 {
			t.Errorf("%s: the members got %v", c.name, got)
		}
	}
	now = now.Add(time.Minute)
	settled := [3]time.Duration{2 * ms, 3 * ms, 3 * ms}
	send(Hurry(t.Context(), 9), settled)
	if got := send(Hurry(t.Context(), 9), settled); got[0] < 895 {
		t.Errorf("without an election, trials should become rare: the members got %v", got)
	}
	if got := send(t.Context(), [3]time.Duration{ms, 2 * ms, 3 * ms}); got != [3]int{300, 300, 300} {
		t.Errorf("other requests go in turn, not %v", got)
	}
}

// A leader with a slow disk has handed over, and still answers within the timeout.
func TestSlowFavouriteIsLeftSoonAfterAnElection(t *testing.T) {
	const slow = 400 * time.Millisecond
	var q quickest
	addrs := []string{"a", "b", "c"}
	send := func(raftTerm uint64, takes ...time.Duration) (got [3]int) {
		for range 500 {
			at, trial := q.first(Hurry(t.Context(), raftTerm), addrs)
			q.answered(addrs[at], trial, takes[at])
			got[at]++
		}
		return got
	}
	if got := send(1, slow, 2*slow, 2*slow); got[0] < 480 {
		t.Errorf("while all are slow, trials should be rare: the members got %v", got)
	}
	if got := send(2, slow, time.Millisecond, 2*time.Millisecond); got[0] > trialDoublings || got[1] < 300 { // only ordinary trials
		t.Errorf("after the election, the members got %v", got)
	}
}
