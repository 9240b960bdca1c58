package plane

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"

	"github.com/redoubtdb/redoubt/control/api"
	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/control/health"
	"github.com/redoubtdb/redoubt/control/preflight"
)

var errDown = errors.New("it is down")

// preflightOn runs a preflight on a host. If its agent runs none yet, or is of 880de4ed and skips the log, this
// machine tries the bucket and checks the log instead.
func (p *Plane) preflightOn(ctx context.Context, host string, check fleet.Preflight) (fleet.PreflightResult, error) {
	result, err := p.fleet.Preflight(ctx, host, check)
	passed := err == nil && result.KeyError == "" && result.Outage == ""
	skippedLog := passed && len(check.Sealed) > 0 && !result.LogChecked
	if errors.Is(err, fleet.ErrNoPreflights) || skippedLog {
		check.Keys, check.NewKey = nil, false
		return p.preflightHere(ctx, check), nil
	}
	return result, err
}

func (p *Plane) preflightHere(ctx context.Context, check fleet.Preflight) fleet.PreflightResult {
	return preflight.Run(ctx, check, preflight.StoreAt(p.cfg.Backup.Store))
}

// preflightEverywhere is api.Config.Preflight. Any host may get a node of the cluster, and control planes take its snapshots.
func (p *Plane) preflightEverywhere(ctx context.Context, check fleet.Preflight) ([]api.MachineResult, error) {
	o, err := p.fleet.Overview(ctx)
	if err != nil {
		return nil, err
	}
	names := p.machines(ctx, o)
	results := make([]api.MachineResult, len(names))
	var all sync.WaitGroup
	for i, name := range names {
		r := &results[i]
		r.Machine, r.Err = name, errDown
		if _, up := o.Hosts[name]; up {
			all.Go(func() { r.PreflightResult, r.Err = p.fleet.Preflight(ctx, name, check) })
		}
	}
	own := api.MachineResult{Machine: "the control plane", PreflightResult: p.preflightHere(ctx, check)}
	all.Wait()
	return append(results, own), nil
}

// machines names the registered hosts, and those that are expected back.
func (p *Plane) machines(ctx context.Context, o fleet.Overview) []string {
	names := slices.Collect(maps.Keys(o.Hosts))
	for host, nodes := range o.Assigned {
		for _, a := range nodes {
			if a.Goal == fleet.Run {
				names = append(names, host)
			}
		}
	}
	published, _, _ := health.Published(ctx, p.cfg.Etcd) // it adds only servers that are down and have no nodes
	for _, m := range published.Machines {
		names = append(names, m.Name)
	}
	slices.Sort(names)
	return slices.Compact(names)
}
