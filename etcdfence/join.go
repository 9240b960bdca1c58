package etcdfence

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/redoubtdb/redoubt/internal/etcd/etcdset"
)

// NodeCluster is what a node in cluster mode adds to its registration. It is zero for other nodes.
type NodeCluster struct {
	// Address and TLSAddress are where the node speaks the cluster protocol, as in Leader.
	Address    string `json:"address,omitempty"`
	TLSAddress string `json:"tls_address,omitempty"`
	Hostname   string `json:"hostname,omitempty"` // cluster-announce-hostname
	// StandalonePort names a setting that opens a standalone, primary, reader or Sentinel port; "": none is open.
	StandalonePort string `json:"standalone_port,omitempty"`
	// Member reports that the node's shard is part of the cluster, as far as the node knows.
	Member    bool  `json:"member,omitempty"`
	MaxMemory int64 `json:"maxmemory,omitempty"` // bytes; 0: no limit
	Databases int   `json:"databases,omitempty"`
	// Etcd names the etcd cluster of the node's shard; "": the node's version knows only main.
	Etcd string `json:"etcd,omitempty"`
	// Access is equal on nodes that have the same users and access rules.
	Access string `json:"access,omitempty"`
	// Parameters are those that applications depend on, as name=value with spaces between.
	Parameters        string `json:"parameters,omitempty"`
	ManagedParameters bool   `json:"managed_parameters,omitempty"`
	// Copies makes Register keep copies of the registration in peers/ and directory/.
	Copies bool `json:"copies,omitempty"`
}

// Enabled reports whether the node is in cluster mode.
func (c NodeCluster) Enabled() bool { return c.Address != "" }

// CheckJoin reports why a cluster with topology t (nil: not sharded yet) cannot be sharded or be joined by some
// shards, judging by the registered nodes. UpdateTopology enforces it.
func CheckJoin(t *Topology, joining []int, nodes []NodeInfo) error {
	involved := func(n NodeInfo) bool { return t.Has(n.Shard) || slices.Contains(joining, n.Shard) }
	remote := slices.IndexFunc(nodes, func(n NodeInfo) bool { return involved(n) && cmp.Or(n.Cluster.Etcd, etcdset.Main) != etcdset.Main })
	for _, n := range nodes {
		switch {
		case !involved(n):
		case !n.Cluster.Enabled():
			return fmt.Errorf("node %s of shard %d is not in cluster mode: restart it with --cluster-enabled", n.ID, n.Shard)
		case n.Cluster.StandalonePort != "":
			return fmt.Errorf("node %s of shard %d has a port for standalone clients (%s), which cannot serve a sharded cluster: "+
				"move its clients to the cluster protocol, and restart it with --cluster-enabled and without that setting", n.ID, n.Shard, n.Cluster.StandalonePort)
		case remote >= 0 && n.Cluster.Etcd == "":
			return fmt.Errorf("shard %d is in etcd cluster %s, and node %s runs version %s, which supports only one etcd: upgrade it",
				nodes[remote].Shard, nodes[remote].Cluster.Etcd, n.ID, n.Version)
		}
	}
	primaries := slices.DeleteFunc(slices.Clone(nodes), func(n NodeInfo) bool { return !t.Has(n.Shard) || n.Role != RolePrimary })
	for _, n := range nodes {
		if !slices.Contains(joining, n.Shard) {
			continue
		}
		err := checkParameters(n, primaries)
		for _, member := range primaries {
			err = cmp.Or(checkAlike(n, member), err)
		}
		if err != nil {
			return fmt.Errorf("shard %d cannot join: %w", n.Shard, err)
		}
	}
	return nil
}

// checkParameters requires that a new primary has the parameters of one of the others. CONFIG SET changes one node,
// so those may differ among themselves.
func checkParameters(n NodeInfo, primaries []NodeInfo) (err error) {
	if n.Role != RolePrimary {
		return nil
	}
	own := sharedParameters(n)
	for _, member := range primaries {
		missing := slices.DeleteFunc(sharedParameters(member), func(p string) bool { return slices.Contains(own, p) })
		if len(missing) == 0 {
			return nil
		}
		err = fmt.Errorf("node %s has %s and node %s does not: set the same there, at its start or with CONFIG SET", member.ID, strings.Join(missing, " "), n.ID)
	}
	return err
}

// sharedParameters includes the dialect, which is Redis's for a version that registers none.
func sharedParameters(n NodeInfo) []string {
	dialect := "module-dialect=redis"
	if n.Dialect.Valkey {
		dialect = "module-dialect=valkey"
	}
	return append(strings.Fields(n.Cluster.Parameters), dialect)
}

// checkAlike compares the settings that a new node must share with the cluster's primaries.
func checkAlike(n, member NodeInfo) error {
	switch a, b := n.Cluster, member.Cluster; {
	case a.Access != b.Access:
		return fmt.Errorf("node %s has other users or access rules than node %s: give both the same requirepass, aclfile or managed-users, "+
			"rename-command, protected-mode and tls-auth-clients, and repeat any ACL SETUSER on both (compare ACL LIST)", n.ID, member.ID)
	case a.Databases != b.Databases:
		return fmt.Errorf("node %s has %d databases and node %s has %d: restart it with the same number", n.ID, a.Databases, member.ID, b.Databases)
	case (n.Encryption.MasterKey == "") != (member.Encryption.MasterKey == ""): // a target reads the source's log
		return fmt.Errorf("only one of the nodes %s and %s has an encryption key: give both the same encryption-key", n.ID, member.ID)
	case member.Encryption.Snapshots && !n.Encryption.Snapshots:
		return fmt.Errorf("node %s encrypts its snapshots and node %s does not: restart it with encrypt-snapshots", member.ID, n.ID)
	case a.ManagedParameters != b.ManagedParameters:
		return fmt.Errorf("only one of the nodes %s and %s has managed-parameters: give both the same setting", n.ID, member.ID)
	}
	return nil
}
