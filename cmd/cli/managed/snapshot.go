package managed

import (
	"encoding/json"
	"strconv"

	"github.com/redoubtdb/redoubt/cmd/cli/output"
	"github.com/redoubtdb/redoubt/cmd/cli/resource"
	apiclient "github.com/redoubtdb/redoubt/control/client"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
)

// Snapshots describes the snapshots that the control plane lists.
func Snapshots() *resource.Kind[spec.Snapshot, spec.Snapshot] {
	return &resource.Kind[spec.Snapshot, spec.Snapshot]{
		One:       "Snapshot",
		Resources: func(c *apiclient.Client) *apiclient.Resources[spec.Snapshot, spec.Snapshot] { return c.Snapshots },
		Heads:     []string{"NAME", "CLUSTER", "STATUS", "MADE", "SIZE", "KEYS"},
		Row:       snapshotRow,
	}
}

func snapshotFacts(status json.RawMessage) [][2]string {
	s := spec.SnapshotStatus{Status: "requested"}
	_ = json.Unmarshal(status, &s) // as in snapshotRow
	rows := [][2]string{{"status", string(s.Status)}, {"reason", s.Reason}, {"size", s.Size.Human()}, {"keys", strconv.Itoa(s.Keys)}}
	if !s.ExpiresAt.IsZero() {
		rows = append(rows, [2]string{"expires", output.Time(s.ExpiresAt)})
	}
	for _, uri := range s.URIs {
		rows = append(rows, [2]string{"file", uri})
	}
	return rows
}

func snapshotRow(r *wire.Resource[spec.Snapshot]) []string {
	s := spec.SnapshotStatus{Status: "requested"}
	_ = json.Unmarshal(r.Status, &s) // skip fields that a newer control plane encodes differently
	return []string{r.Spec.Name, r.Spec.ClusterName, string(s.Status), output.Time(r.Created), s.Size.Human(), strconv.Itoa(s.Keys)}
}
