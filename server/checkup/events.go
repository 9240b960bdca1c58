package checkup

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/control/health"
	"github.com/redoubtdb/redoubt/control/health/condition"
	"github.com/redoubtdb/redoubt/control/store"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/server/timing"
)

// maxUnrecorded bounds the events that wait for etcd.
const maxUnrecorded = 100

// machineEvents returns the losses and returns of machines between two published results.
func machineEvents(before, after wire.Health) (events []wire.Event) {
	for _, m := range after.Machines {
		_, wasDown := findDown(before, m.Name)
		down, isDown := findDown(after, m.Name)
		switch resource := "hosts/" + m.Name; {
		case isDown && !wasDown:
			events = append(events, wire.Event{Resource: resource, Type: wire.Warning, Reason: condition.MachineDown, Message: down.Message})
		case wasDown && !isDown && m.Status != "down":
			events = append(events, wire.Event{Resource: resource, Type: wire.Normal, Reason: "MachineUp", Message: "server " + m.Name + " answers again"})
		}
	}
	return events
}

func findDown(h wire.Health, machine string) (wire.Condition, bool) {
	i := slices.IndexFunc(h.Conditions, func(c wire.Condition) bool { return c.Code == condition.MachineDown && c.Machine == machine })
	if i < 0 {
		return wire.Condition{}, false
	}
	return h.Conditions[i], true
}

// outage is what a server has seen without a quorum, when nothing can be published. The zero value is none.
type outage struct {
	since  time.Time
	silent []string // the machines that were down
}

// observe takes each of a server's results. It returns one event when an outage has ended.
func (o *outage) observe(self string, h wire.Health) []wire.Event {
	if health.LacksQuorum(h) {
		if o.since.IsZero() {
			o.since = h.Checked
		}
		for _, c := range h.Conditions {
			if c.Code == condition.MachineDown && c.Machine != self && !slices.Contains(o.silent, c.Machine) {
				o.silent = append(o.silent, c.Machine)
			}
		}
		return nil
	}
	// A published result may be from before the outage.
	if o.since.IsZero() || h.Checked.Before(o.since) {
		return nil
	}

	message := fmt.Sprintf("server %s reached no quorum of etcd for about %v", self, h.Checked.Sub(o.since).Round(time.Second))
	if len(o.silent) > 0 {
		message += ", and got no answer from " + strings.Join(o.silent, ", ")
	}
	*o = outage{}
	return []wire.Event{{Resource: "hosts/" + self, Type: wire.Warning, Reason: condition.NoQuorum, Message: message}}
}

// eventQueue keeps events until etcd has taken them.
type eventQueue []func(context.Context) error

func (q *eventQueue) add(to *store.Events, events []wire.Event) {
	for _, e := range events {
		if len(*q) < maxUnrecorded {
			*q = append(*q, to.Prepare(e))
		}
	}
}

// flush stops at the first error, and leaves the rest for the next call.
func (q *eventQueue) flush(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, timing.EtcdTimeout)
	defer cancel()
	for len(*q) > 0 {
		if err := (*q)[0](ctx); err != nil {
			return err
		}
		*q = (*q)[1:]
	}
	return nil
}
