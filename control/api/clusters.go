package api

import (
	"fmt"
	"slices"
	"strings"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/control/placement"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
)

// clusters knows which engines a cluster can have.
func (a *API) clusters() *endpoint[spec.Cluster, spec.Cluster, spec.Cluster] {
	e := plain(a, wire.Clusters, a.store.Clusters, func(c *spec.Cluster) *string { return &c.Name })
	e.blank = func() spec.Cluster { return spec.NewCluster("") }
	e.repeat = a.repeatUpdate
	e.keep = func(was, c *spec.Cluster, given fields) {
		keepKeys(was, c, given)
		c.KeepRestore(was)
		c.KeepMirror(was)
		c.DeletionProtection, c.Parameters, c.DefaultUser = was.DeletionProtection, was.Parameters, was.DefaultUser
		c.UpgradePolicy, c.RestartedAt = was.UpgradePolicy, was.RestartedAt
		c.NumShards, c.ClusterMode = was.NumShards, was.ClusterMode
		c.SkipUnsupported, c.SkipUnsupportedIndexes = was.SkipUnsupported, was.SkipUnsupportedIndexes
		c.AllowIncomplete = was.AllowIncomplete
	}
	e.build = func(r *request, was, c *spec.Cluster) (spec.Cluster, error) {
		if was == nil && slices.Contains(a.reserved, c.Name) {
			return *c, spec.Problems{{Path: "name", Message: "belongs to a cluster that this control plane does not manage: choose another name"}}
		}
		settleMode(was, c)
		if !c.Protected() {
			c.DeletionProtection = nil // "off" has one stored form
		}
		if err := a.settleMirror(r, was, c); err != nil {
			return *c, err
		}
		if was == nil && !c.Standby { // whose mirror is in the bucket already
			if err := a.checkClusterName(r, c); err != nil {
				return *c, err
			}
			if err := a.settleSource(r, c); err != nil {
				return *c, err
			}
		}
		if err := a.checkInheritedShards(r, was, c); err != nil {
			return *c, err
		}
		if err := a.settlePorts(r, was, c); err != nil {
			return *c, err
		}
		a.warnOfMirrorConflict(r, was, c)
		if err := a.giveDefaultKey(r, was, c); err != nil {
			return *c, err
		}
		if err := a.checkMasterKey(r, was, c); err != nil {
			return *c, err
		}
		if err := a.settleDefaults(r, was, c); err != nil {
			return *c, err
		}
		a.warnOfShrinking(r, was, c)
		warnOfMaintenanceWindow(r, was, c)
		if was == nil {
			if err := a.inheritParameters(r, c); err != nil {
				return *c, err
			}
		}
		if err := a.settleParameters(r, was, c); err != nil {
			return *c, err
		}
		if err := a.settleEngine(r, was, c); err != nil {
			return *c, err
		}
		if err := a.settleDefaultUser(r, was, c); err != nil {
			return *c, err
		}
		if was == nil {
			return *c, a.checkNewEndpoint(r, c)
		}
		return *c, nil
	}
	return e
}

// settleEngine chooses a cluster's engine, and checks that the hosts can run the cluster.
func (a *API) settleEngine(r *request, was, c *spec.Cluster) error {
	if was != nil && c.EngineVersion == "" {
		c.EngineVersion = was.EngineVersion
	}
	// Other changes must go through while no host has it, too.
	newEngine := was == nil || c.EngineVersion != was.EngineVersion
	if !newEngine && !asksForMore(was, c) || c.EngineVersion != "" && spec.CheckEngineVersion(c.EngineVersion) != nil {
		return nil // the store says what is wrong with it, and with all else
	}
	hosts, err := a.hosts.Hosts(r.Context())
	if err != nil {
		return err
	}
	if newEngine {
		if c.EngineVersion, err = engineFor(c, hosts); err != nil {
			return err
		}
	}
	if asksForMore(was, c) {
		return fits(c, hosts)
	}
	return nil
}

// keepKeys lets a client that knows nothing of keys change a cluster that has them.
func keepKeys(was, c *spec.Cluster, given fields) {
	c.KMSKeyARN, c.CAGeneration = was.KMSKeyARN, was.CAGeneration
	if !given.has("kms_key_arn") {
		c.EncryptSnapshots = was.EncryptSnapshots
	}
}

// asksForMore reports whether a cluster needs other hosts than before, when it was nil: any.
func asksForMore(was, c *spec.Cluster) bool {
	return was == nil || c.NodeMemory > was.NodeMemory || c.NumReplicasPerShard > was.NumReplicasPerShard ||
		c.NumShards > was.NumShards || c.ClusterMode != was.ClusterMode ||
		!slices.Equal(slices.Sorted(slices.Values(c.AvailabilityZones)), slices.Sorted(slices.Values(was.AvailabilityZones)))
}

// fits refuses what no host could ever hold. It is silent on a cluster that the store refuses.
func fits(c *spec.Cluster, hosts []fleet.Host) error {
	whole := *c
	if whole.Default(); len(whole.Validate()) > 0 {
		return nil
	}
	all := make([]placement.Host, len(hosts))
	for i, h := range hosts {
		all[i] = placement.Host{Host: h}
	}
	return placement.Capacity(all, c).Err()
}

// engineFor is the engine that a cluster gets: the one that is asked for, if a host has
// it, or the newest that enough hosts have for its nodes. A version that no host has
// would be waited for without an end.
func engineFor(c *spec.Cluster, hosts []fleet.Host) (string, error) {
	var there []string
	var all []placement.Host
	for _, h := range hosts {
		there = append(there, h.Engines...)
		all = append(all, placement.Host{Host: h, Usable: true})
	}
	invalid := func(format string, args ...any) error {
		return spec.Problems{{Path: "engine_version", Message: fmt.Sprintf(format, args...)}}
	}
	asked := c.EngineVersion
	// The other spelling is refused rather than corrected, because Terraform expects to read back the value that it sent.
	switch bare := strings.TrimPrefix(asked, "v"); {
	case asked != "" && slices.Contains(there, asked):
		return asked, nil
	case asked != "" && slices.Contains(there, "v"+bare):
		return "", invalid("must be written as v%s, with the leading v", bare)
	case asked != "" && slices.Contains(there, bare):
		return "", invalid("must be written as %s, without the leading v", bare)
	case len(there) == 0 && asked != "":
		return "", invalid("no host has engine %s, because no host has registered: start `redoubt agent` on a host", asked)
	case len(there) == 0:
		return "", invalid("no host has registered, so the newest engine is unknown: start `redoubt agent` on a host")
	case asked == "" && !slices.ContainsFunc(hosts, func(h fleet.Host) bool { return !h.Draining }):
		return "", invalid("every server is draining, so none accepts nodes: run `redoubt server undrain NAME` or `redoubt host undrain NAME`")
	case asked != "":
		slices.Sort(there)
		slices.SortStableFunc(there, spec.CompareEngines)
		return "", invalid("no host has engine %s; available: %s", asked, strings.Join(slices.Compact(there), ", "))
	}
	engine, err := placement.DefaultEngine(all, c.AvailabilityZones, 1+c.NumReplicasPerShard)
	if err != nil {
		return "", invalid("%v: specify a version", err)
	}
	return engine, nil
}
