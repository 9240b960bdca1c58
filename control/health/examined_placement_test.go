package health

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/etcdfence"
)

func TestPlacement(t *testing.T) {
	type placed = etcdfence.NodePlacement
	const near, far = 200 * time.Microsecond, 2 * time.Millisecond
	const nearest = "the primary of shard 0 is 0.2 ms from etcd's leader; no node in another zone is clearly nearer"
	for name, c := range map[string]struct {
		primary, replica placed
		want             []string
	}{
		"an older version": {placed{}, placed{EtcdLeader: 1, RTT: near}, nil},
		"one zone":         {placed{EtcdLeader: 1, RTT: near, Reason: "nearest"}, placed{EtcdLeader: 1, RTT: near}, nil},
		"far and off": {placed{EtcdLeader: 1, RTT: far, Reason: "disabled", Nearer: "b"}, placed{EtcdLeader: 1, RTT: near},
			[]string{"the primary of shard 0 is 2.0 ms from etcd's leader; b is nearer (0.2 ms), but follow-etcd-leader is off", suggestFollowing}},
		"near, and off on a replica": {placed{Follows: true, EtcdLeader: 1, RTT: near, Reason: "nearest"}, placed{EtcdLeader: 1, RTT: far},
			[]string{nearest, suggestFollowing}},
		"near and on": {placed{Follows: true, EtcdLeader: 1, RTT: near, Reason: "nearest"}, placed{Follows: true, EtcdLeader: 1, RTT: far},
			[]string{nearest, ""}},
	} {
		d := healthyByHand()
		d.a.Placement, d.b.Placement = c.primary, c.replica
		var got []string
		for _, check := range Explain(d.Facts) {
			if check.Severity != wire.SeverityOK || strings.Contains(check.Message, "etcd's leader") {
				got = append(got, check.Message, check.Advice)
			}
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: %+v", name, got)
		}
	}
}
