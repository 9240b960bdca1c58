// Package snapsocket passes a node's in-memory data to `redoubt snapshot create --from-node` on the same machine,
// through a Unix socket. The socket's mode, 0600, is the only access control, so it works without etcd, a login, a CA or
// a free client slot. It cannot change data.
//
//	node     Identity, as a line of JSON
//	client   "SAVE\n", or it closes the connection
//	node     a line of JSON with the node's role, or with why it refuses
//	node     the data, as snapshot.SendMemory frames it
//
// The two sides may be of different releases, so fields can only be added.
package snapsocket

import (
	"time"

	"github.com/redoubtdb/redoubt/s3segments"
)

// Name is the socket's name in a node's directory.
const Name = "snapshot.sock"

const (
	saveRequest = "SAVE\n"
	// idleTimeout is how long a node waits for its client, while its data may be frozen.
	idleTimeout = 30 * time.Second
)

// Identity is what a command would otherwise learn about a node from etcd.
type Identity struct {
	Cluster   string   `json:"cluster"`
	Shard     int      `json:"shard"`
	Node      string   `json:"node"`
	Addresses []string `json:"addresses"` // as announced to clients
	// Owner is the owner of the shard's objects when the node loaded them. It is nil before that.
	Owner *s3segments.Owner `json:"owner"`
	// EncryptionKeys say where the master keys are, as --encryption-key does.
	EncryptionKeys   []string `json:"encryption_keys"`
	EncryptSnapshots bool     `json:"encrypt_snapshots"`
}

// answer is the reply to saveRequest.
type answer struct {
	Primary bool   `json:"primary"`
	Refusal string `json:"refusal,omitempty"`
}
