package managed

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"

	"github.com/redoubtdb/redoubt/cmd/cli/output"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/text/moment"
)

// ClusterState formats a cluster's status.
type ClusterState struct{ spec.ClusterStatus }

// ReadClusterStatus decodes a cluster's status.
func ReadClusterStatus(r *wire.Resource[spec.Cluster]) (s ClusterState) {
	_ = json.Unmarshal(r.Status, &s.ClusterStatus) // skip fields that a newer control plane encodes differently
	if s.Status == spec.Available && s.ObservedVersion > 0 && s.ObservedVersion < r.Version {
		s.Status = spec.Modifying // the spec is shown next to it, and the reconciler has not seen that yet
	}
	return s
}

func clusterInEffect(r *wire.Resource[spec.Cluster]) spec.Cluster {
	return r.Spec.InEffect(new(ReadClusterStatus(r).ClusterStatus))
}

// Phase returns the cluster's status in one word. d is nil unless the cluster is being deleted.
func (s ClusterState) Phase(d *wire.Deletion) string {
	switch {
	case d != nil:
		return "deleting" // also before the reconciler has seen it
	case s.Status != "":
		return string(s.Status)
	}
	return "requested"
}

// hostPort is an endpoint as people write it, "" while there is none.
func hostPort(e spec.Endpoint) string {
	if e.Address == "" {
		return ""
	}
	return net.JoinHostPort(e.Address, strconv.Itoa(e.Port))
}

// restorable is how far back the cluster can be restored; "" while that is not known.
func (s ClusterState) restorable() string {
	if s.RestorableFrom.IsZero() {
		return ""
	}
	return fmt.Sprintf("from %s until now (log-retention %s)", moment.Format(s.RestorableFrom), s.LogRetention)
}

// rollback says whether the last upgrade was or can be rolled back; "" if neither.
func (s ClusterState) rollback() string {
	switch u := s.Upgrade; {
	case u.RollbackObstacle != "":
		return "blocked: " + u.RollbackObstacle
	case u.PreviousEngineVersion != "":
		return "possible, to " + u.PreviousEngineVersion
	case u.RolledBackFrom != "":
		return "from " + u.RolledBackFrom + ", which stops automatic upgrades to that version"
	}
	return ""
}

// snapshots says whether a cluster with a key encrypts its snapshots; "" without a key.
func (s ClusterState) snapshots(c *spec.Cluster) string {
	if c.KMSKeyARN == "" {
		return ""
	}
	text := "not encrypted (see --encrypt-snapshots)"
	if c.EncryptSnapshots {
		text = "new ones are encrypted"
	}
	if s.Region != nil && s.Region.Role == spec.RoleStandby {
		return "copied from the primary region as they are; after a switchover, " + text
	}
	return text
}

func (s ClusterState) print(w io.Writer, r *wire.Resource[spec.Cluster]) error {
	err := output.Details(w, [][2]string{
		{"status", s.Phase(r.Deleting)}, {"reason", s.Reason}, {"endpoint", cmp.Or(hostPort(s.ClusterEndpoint), "-")}, {"readers", hostPort(s.ReaderEndpoint)}, {"primary", describeHostPort(s.PrimaryPort)}, {"sentinels", describeHostPort(s.SentinelPort)},
		{"restorable", s.restorable()}, {"snapshots", s.snapshots(&r.Spec)}, {"resharding", s.resharding()}, {"region", s.region()},
		{"upgrade", s.Upgrade.Waiting}, {"rollback", s.rollback()},
	})
	rows := [][]string{{"NODE", "ROLE", "ADDRESS", "AZ", "HOST", "ENGINE", "STATE"}}
	for _, shard := range s.Shards {
		for _, n := range shard.Nodes {
			rows = append(rows, []string{n.Name, n.Role, net.JoinHostPort(n.Endpoint.Address, strconv.Itoa(n.Endpoint.Port)), n.AvailabilityZone, n.Host, n.Engine, n.State})
		}
	}
	if err != nil || len(rows) == 1 {
		return err
	}
	fmt.Fprintln(w)
	return output.Table(w, rows)
}

// describeHostPort is a port that leads to the cluster on every host; "": there is none.
func describeHostPort(port int) string {
	if port == 0 {
		return ""
	}
	return fmt.Sprintf("port %d of every host", port)
}

// region describes the cluster's role between two regions, or returns "".
func (s ClusterState) region() string {
	r := s.Region
	if r == nil {
		return ""
	}
	text := fmt.Sprintf("%s, generation %d", r.Role, r.Generation)
	if len(r.Inherited) > 0 {
		text += "; inherited: " + strings.Join(r.DescribeInherited(), ", ")
	}
	return text
}
