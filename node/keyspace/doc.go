// Package keyspace holds the data of one node in memory: numbered databases of
// keys, each with a typed value and an optional expiry.
//
// It knows no network and no clock, and takes no lock. One engine lock above it
// serialises every call, reads included; only a Batch is filled beside others. It starts no
// goroutine but those that share a Digest out, which have ended when that returns. Time enters as an
// argument (unix milliseconds) and is never judged by a look-up: a key that is
// past its expiry stays until the caller deletes it, because only the primary
// may expire and its deletion is logged. Nor is a look-up a use of the key: the caller says
// what is one (Keyspace.Use) and what time it is (Keyspace.SetTime).
//
// # What callers may keep
//
// Values returned by Ref.Str, Hash.Get, ZSet.At and the iterators alias memory of this
// package and are valid until the next mutation. Hash fields and members of large
// sets are never overwritten in place: they stay readable for as long as the caller holds
// them. So do keys, also of what was deleted, until the next Reclaim. None of them may
// be written to. Arguments are copied and may be reused at once; a value argument
// must not alias the value it replaces. Callbacks of iterators must not change what
// they iterate.
//
// An element of a list, hash, set, sorted set or stream that is large (package large) never changes, so it
// can be read while the keyspace does. A large argument that is shared is kept rather than copied,
// but by streams.
//
// # Reclaim
//
// Short records are in memory that the garbage collector does not look after (package
// arena). One that is deleted or replaced stays as it is until the engine calls
// Keyspace.Reclaim, which may hand its place to the next record. The engine calls it
// where nobody can hold a reference to what was deleted before:
//
//   - the engine of a node when a unit begins, which is one command, a whole MULTI/EXEC,
//     the command of a client that had waited, or a round of expiry. All runs under one
//     lock, and what the unit before has to tell was copied by then: replies by
//     resp.Writer, which appends every byte to its own buffer, effects by wal.Unit.Add, both
//     but for large strings, which are never in an arena (package large),
//     keys that somebody waits for or watches and arguments in the slow log as
//     Go strings. Inside a unit nothing is reclaimed;
//   - command.Replayer at the end of each unit of the log, on replicas and wherever else a
//     log is read: its effects alias the entry, its replies are thrown away;
//   - rdb.Load after each run of keys, which nobody else knows of yet;
//   - a node's release loop, with the lock, so that no unit is half done.
//
// Whoever writes a command need not care as long as he keeps nothing beyond it. Who
// never calls Reclaim is safe, but what he deletes takes memory until the Keyspace is
// closed or unreachable.
//
// A slice of a record does not keep the Keyspace alive: who reads one after his last use
// of the Keyspace, its databases, objects and iterators ends with runtime.KeepAlive.
// DB.Each and DB.Scan keep it alive as long as they run.
//
// Under the race detector Reclaim overwrites what it frees, so that the tests that run
// with it fail on a reference that was kept.
//
// # Undo
//
// While the undo log (Undo) is open, every change first records a step that reverts it. A rollback runs the steps
// backwards. It restores encodings, the layout of nodes and blocks, and capacities, so MemoryUsed is exactly as before,
// and objects keep their identity. It does not restore the usage of keys, or the order within a table's buckets.
//
//   - A key's step has its former record. A flush keeps the former tables.
//   - A compact hash, set or sorted set is copied at its first change. A value that is newer than the log needs no steps.
//   - Any other value records its own fields once (its image), and then a step for each element or range of bytes.
//
// So a method that changes a value must call its willChange first.
//
// # Records
//
// A key with a value of at most 4096 bytes is one allocation without pointers:
//
//	flags        1 byte    boxed, expire, raw, text, usage
//	usage        3 bytes   when the key was used, or how often, only with the usage flag
//	key length   uvarint
//	key
//	value length uvarint
//	value
//	expiry       8 bytes   little endian unix ms, only with the expire flag
//
// The key comes first at an offset that never changes, so a value can be
// rewritten, grown or given an expiry in place whenever the new size rounds to
// the same allocation class. It is in the arena of its database, so that millions of
// them are nothing to the garbage collector; a database that is emptied drops its
// arena. Fields and members of large aggregates have the same layout without usage, but are in Go's
// heap: a large aggregate is deleted in constant time, and with an arena somebody would
// have to visit all of them. Longer strings, those whose keys are so long that the arena
// has no class for them, and all other types are boxes: Go structs that begin with the
// same flags byte and usage (box), followed by key, expiry and type. A table slot points to
// either; the flags byte tells which. All pointer casts are in record.go and
// table_memory.go, with their rules.
//
// # Tables
//
// Keys, the index of keys with an expiry, large hashes, large sets and large sorted sets
// (which add a tree of the same records, in their order) share one table:
// linear hashing over buckets of one cache line (7 slots and their one-byte
// tags; a full bucket chains to overflow buckets). The table grows and shrinks by
// one bucket at a time, so that no operation ever pays for a whole rehash and
// memory never doubles. The hash has a secret seed (HashSeed), so no client can construct
// collisions. A cursor is valid in every Keyspace with the same seed, whatever the size of its
// tables. CursorFormat recognizes the cursors of other seeds.
//
// The tables of a database, a slot a key, are as little to the garbage collector as its
// short records: it does not read their slots. So it does not see the boxes that they
// point to either, and a database keeps these alive by a list of its own (pins).
//
// A SCAN cursor is a point in the bit-reversed hash space, as in Redis: a bucket
// covers a dyadic interval of it, growing halves an interval, shrinking joins
// two. Each step returns the whole bucket that contains the cursor and moves to the
// interval's end, hence an element present from the first to the last call is
// returned at least once, and one absent throughout never.
//
// # Hash slots
//
// With Config.Slots, a database keeps its keys by hash slot, so that those of one slot can be counted,
// listed and deleted without a look at all others. It still has one arena. A slot with many keys has
// tables of its own. Consecutive slots with few keys share them, because 16,384 tables of a few keys each
// would take a multiple of the memory of one. Such a range of slots is a part. It is divided when it
// exceeds 1,024 keys, and merged with its neighbors when they are nearly empty. A database without keys has
// no parts. Keys and bytes are counted for each slot.
//
// The shard's ownership (Keyspace.SetOwnership) makes slots frozen or hidden. Keys of both kinds are left
// out of what serves expiry and eviction: TakeDue, ExpireSample, DueHash, Sample, RandomEvictable and RandomExpiring.
// Hidden keys are also left out of counts, Each, Scan, RandomKey and RedisDigest. Look-ups,
// writes, Digest, MemoryUsed, DB.Stored and the functions of one slot see them. A part never mixes these
// classes, so leaving out a slot costs nothing per key.
//
// # Fields that expire
//
// A packed hash keeps the expiries of its fields in a list beside them, a large one in their
// records, which an ordered map has by time. Each database has such hashes by their earliest
// expiry, so what is due is found without sampling. A hash without expiries has none of this.
//
// # Loading
//
// Keys that come from a file are made in a Batch, in their final form, without a look at the
// database, which then takes them in one after the other. So all but that last step can be
// done on all processors. Looking a key up costs little but the wait for memory: Take looks
// for several at a time, so that the processor waits for all of them at once. DB.Expect makes
// tables at once as large as they will be, and a Filler builds a large sorted set from
// members in order without a search for any.
//
// # Streams
//
// A stream's entries are packed into blocks, listpacks in Redis's own layout
// (stream_block.go), so that blocks end where Redis's do and go into an RDB file
// as they are. Blocks by ID, pending entries of a group and of a consumer, groups
// and consumers by name are in ordered maps (ordered.go): runs of up to 128
// elements in a list, where a look-up searches twice by halves. The elements of
// pending entries have no pointers.
//
// # Digests
//
// Keyspace.Digest is the exact logical state (database, key, type, value,
// absolute expiry of keys and fields; name and source of libraries) in 32 bytes, independent of order,
// encodings and process: the lane-wise sum modulo 2^64 of a SHA-256 a key. It guards against mistakes, not
// against adversaries. Keyspace.RedisDigest and DB.KeyRedisDigest are
// redis-server's DEBUG DIGEST and DEBUG DIGEST-VALUE. All three need data that does not change. A Checksum does not,
// and therefore every method that changes a value announces the change first (checksum_values.go).
package keyspace
