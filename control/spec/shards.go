package spec

// MaxShards is the largest number of shards in a cluster, as in MemoryDB.
const MaxShards = 500

// Values of Cluster.ClusterMode.
const (
	ModeDisabled = "disabled" // one shard, for standalone and Sentinel clients
	ModeEnabled  = "enabled"  // any number of shards, for cluster clients
)

// DefaultMode returns the cluster mode of a cluster that does not specify one. current is the
// mode that the cluster has now, or "" for a new cluster.
func DefaultMode(current string, shards int) string {
	if current == ModeEnabled || shards > 1 {
		return ModeEnabled
	}
	return ModeDisabled
}

func (c *Cluster) validateShards(p *Problems) {
	if c.NumShards < 1 || c.NumShards > MaxShards {
		p.add("num_shards", "must be between 1 and %d, not %d", MaxShards, c.NumShards)
	}
	switch {
	case c.ClusterMode != ModeDisabled && c.ClusterMode != ModeEnabled:
		p.add("cluster_mode", "must be %q or %q, not %q", ModeDisabled, ModeEnabled, c.ClusterMode)
	case c.ClusterMode == ModeDisabled && c.NumShards > 1:
		p.add("cluster_mode", "must be %q for %d shards: applications then need a cluster client", ModeEnabled, c.NumShards)
	}
}

func (c *Cluster) checkModeChange(p *Problems, next *Cluster) {
	if c.ClusterMode == ModeEnabled && next.ClusterMode != ModeEnabled {
		p.add("cluster_mode", "cannot be disabled in place: create a new cluster from a snapshot of this one, then delete this one")
	}
}
