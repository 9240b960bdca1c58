package api

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"

	"github.com/redoubtdb/redoubt/control/browse"
	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/internal/config"
)

const databasesParameter = "databases"

// checkDatabases refuses a change, as settingsOf takes it, that removes a database with keys. A primary that does not
// answer before ctx ends refuses nothing, because the change may be its repair.
func (a *API) checkDatabases(ctx context.Context, r *request, c *spec.Cluster, changed any) error {
	before, after, _, err := a.inEffect(r, c, changed)
	if err != nil {
		return unlessNotFound(err) // the store reports a reference to nothing
	}
	hosts, err := a.hosts.Hosts(r.Context())
	count := databaseCount(after.Parameters(), hosts)
	if err != nil || count >= databaseCount(before.Parameters(), hosts) {
		return err
	}
	var used []browse.Database
	if err := a.live.Browse(ctx, c.Name, 0, r.by(), func(b browse.Cluster) (err error) {
		used, err = b.Databases(ctx)
		return err
	}); err != nil {
		a.log.Warn("cannot list the databases that a cluster uses", "request", r.id, "err", err)
	}
	return requireDatabases(c.Name, used, count)
}

// databaseCount returns the most databases that a node with these parameters has on any host.
func databaseCount(parameters map[string]string, hosts []fleet.Host) (count int) {
	if len(hosts) == 0 {
		hosts = []fleet.Host{{}}
	}
	for _, h := range hosts {
		n, _ := strconv.Atoi(cmp.Or(parameters[databasesParameter], h.NodeConfig[databasesParameter], config.Lookup(databasesParameter).Default)) // all were validated
		count = max(count, n)
	}
	return count
}

// requireDatabases names the highest of the sorted databases, if count excludes it.
func requireDatabases(cluster string, used []browse.Database, count int) error {
	for _, d := range slices.Backward(used) {
		if d.DB >= count {
			return spec.Problems{{Path: "parameters." + databasesParameter,
				Message: fmt.Sprintf("must be at least %d, because cluster %s has keys in database %d, which its nodes could not load", d.DB+1, cluster, d.DB)}}
		}
	}
	return nil
}
