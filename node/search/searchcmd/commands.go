// Package searchcmd implements the FT commands on the indexes of package search. It has three parts:
//
//   - Commands serves this node's clients. On a cluster with several shards it coordinates them (package fanout).
//   - Shard responds to the coordinator on any node.
//   - Builds logs whether a new index fits in maxmemory.
//
// A search reads a view that is fixed under the engine's lock, and a long one continues without the lock. Its result
// leaves the node only after everything in the view is committed and the primary's lease has been checked.
//
// The package holds the engine's lock when it calls an env or a client, unless the function's comment says otherwise.
package searchcmd

import (
	"context"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/internal/resp"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/node/auth/users"
	"github.com/redoubtdb/redoubt/node/search"
	"github.com/redoubtdb/redoubt/node/search/fanout"
)

// Data is the shard's data, as all parts of the package see it.
type Data struct {
	Lock     sync.Locker               // the engine's lock
	Keyspace func() *keyspace.Keyspace // the current one
	Indexes  *search.Set
	// Served returns the slots that the shard serves.
	Served func() slot.Set
	// Now returns the time by which keys expire.
	Now func() time.Time
}

// Env is what Commands needs from the engine.
type Env struct {
	Data
	Builds *Builds
	// HoldTimeout returns how long a request waits for an unavailable shard.
	HoldTimeout func() time.Duration
	// ReadPoint returns the entry that a reply about the current data must wait for. It fails if the data has changes
	// that will never be committed.
	ReadPoint func(cmd *command.Command, args [][]byte) (seq uint64, _ error)
	// InWritingUnit reports whether the command is part of a transaction or script that has already written.
	InWritingUnit func() bool
	// AwaitMemory waits until the clients' budget has room for a reply. The lock is not held.
	AwaitMemory func(context.Context) error
}

// Client is the session that has sent a command.
type Client interface {
	Identity() Identity
	// KeyFilter returns the keys with some prefixes that the user may use in a request, or nil for all.
	KeyFilter(cmd *command.Command, args [][]byte, access command.KeyFlags, prefixes []string) func(key string) bool
	// LogDeniedKeys records in ACL LOG that a request was denied the keys of a pattern.
	LogDeniedKeys(pattern string, args [][]byte)
	// ExpiryLag returns how far the time at which the client evaluates expiry is behind now, in milliseconds.
	ExpiryLag(now int64) int64
	// CanWait is false in a transaction or script, and without a connection.
	CanWait() bool
	// Suspend blocks a client that can wait. cancel is called when the wait ends, for whatever reason.
	Suspend(x *command.Ctx, cancel func()) *Wait
	// Interceptor returns the argument of Proxy.Do if the client is a Proxy, and otherwise nil.
	Interceptor() Interceptor
}

// Identity says who a client is.
type Identity struct {
	Account    *users.Account
	Name, Addr string
	Cluster    bool // it is connected to a cluster port
}

// Wait is a client's wait for a search in the background.
type Wait struct {
	Args [][]byte     // a copy of the request, which the client repeats if the wait is interrupted
	Out  *resp.Writer // for the reply; it may be written without the lock
	Seq  uint64       // the entry that the reply waits for if the search opens no view
	// Finish sends Out once entry seq is committed, if the client still waits.
	Finish func(seq uint64, took time.Duration)
}

// Commands runs the FT commands of one node's clients.
type Commands struct {
	env       Env
	fanout    *fanout.Coordinator // nil: the node is not in cluster mode
	large     chan struct{}       // see largeTurn
	finishing chan struct{}       // capacity 1: the large search whose reply is next to enter the clients' budget
}

// New returns commands that use only this shard, until UseFanout is called.
func New(env Env) *Commands {
	return &Commands{env: env, large: make(chan struct{}, largeSearches), finishing: make(chan struct{}, 1)}
}
