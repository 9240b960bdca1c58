package operator

import (
	"context"
	"fmt"

	"github.com/redoubtdb/redoubt/control/spec"
)

// endpointPorts returns a cluster's ports as --endpoint-ports takes them.
func (w *world) endpointPorts(r *region, name string) (ports string) {
	w.await(healthCheck, name+" has an endpoint", func(ctx context.Context) error {
		s, err := r.status(ctx, name)
		if ports = fmt.Sprint(s.ClusterEndpoint.Port); s.SentinelPort != 0 {
			ports = spec.FormatPorts([]int{s.PrimaryPort, s.ReaderEndpoint.Port, s.SentinelPort})
		}
		return err
	})
	return ports
}

// moveStandbyPorts gives the standby another port than its source has, and takes that back.
func moveStandbyPorts(w *world) {
	const unused = 6430 // nodes take the lowest of the default ports, and endpoints the highest
	east, west, ports := w.anyMachine(), w.west.reachable(), w.endpointPorts(w.east, "shop")
	w.refused(east, "cluster update shop --endpoint-ports "+w.endpointPorts(w.east, "archive"), "taken by cluster archive")
	w.refused(west, "cluster update shop --endpoint-ports 9999", "outside the --ports")

	w.checkVerdict(w.west)
	w.west.stopApplication() // its port is about to close
	w.do(west, "cluster update shop --endpoint-ports %d --wait", unused)
	w.awaitConditions(west, "StandbyUnfit shop")
	w.awaitConditions(east, "StandbyUnfit shop")
	w.refused(east, "switchover --cluster shop", "--endpoint-ports "+ports)

	w.do(west, "cluster update shop --endpoint-ports %s --wait", ports)
	w.checkConditionsClear()
	w.deployApplication(w.west)
}
