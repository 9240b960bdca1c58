package resource

import (
	"context"

	"github.com/redoubtdb/redoubt/cmd/cli/describe"
	apiclient "github.com/redoubtdb/redoubt/control/client"
	"github.com/redoubtdb/redoubt/control/health"
	"github.com/redoubtdb/redoubt/control/wire"
)

// HealthOf returns the state and the conditions of a cluster or a machine.
type HealthOf func(h wire.Health, name string) (wire.Severity, []wire.Condition)

// ReadHealth returns the zero value, in which everything is unknown, if the control plane cannot check.
func ReadHealth(ctx context.Context, c *apiclient.Client) wire.Health {
	ctx, cancel := context.WithTimeout(ctx, health.GatherTimeout)
	defer cancel()
	h, _ := c.Conditions(ctx)
	return h
}

// AddHealth adds a column to a table whose rows begin with a name.
func AddHealth(rows [][]string, h wire.Health, of HealthOf) {
	rows[0] = append(rows[0], "HEALTH")
	for i, row := range rows[1:] {
		rows[i+1] = append(row, describe.Health(of(h, row[0])))
	}
}

// checked is a resource in a JSON list.
type checked[S any] struct {
	wire.Resource[S]
	Health     wire.Severity    `json:"health"`
	Conditions []wire.Condition `json:"conditions,omitempty"`
}

// withHealth is addHealth for the resources of such a table.
func withHealth[S any](all []wire.Resource[S], rows [][]string, h wire.Health, of HealthOf) []checked[S] {
	list := make([]checked[S], len(all))
	for i, r := range all {
		state, conditions := of(h, rows[i+1][0])
		list[i] = checked[S]{r, state, conditions}
	}
	return list
}
