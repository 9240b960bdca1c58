// Package admin implements the commands that inspect and administer a node: INFO, ROLE, WAIT,
// MEMORY, DEBUG, BGSAVE and SNAPSHOT, and those of Redis that have no use here, such as SAVE.
//
// It owns the state that only these commands need. What it reports of the node's lifecycle it
// gets as plain values through the Node interface, and it takes no part in that lifecycle.
package admin

import (
	"crypto/rand"
	"encoding/hex"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/node/engine"
	"github.com/redoubtdb/redoubt/node/memory/defrag"
	"github.com/redoubtdb/redoubt/node/server"
	"github.com/redoubtdb/redoubt/wal"
)

// Node is the node that the commands are about. The engine's Host implements it.
// Status, Replication and Details take no lock, as INFO and ROLE are answered while the engine is busy.
type Node interface {
	// Admin returns the node's Admin.
	Admin() *Admin
	// Status returns the node's present state.
	Status() Status
	// Replication returns the node's place in its shard.
	Replication() Replication
	// Details reports the fields of INFO redoubt that follow the role.
	Details(field func(name string, value any), v *engine.View)
	// Setting returns what CONFIG GET answers for a name.
	Setting(name string) string
	// RequestSnapshot asks for a snapshot of all that was executed, and reports whether it is due at once.
	RequestSnapshot() (due bool, _ error)
	// Rebuild loads the data from storage, once all that was executed is there. The engine's lock is held.
	Rebuild() (*keyspace.Keyspace, error)
	// Committed returns the position of the data; false while something that was executed is not
	// committed. The engine's lock is held.
	Committed() (wal.Position, bool)
}

// Config is what does not change while a node runs.
type Config struct {
	Cluster, NodeID, Zone string
	Shard                 int
	Version               string
	Debug                 string // enable-debug-command: no, yes or local
	Logger                *slog.Logger
}

// Admin holds the state of a node's administrative commands.
type Admin struct {
	cfg    Config
	node   Node
	engine *engine.Engine
	server *server.Server
	defrag *defrag.Defragmenter

	runID, replID, buildID string

	rates       rates
	heapAtStart uint64 // bytes, before there was data
	heapPeak    peak
	usedPeak    peak // of what maxmemory bounds
	purging     atomic.Bool
	background  sync.WaitGroup // what commands have left to be done
	dump        *Dump          // under way; the engine's lock guards it
}

// New returns the Admin of a node that has not loaded its data yet.
func New(n Node, e *engine.Engine, s *server.Server, d *defrag.Defragmenter, cfg Config) *Admin {
	var id [20]byte
	rand.Read(id[:])
	return &Admin{
		cfg: cfg, node: n, engine: e, server: s, defrag: d, heapAtStart: HeapBytes(),
		runID: hex.EncodeToString(id[:]), replID: replicationID(cfg), buildID: buildID(cfg.Version),
	}
}

// Wait waits for the work that commands have left in the background.
func (a *Admin) Wait() { a.background.Wait() }

// Rows are the commands of this package.
func Rows() []*command.Command {
	return slices.Concat(infoRows(), replicationRows(), debugRows(), memoryRows(), snapshotRows(), bgsaveRows(), elsewhereRows())
}

func of(x *command.Ctx) *Admin { return engine.Of(x).Host().(Node).Admin() }
