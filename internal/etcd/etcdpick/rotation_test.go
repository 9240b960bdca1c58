package etcdpick

import (
	"testing"
	"time"

	"google.golang.org/grpc/balancer"
)

// The first request avoids members that are left out; the following ones reach all of them.
func TestRotationReachesEveryMember(t *testing.T) {
	now := time.Now()
	b := &pickerBuilder{members: newMembers(), now: func() time.Time { return now }}
	p := &picker{b: b, addrs: []string{"a", "b", "c"}, conns: make([]balancer.SubConn, 3)}
	b.members.silent("a", firstPause, now)
	b.members.silent("b", firstPause, now)
	var r Rotation
	got := ""
	for range 5 {
		ctx, stream := WithStream(r.With(t.Context()))
		if _, err := p.Pick(balancer.PickInfo{Ctx: ctx}); err != nil {
			t.Fatal(err)
		}
		got += stream.Member()
	}
	if got != "cabca" {
		t.Errorf("requests went to %q", got)
	}
}
