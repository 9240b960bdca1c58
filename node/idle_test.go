package node

import (
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
)

func TestIdlePause(t *testing.T) {
	for idle, want := range map[time.Duration]time.Duration{0: 0, idleAfter - 1: 0, 10 * time.Minute: 5 * time.Minute, 24 * time.Hour: idleCheckMax} {
		if got := idlePause(idle); got != want {
			t.Errorf("idle for %v: %v, want %v", idle, got, want)
		}
	}
}

func TestRotation(t *testing.T) {
	peer := func(id string, role Role, storage string) []etcdfence.NodeInfo {
		return []etcdfence.NodeInfo{{ID: id, Role: role.String(), ObjectStorage: storage}}
	}
	healthy := peer("a", RoleReplica, objectStorageOK)
	at := func(ticks int) time.Time { return time.Unix(0, 0).Add(time.Duration(ticks) * ownerTick) }
	const periods = 10
	for name, c := range map[string]struct {
		peers  []etcdfence.NodeInfo
		shared bool
		want   int
	}{
		"alone":                      {nil, true, periods},
		"with a peer":                {healthy, true, periods / 2},
		"not idle":                   {healthy, false, periods},
		"a peer of an older version": {peer("a", RoleReplica, ""), true, periods},
		"a peer in an outage":        {peer("a", RoleReplica, objectStorageAway), true, periods},
		"a peer that is loading":     {peer("a", RoleLoading, objectStorageOK), true, periods},
	} {
		checks := 0
		for tick := range periods * int(ownerCheckEvery/ownerTick) {
			if newRotation(at(tick+1), "b", c.peers).due(newRotation(at(tick), "b", c.peers), c.shared) {
				checks++
			}
		}
		if checks != c.want {
			t.Errorf("%s: %d checks in %d periods, want %d", name, checks, periods, c.want)
		}
	}
	for _, peers := range [][]etcdfence.NodeInfo{nil, peer("a", RoleReplica, objectStorageAway)} {
		if !newRotation(at(1), "b", peers).due(newRotation(at(0), "b", healthy), true) {
			t.Errorf("no check when the peers become %v", peers)
		}
	}
}
