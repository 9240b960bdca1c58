package effects

import (
	"slices"

	"github.com/redoubtdb/redoubt/control/placement"
	"github.com/redoubtdb/redoubt/control/wire"
)

// obstacles says what the change would wait for. They are no refusals, because they pass, and the nodes keep serving.
func (c Change) obstacles(l *list) {
	was, is := c.Before, c.After
	if isStandby(c.Status) { // it has the primary region's shards
		is.NumShards = 0
	}
	restart := len(c.restartCauses()) > 0
	places := is.NumReplicasPerShard > was.NumReplicasPerShard || is.NumShards > was.NumShards || !slices.Equal(was.AvailabilityZones, is.AvailabilityZones)
	if !restart && !places {
		return
	}
	if err := placement.CheckRoom(c.Fleet, &is.Cluster, restart); err != nil {
		l.add(wire.EffectRisk, "", "The change waits for room: %v. Undrain or add a server, or free memory.", err)
	}
	for _, host := range placement.AbsentHosts(c.Fleet, is.Name) {
		l.add(wire.EffectRisk, "", "Server %s is down. The change does not finish until it returns, or its nodes are replaced.", host)
	}
}
