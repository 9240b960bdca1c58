// Package level numbers what the nodes of a shard can read.
//
// Nodes of two versions run side by side while a cluster is upgraded, and any of them
// may have to go on from what the primary writes. So a level stands for all that was
// ever written up to some version: effects, values and formats. Each node says in etcd
// up to which level it reads, Newest. The shard is at one, which its primary writes; it
// only rises, and not before all nodes read the higher one (Record).
//
// What is written at a level says so in the number that every version looks at first,
// so that an older one refuses it by name and misreads nothing: the format version of
// an entry and of a segment is the level, the engine of a snapshot is Engine.
//
// A node reads every level, but writes none below Oldest. At its start it raises a new, recovered or stopped shard
// to that, and exits if it may not. Tools that only handle stored data, such as those for snapshots and recovery, keep the
// level of that data, because the nodes of an earlier release may have to read their results.
//
// Above Oldest, the primary raises the level in a fenced transaction once every node that is registered, or was within
// the last five minutes, reads a higher one. The level also waits until the cluster's upgrade is finalized (Hold), so that
// the upgrade can be rolled back until then. A new cluster starts at Newest.
//
// # Adding a level
//
// Add a row to table, raise newest, and say it in docs/ARCHITECTURE.md. A handler that
// logs a new effect asks command.Ctx.Writes first; below its level it logs what older
// nodes read, or answers command.Ctx.NeedsLevel. In that case its row also needs command.Command.Level, so that
// a transaction is refused before it runs. What reads a format goes by the number that it finds there.
package level

import (
	"fmt"
	"slices"
)

const (
	// First is the level of the release, which knows nothing of levels.
	First = 1
	// Functions brought function libraries.
	Functions = 2
	// Encryption brought encrypted entries and snapshots, the origins of units, and segments' filters of keys.
	Encryption = 3
	// Imports brought imports from running servers, and what those of today send: fields of hashes that expire,
	// and the effects of later commands than Redis 7.2 has.
	Imports = 4
	// Pieces brought large entries that are stored in etcd in pieces while object storage is unavailable.
	Pieces = 5
	// Scripts brought the script cache into the log and into snapshots. It shares its level with Pieces.
	Scripts = Pieces
	// Restores brought the progress of restores into a running cluster.
	Restores = 6
	// StreamDelivery brought idempotent XADD and messages that consumers have released. It shares its level with Restores.
	StreamDelivery = Restores
	// Slots brought the ownership and migration of hash slots.
	Slots = 7
	// JSON brought JSON documents. It shares its level with Slots.
	JSON = Slots
	// Indexes brought the definitions of search indexes. It shares its level with Slots.
	Indexes = Slots
	// IndexFailures brought the outcome of a new search index's first build, which fails at maxmemory.
	IndexFailures = 8
	// LoginProofs brought expiring proofs for the logins of connections that move between nodes. It shares its level
	// with IndexFailures.
	LoginProofs = IndexFailures
	// IndexOptions brought FILTER and BFLOAT16 in the definitions of search indexes.
	IndexOptions = 9
	// Resumption brought the records with which forwarded connections survive a crash of the primary.
	Resumption = 10
	// Regions brought standby shards, and the entry that ends a log for a switchover.
	Regions = 11
	// ShortCursors brought scan cursors that fit in 31 bits. A client can bring a cursor to any node of its shard.
	ShortCursors = 12
	// KeyedLogins brought login proofs that depend on an encrypted shard's data key, so that etcd's data cannot forge one.
	KeyedLogins = 13
	// KeyFiles brought files with several master keys. It shares its level with KeyedLogins.
	KeyFiles = KeyedLogins
	// References brought records of forwarded connections that name stored values instead of copying them.
	References = 14
	// RegistrationCopies brought the keys in etcd by which a shard hears only of its own progress.
	RegistrationCopies = 15
	// ValkeyIndexes brought valkey-search's options in the definitions of indexes. It shares its level with RegistrationCopies.
	ValkeyIndexes = RegistrationCopies
	// Exports brought the stop of writes for an export. An older node would take it for an import, whose cancellation
	// drops all data. It shares its level with RegistrationCopies.
	Exports = RegistrationCopies

	// Oldest is the lowest level that a node writes.
	Oldest = RegistrationCopies

	// newest is the last row of table.
	newest = RegistrationCopies
)

var table = []Level{
	{First, "all effects and formats of commit 76ae56a"},
	{Functions, "function libraries: the effects FUNCTION LOAD, DELETE, FLUSH and RESTORE, and the record 0xf5 in snapshots"},
	{Encryption, "encrypted entries and snapshots, the origin of each unit, a filter of keys in each segment"},
	{Imports, "fields of hashes that expire, the effects of later commands than Redis 7.2 has, the state of an import"},
	{Pieces, "large entries stored in etcd in pieces, the script cache"},
	{Restores, "the progress of a live restore, idempotent stream producers, released stream messages"},
	{Slots, "the ownership and migration of hash slots, JSON documents, search indexes"},
	{IndexFailures, "the outcome of a search index's first build, proofs for the logins of moved connections"},
	{IndexOptions, "search indexes with FILTER or BFLOAT16"},
	{Resumption, "the offsets and replies of forwarded connections"},
	{Regions, "the entry that ends a log and names the next region, a shard's mode in etcd"},
	{ShortCursors, "scan cursors that fit in 31 bits"},
	{KeyedLogins, "login proofs that depend on the data key, files with several master keys"},
	{References, "references to stored values in the replies of forwarded connections"},
	{RegistrationCopies, "copies of each node's registration in etcd, search indexes with the options of valkey-search, the stop of writes for an export"},
}

// Level is a step in what is written.
type Level struct {
	Number  int
	Brought string // effects and formats
}

// All lists the levels that this build reads, from First to Newest.
func All() []Level { return slices.Clone(table) }

// Said is a level as somebody said it, or that of those who say nothing.
func Said(level int) int { return max(level, First) }

// Check refuses the level of a shard that this build does not read.
func Check(level int) error {
	if level <= Newest {
		return nil
	}
	return fmt.Errorf("the shard is at level %d, this version reads up to level %d; run a newer version, such as the one on the shard's other nodes",
		level, Newest)
}

// firstEngine is the engine version that snapshots had got to at First.
const firstEngine = 2

// NewestEngine is the engine version of snapshots at Newest.
const NewestEngine = Newest - First + firstEngine

// Engine is the engine version of a snapshot whose data needs a level.
func Engine(level int) int { return Said(level) - First + firstEngine }

// OfEngine is the level that a snapshot of an engine version needs.
func OfEngine(engine int) int { return Said(engine - firstEngine + First) }
