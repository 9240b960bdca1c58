package spec

import (
	"slices"

	"github.com/redoubtdb/redoubt/internal/config/autosnap"
)

// Values of RegionStatus.Role.
const (
	RolePrimary = "primary"
	RoleStandby = "standby"
)

// RegionStatus is the part that a mirrored cluster plays between two regions. It is observed, and no field of the
// spec changes the role.
type RegionStatus struct {
	Role string `json:"role"`
	// Generation counts the changes of role. It is 0 until the cluster is paired.
	Generation uint64 `json:"generation"`
	// Inherited lists what the cluster has from the other region although its resources here say otherwise:
	// users/<name>, parameters/<name> and num_shards.
	Inherited []string `json:"inherited,omitempty"`
	// RemovedUsers names the users in Inherited that cannot log in, because the other region does not have them.
	RemovedUsers []string `json:"removed_users,omitempty"`
	// PeerCACertificate is the other region's ca_certificate, once it is known.
	PeerCACertificate string `json:"peer_ca_certificate,omitempty"`
}

// DescribeInherited returns Inherited for display, with the removed users marked.
func (r *RegionStatus) DescribeInherited() []string {
	all := slices.Clone(r.Inherited)
	for _, name := range r.RemovedUsers {
		if i := slices.Index(all, "users/"+name); i >= 0 {
			all[i] += " (removed)"
		}
	}
	return all
}

// InEffect returns the cluster with the number of shards that it has from another region, if that is not its own.
func (c *Cluster) InEffect(status *ClusterStatus) Cluster {
	now := *c
	if r := status.Region; r != nil && slices.Contains(r.Inherited, "num_shards") && len(status.Shards) > 0 {
		if now.NumShards = len(status.Shards); now.NumShards > 1 {
			now.ClusterMode = ModeEnabled
		}
	}
	return now
}

// KeepMirror gives c the mirror of was, and the role that it was created with.
func (c *Cluster) KeepMirror(was *Cluster) {
	c.MirrorStore, c.MirrorRetention, c.Standby = was.MirrorStore, was.MirrorRetention, was.Standby
}

// NoMirror is the MirrorStore that removes a cluster's mirror. An omitted one keeps it.
const NoMirror = "none"

// Mirrored reports whether the cluster names the store of another region.
func (c *Cluster) Mirrored() bool { return c.MirrorStore != "" && c.MirrorStore != NoMirror }

func (c *Cluster) validateMirror(p *Problems) {
	if c.MirrorStore != "" && CheckName(c.MirrorStore) != nil {
		p.add("mirror_store", "must be the name of one of the control plane's --mirror-store settings, not a URL")
	}
	if c.MirrorRetention != "" {
		_, err := autosnap.ParseRetention(c.MirrorRetention)
		p.check("mirror_retention", err)
	}
	if c.Standby && c.MirrorStore == "" {
		p.add("mirror_store", "is required for a standby: the store of the primary region, or none if that is gone")
	}
	if c.Standby && (c.SnapshotName != "" || len(c.SnapshotURIs) > 0 || c.RestoreFrom != "") {
		p.add("standby", "a standby gets its data from the primary region, not from a snapshot or another cluster")
	}
}
