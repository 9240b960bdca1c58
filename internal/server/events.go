package server

import (
	"context"
	"time"

	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/server/roster"
	"github.com/redoubtdb/redoubt/internal/server/timing"
)

// eventTimeout lets an event outwait the election or the slow member that it is about.
const eventTimeout = 30 * time.Second

// announce records an automatic move away from a machine, in the log and as an event of its host.
func (c coordinator) announce(ctx context.Context, from roster.Machine, kind wire.EventType, reason, message string) {
	c.log.Info(message, "event", reason)
	add := c.events.Prepare(wire.Event{Resource: "hosts/" + from.Name, Type: kind, Reason: reason, Message: message})
	if err := timing.Retry(ctx, eventTimeout, nil, add); err != nil {
		c.log.Warn("cannot record an event", "event", reason, "err", err)
	}
}
