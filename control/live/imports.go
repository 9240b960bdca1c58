package live

import (
	"context"
	"time"

	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/telemetry/insight"
)

const importingWithin = 3 * time.Second

// Importing returns the state of a cluster's import, as its primaries report it, whoever runs it. The answer is not
// cached, because one from before a switch would pass for a later import.
func (v *Viewer) Importing(ctx context.Context, cluster string) (state wire.DirectImport, _ error) {
	c := v.cluster(cluster)
	l, err := c.layout.get(ctx)
	if err != nil {
		return "", err
	}
	var primaries []etcdfence.NodeInfo
	for _, n := range l.nodes {
		if n.Role == "primary" {
			primaries = append(primaries, n)
		}
	}

	ctx, cancel := context.WithTimeout(ctx, importingWithin)
	defer cancel()
	for _, a := range c.observer.Vitals(ctx, primaries) {
		switch {
		case a.Vitals == nil: // the health check reports a primary that does not answer
		case a.Vitals.Writes.Outcome == insight.ImportStalled:
			return wire.DirectImportStalled, nil
		case a.Vitals.Writes.Outcome == insight.Importing, a.Vitals.Writes.Outcome == insight.ImportSourceLost:
			state = wire.DirectImportRunning
		}
	}
	return state, nil
}
