package spec

import (
	"time"

	"github.com/redoubtdb/redoubt/internal/text/bytesize"
)

// Host is a machine, or a part of one, that nodes can run on.
type Host struct {
	ID string `json:"id"`
	// Instance is the directory that the agent works in, by a name that it was
	// given once: another agent of the same ID is refused, the same one that comes
	// back is not.
	Instance string `json:"instance"`
	AZ       string `json:"az"`
	Address  string `json:"address"` // that clients reach its nodes at, without a port
	// Memory is what its nodes may have in all.
	Memory bytesize.Size `json:"memory"`
	// CPUs is how many cores its processes can use.
	CPUs int `json:"cpus,omitempty"`
	// Ports that its nodes may serve on, both ends included.
	FirstPort int `json:"first_port"`
	LastPort  int `json:"last_port"`
	// FirstEndpointPort and LastEndpointPort are those that may lead to clusters on this host, both
	// ends included; 0: it holds no endpoints.
	FirstEndpointPort int `json:"first_endpoint_port,omitempty"`
	LastEndpointPort  int `json:"last_endpoint_port,omitempty"`
	// Engines are the versions it has a binary of, oldest first.
	Engines []string  `json:"engines"`
	Agent   string    `json:"agent"` // version of the agent itself
	Started time.Time `json:"started"`
	// Draining asks the control plane to move everything away (redoubt host drain).
	// It is not the agent's to say: see package control/fleet.
	Draining bool `json:"draining,omitempty"`
	// Unfit is set while its server finds that nodes cannot serve there. Like Draining, it is not the agent's to say.
	Unfit *Unfitness `json:"unfit,omitempty"`
	// EtcdUser is the name in the certificate that its agent shows to etcd; "" without one.
	EtcdUser string `json:"etcd_user,omitempty"`
	// EncryptionKeys name the keys with which its agent unwraps private keys.
	EncryptionKeys []string `json:"encryption_keys,omitempty"`
	// ClusterEngines are the Engines with which it can run a cluster in cluster mode. Only a control plane of
	// 880de4ed checks them, and likewise RollingRestarts and Tuning.
	ClusterEngines []string `json:"cluster_engines,omitempty"`
	// DefaultUserEngines are the Engines that support a cluster's DefaultUser.
	DefaultUserEngines []string `json:"default_user_engines,omitempty"`
	// RollingRestarts says that its agent restarts nodes for a cluster's RestartedAt.
	RollingRestarts bool `json:"rolling_restarts,omitempty"`
	// EngineLevels has the format level that each of the Engines reads. It omits a program that stands in for another version.
	EngineLevels map[string]int `json:"engine_levels,omitempty"`
	// Tuning says that its agent reports NodeConfig and NodeSettings, and lets a cluster override all of them.
	Tuning bool `json:"tuning,omitempty"`
	// NodeConfig has the parameters in its --node-config, and NodeSettings the installation's, which override those.
	NodeConfig   map[string]string `json:"node_config,omitempty"`
	NodeSettings map[string]string `json:"node_settings,omitempty"`
}

// Unfitness says why a host's nodes could not serve as primaries, although they follow the log. New nodes go to such a
// host only if no other has room.
type Unfitness struct {
	// Ports are those to which most servers cannot connect, and Unreachable is the evidence for the first.
	Ports       []int  `json:"ports,omitempty"`
	Unreachable string `json:"unreachable,omitempty"`
	// NoBucket is the evidence that other servers can read the bucket, and this one cannot.
	NoBucket string `json:"no_bucket,omitempty"`
	// Replace asks the control plane to replace the host's replicas.
	Replace bool `json:"replace,omitempty"`
}

// Reason returns the evidence, in a form that completes "because".
func (u Unfitness) Reason() string {
	if u.Unreachable != "" {
		return u.Unreachable
	}
	return u.NoBucket
}

// BucketObstacle returns the evidence against a failover to a host with the mark u, from one with the mark primary, or
// "". Either may be nil. An unfit primary has none, because even a replica without the bucket may serve better.
func (u *Unfitness) BucketObstacle(primary *Unfitness) string {
	if u == nil || primary != nil {
		return ""
	}
	return u.NoBucket
}
