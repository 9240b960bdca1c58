// Package fleet is the interface between the control plane and the host agents. It stores the hosts, their
// node assignments and the nodes' status in etcd.
//
// A host is registered for as long as its agent renews its lease. Assignments and nodes outlive the agent,
// and a restarted agent adopts the running nodes. The control plane writes the assignments and marks hosts as
// draining. An agent writes only its own host and the status of its nodes.
//
// A node's name is unique in the fleet and tied to one host, so a replacement on another host gets a new
// name. An agent that finds one of its nodes dead ends any leader lease that the node held.
package fleet

import (
	"time"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/internal/text/bytesize"
)

// Host is what an agent says of its machine.
type Host = spec.Host

// Goal is what is to become of a node.
type Goal string

// Goals.
const (
	Run  Goal = "run"  // keep it running
	Stop Goal = "stop" // hand over, stop, and remove its folder
)

// Assignment is one node that a host is to run. Generation grows with every change:
// the agent restarts a running node when what it was started with (Engine, Memory,
// Port, Parameters, ClusterMode, whether and how it speaks TLS, whether it has Etcd) has changed.
// Another certificate reaches it without that.
type Assignment struct {
	Cluster    string        `json:"cluster"`
	Shard      int           `json:"shard"`
	Node       string        `json:"node"` // unique in the fleet
	Goal       Goal          `json:"goal"`
	Generation int64         `json:"generation"`
	Engine     string        `json:"engine"` // version, one of the host's Engines
	Port       int           `json:"port"`
	Memory     bytesize.Size `json:"memory"`
	// Parameters are settings by their redis.conf names, those that take effect at
	// start; the ones that can be changed in place reach nodes under the cluster's
	// parameters/.
	Parameters map[string]string `json:"parameters,omitempty"`
	TLS        *TLS              `json:"tls,omitempty"` // nil: plain
	// Managed: who may log in, and settings, are what the control plane writes to the cluster's
	// users/ and parameters/.
	Managed bool `json:"managed,omitempty"`
	// ClusterMode makes the node speak the cluster protocol.
	ClusterMode bool `json:"cluster_mode,omitempty"`
	// Relay: it is no node but what holds the host's endpoints. An agent assigns it to itself.
	Relay bool `json:"relay,omitempty"`
	// Etcd is the certificate and key that the node shows to etcd; nil: its agent's.
	Etcd *TLS `json:"etcd,omitempty"`
	// RestartedAt is the cluster's. A new value restarts the node.
	RestartedAt string `json:"restarted_at,omitempty"`
	// ExplicitStop promises that Generation never decreases, and that the node is stopped with Goal before the
	// assignment is removed. If the agent sees otherwise, etcd has lost data, and the node keeps running.
	ExplicitStop bool `json:"explicit_stop,omitempty"`
	// StandsInFor names the node during whose restart this one serves a shard without replicas. Agents ignore it.
	StandsInFor string `json:"stands_in_for,omitempty"`
}

// TLS is what a node serves with: PEM each.
type TLS struct {
	Certificate string `json:"certificate"`
	Key         string `json:"key"`
	CA          string `json:"ca"` // that clients verify it by
	MinVersion  string `json:"min_version,omitempty"`
	// Wrapped stands in etcd in the place of Key, for hosts that can unwrap it.
	Wrapped WrappedKey `json:"wrapped_key,omitzero"`
}

// WrappedKey is a private key that takes an --encryption-key to read. The zero value is none.
type WrappedKey struct {
	By   string `json:"by"` // as in Host.EncryptionKeys
	Text string `json:"text"`
}

// State is how a node fares, as its agent sees it.
type State string

// States.
const (
	Starting   State = "starting"    // the process runs and does not serve yet
	Running    State = "running"     // it answers
	BackingOff State = "backing-off" // it ended, and will be started again at RetryAt
	Stopped    State = "stopped"     // as was asked for; nothing of it is left on the host
	Failed     State = "failed"      // it cannot be started: no such engine, port taken
)

// Status is what an agent says of one node.
type Status struct {
	Node       string    `json:"node"`
	Generation int64     `json:"generation"` // of the assignment that it carries out
	State      State     `json:"state"`
	Engine     string    `json:"engine"`
	PID        int       `json:"pid,omitempty"`
	Started    time.Time `json:"started,omitzero"`
	Restarts   int       `json:"restarts"`
	LastExit   *Exit     `json:"last_exit,omitempty"`
	RetryAt    time.Time `json:"retry_at,omitzero"`
	Message    string    `json:"message,omitempty"` // why it is not running, for people
	// Locked: the keys of its assignment cannot be unwrapped, as Message says. If it runs, then as before.
	Locked bool `json:"locked,omitempty"`
	// PlannedRestart: the previous process exited because it was asked to.
	PlannedRestart bool `json:"planned_restart,omitempty"`
	// EarlierSettings has the values that the process started with, and that its host has changed since, as a URL query.
	// An empty value stands for the default.
	EarlierSettings string `json:"earlier_settings,omitempty"`
}

// Exit is how a process ended.
type Exit struct {
	At     time.Time `json:"at"`
	Code   int       `json:"code"`             // -1 when a signal ended it, or nobody knows
	Signal string    `json:"signal,omitempty"` // its name; with code -1 and none, the agent did not run or had not started it
	// Log has the lines at the end of its log that say why it ended.
	Log []string `json:"log,omitempty"`
}
