package checkup

import (
	"context"
	"time"

	"github.com/redoubtdb/redoubt/control/health"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/server/peer"
)

// outageTimeout bounds a request that the local server answers from memory.
const outageTimeout = time.Second

// Handle adds the route through which the machine's other processes learn why etcd does not answer them.
func (m *Monitor) Handle(server *peer.Server) {
	peer.Outage.Handle(server, func(context.Context, peer.None) (*wire.Health, error) {
		h := m.latest.Load()
		if h == nil || m.Status().Quorum || !health.LacksQuorum(*h) || !health.Current(*h, time.Now()) {
			return nil, nil
		}
		return h, nil
	})
}

// Outage returns the last check of the server in dir, if that has found no quorum. Otherwise it returns nil, as it
// does if the server does not answer or runs an earlier version.
func Outage(ctx context.Context, dir home.Dir) *wire.Health {
	state, err := dir.Load()
	if err != nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, outageTimeout)
	defer cancel()
	client := peer.NewClient(dir)
	defer client.Close()
	h, err := peer.Outage.Call(ctx, client, state.Self, peer.None{})
	if err != nil {
		return nil
	}
	return h
}
