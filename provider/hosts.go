package provider

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/hashicorp/terraform-plugin-log/tflog"

	"github.com/redoubtdb/redoubt/control/client"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
)

const (
	// hostsWithin is how long hosts are waited for at most: machines boot in that time.
	hostsWithin = 5 * time.Minute
	// hostsApart is how long after one host another is expected that was made with it.
	hostsApart = time.Minute
	hostsPoll  = time.Second
)

// whileHostsRegister sends a cluster, and again as long as it is refused for want of hosts that
// seem to be on their way: the same apply may have made them.
func whileHostsRegister(ctx context.Context, c *client.Client, send func() (*wire.Resource[spec.Cluster], error)) (*wire.Resource[spec.Cluster], error) {
	for began := time.Now(); ; {
		sent, err := send()
		var refused *client.InvalidError
		if !errors.As(err, &refused) || time.Since(began) > hostsWithin {
			return sent, err
		}
		if hosts, unknown := c.Hosts(ctx); unknown != nil || !hostsMayHelp(refused.Fields, hosts, time.Now()) {
			return nil, err
		}
		tflog.Info(ctx, "waiting for hosts to register", map[string]any{"reason": err.Error()})
		select {
		case <-time.After(hostsPoll):
		case <-ctx.Done():
			return nil, err
		}
	}
}

// hostsMayHelp reports whether more hosts would do away with all problems, and more are to be
// expected. Those would be like the ones that are there, so a node that is too large stays so.
func hostsMayHelp(problems []spec.Problem, hosts []spec.Host, now time.Time) bool {
	other := func(p spec.Problem) bool {
		return !slices.Contains([]string{"engine_version", "availability_zones", "num_shards", "num_replicas_per_shard"}, p.Path)
	}
	young := func(h spec.Host) bool { return now.Sub(h.Started) < hostsApart }
	return len(problems) > 0 && !slices.ContainsFunc(problems, other) && (len(hosts) == 0 || slices.ContainsFunc(hosts, young))
}
