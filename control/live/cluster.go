package live

import (
	"encoding/json"
	"net"
	"slices"
	"strconv"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
)

// Cluster is what the control plane means a cluster to be, beside how it is.
type Cluster struct {
	Name     string     `json:"name"`
	Status   spec.Phase `json:"status,omitempty"` // absent: no control plane runs it
	Reason   string     `json:"reason,omitempty"`
	About    string     `json:"description,omitempty"`
	Endpoint string     `json:"endpoint,omitempty"`
	URL      string     `json:"url,omitempty"`
	CA       string     `json:"ca_certificate,omitempty"` // with that of the other region
	Shards   []Shard    `json:"shards"`
	Error    string     `json:"error,omitempty"` // why there are no shards

	Resharding *spec.ReshardingStatus `json:"resharding,omitempty"`
	Region     *wire.Region           `json:"region,omitempty"`
	Upgrade    spec.UpgradeStatus     `json:"upgrade,omitzero"`
}

// Expect adds what was asked for and its spec.ClusterStatus. Nodes that this has and that are not
// registered get the role "absent".
func (c *Cluster) Expect(asked *spec.Cluster, status json.RawMessage) {
	st := spec.ClusterStatus{Status: spec.Creating}
	_ = json.Unmarshal(status, &st) // absent at first
	c.Status, c.Reason, c.About, c.Endpoint = st.Status, st.Reason, asked.Description, addressOf(st.ClusterEndpoint)
	if c.CA = st.CACertificate; c.CA != "" && st.Region != nil {
		c.CA += st.Region.PeerCACertificate
	}
	if c.Endpoint != "" {
		if c.URL = "redis://" + c.Endpoint; asked.TLSEnabled {
			c.URL = "rediss://" + c.Endpoint
		}
	}
	c.Shards, c.Resharding, c.Upgrade = slices.Clone(c.Shards), st.Resharding, st.Upgrade
	for i := range c.Shards {
		s := &c.Shards[i]
		at := slices.IndexFunc(st.Shards, func(expected spec.ShardStatus) bool { return expected.Number() == s.Shard })
		if at < 0 || s.Error != "" {
			continue
		}
		for _, n := range st.Shards[at].Nodes {
			if !slices.ContainsFunc(s.Nodes, func(has Node) bool { return has.ID == n.Name }) {
				s.Nodes = append(slices.Clip(s.Nodes), Node{ID: n.Name, Zone: n.AvailabilityZone, Address: addressOf(n.Endpoint), Role: "absent", Version: n.Engine})
			}
		}
	}
}

func addressOf(e spec.Endpoint) string {
	if e.Address == "" {
		return ""
	}
	return net.JoinHostPort(e.Address, strconv.Itoa(e.Port))
}
