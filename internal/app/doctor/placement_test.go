package doctor

import (
	"slices"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
)

func TestPlacement(t *testing.T) {
	type placed = etcdfence.NodePlacement
	const near, far = 200 * time.Microsecond, 2 * time.Millisecond
	const nearest = "the primary of shard 0 is 0.2 ms from etcd's leader; no node in another zone is clearly nearer"
	for name, c := range map[string]struct {
		primary, replica placed
		want             Report
	}{
		"an older version": {placed{}, placed{EtcdLeader: 1, RTT: near}, nil},
		"one zone":         {placed{EtcdLeader: 1, RTT: near, Reason: "nearest"}, placed{EtcdLeader: 1, RTT: near}, nil},
		"far and off": {placed{EtcdLeader: 1, RTT: far, Reason: "disabled", Nearer: "n2"}, placed{EtcdLeader: 1, RTT: near},
			Report{{Level: OK, Area: AreaNodes, Text: "the primary of shard 0 is 2.0 ms from etcd's leader; n2 is nearer (0.2 ms), but follow-etcd-leader is off", Do: suggestFollowing}}},
		"near, and off on a replica": {placed{Follows: true, EtcdLeader: 1, RTT: near, Reason: "nearest"}, placed{EtcdLeader: 1, RTT: far},
			Report{{Level: OK, Area: AreaNodes, Text: nearest, Do: suggestFollowing}}},
		"near and on": {placed{Follows: true, EtcdLeader: 1, RTT: near, Reason: "nearest"}, placed{Follows: true, EtcdLeader: 1, RTT: far},
			Report{{Level: OK, Area: AreaNodes, Text: nearest}}},
	} {
		var got Report
		Shard{Primary: "n1", Nodes: []Node{
			{NodeInfo: etcdfence.NodeInfo{ID: "n1", Placement: c.primary}}, {NodeInfo: etcdfence.NodeInfo{ID: "n2", Placement: c.replica}},
		}}.checkPlacement(&got)
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: %+v", name, got)
		}
	}
}
