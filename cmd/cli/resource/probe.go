package resource

import (
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/internal/telemetry/insight"
	"github.com/redoubtdb/redoubt/internal/text/printable"
)

const (
	// endpointPatience lets a relay open its port, and the registration of a machine that has just failed expire.
	endpointPatience = 12 * time.Second
	probeAgainAfter  = 300 * time.Millisecond
)

// awaitEndpoints waits until clients reach a new cluster through every machine that is up.
func awaitEndpoints(ctx context.Context, notes io.Writer, name string, probe func(context.Context, string) (wire.Probes, error)) error {
	for deadline := time.Now().Add(endpointPatience); ; {
		last := time.Now().After(deadline)
		probes, err := probe(ctx, name)
		if err != nil {
			fmt.Fprintf(notes, "Warning: the endpoint of cluster %s was not checked: %v\n", name, err)
			return ctx.Err()
		}
		failures, refusal := sortProbes(probes)
		switch {
		case len(failures) == 0:
			if refusal != "" {
				fmt.Fprintf(notes, "Warning: cluster %s accepts no writes at the moment: %s\n", name, refusal)
			}
			return nil
		case last:
			return fmt.Errorf("cluster %s was created, but its endpoint fails %s. The cluster is kept, and `redoubt status` says what to do", name, strings.Join(failures, "; "))
		}
		if err := backoff.Sleep(ctx, probeAgainAfter); err != nil {
			return err
		}
	}
}

// sortProbes returns the machines through which clients get to no node, and why a node that they get to refuses them.
func sortProbes(probes wire.Probes) (failures []string, refusal string) {
	for _, p := range probes.Endpoints {
		switch o := insight.Outcome(p.Result); {
		case o.OnTheWay() || o == insight.NoPrimary:
			failures = append(failures, printable.Line("on machine "+p.Machine+": "+p.Detail))
		case o.Fails():
			refusal = printable.Line(p.Detail)
		}
	}
	return failures, refusal
}
