// Package keyspace holds the data of one node in memory: numbered databases of
// keys, each with a typed value and an optional expiry.
//
// The package uses no network, clock or lock. The engine's lock serializes every call, including reads, and
// only a Batch may be filled concurrently. Only Digest starts goroutines, and they end before it returns.
//
// Time is passed as an argument, in Unix milliseconds. A lookup does not check expiry: an expired key stays
// until the caller deletes it, because only the primary may expire a key and must log the deletion. A lookup
// does not count as an access either. The caller reports accesses (Keyspace.Use) and the time
// (Keyspace.SetTime).
//
// # Lifetime of returned values
//
// Values returned by Ref.Str, Hash.Get, ZSet.At and the iterators alias memory of this
// package and are valid until the next mutation. Fields of large hashes and members of large
// sets are never overwritten in place: they stay readable for as long as the caller holds
// them. Keys, even deleted ones, stay readable until the next Reclaim. None of these may
// be written to. Arguments are copied and may be reused at once; a value argument
// must not alias the value it replaces. Callbacks of iterators must not change what
// they iterate.
//
// With Config.InlineCollections, an Object and the parts of a JSON document are valid until the next Reclaim.
//
// A large element (package large) of a list, hash, set, sorted set or stream is immutable, so it can be read
// while the keyspace changes. A large shared argument is kept rather than copied, except by streams.
//
// # Reclaim
//
// Short records are stored outside the garbage-collected heap (package arena). A deleted or replaced record
// stays intact until Keyspace.Reclaim, after which its memory may be reused. Reclaim is called only where no
// reference to deleted data can exist:
//
//   - The engine calls it when a unit begins, never within one. A unit is a command, a whole MULTI/EXEC, the
//     command of an unblocked client, or a round of expiry. The previous unit's output has been copied by
//     then: replies by resp.Writer, effects by wal.Unit.Add, and awaited keys, watched keys and slow log
//     arguments as Go strings. Large strings are not copied, but are never in an arena.
//   - command.Replayer calls it after each unit of the log. Its effects alias the entry, and its replies are
//     discarded.
//   - rdb.Load calls it after each run of keys, which no other code can see yet.
//   - A node's release loop and its index builder call it under the engine's lock, between units.
//
// A command handler is safe if it keeps no reference after it returns. Never calling Reclaim is safe too, but
// deleted data then takes memory until the Keyspace is closed or unreachable. A node includes arena memory in
// INFO's allocator_allocated, and subtracts it from GOMEMLIMIT.
//
// A slice of a record does not keep the Keyspace alive. A caller that reads one after its last use of the
// Keyspace, its databases, objects and iterators must call runtime.KeepAlive afterwards. DB.Each and DB.Scan
// keep it alive while they run.
//
// Under the race detector, Reclaim overwrites what it frees, so that tests fail on a stale reference.
//
// Defragmentation (ArenaSweep) moves live records between units too. So only the tables of keys and expiries
// may refer to a record in an arena for longer than a unit. Everything else keeps a copy of the key.
//
// DefragmentHeap does the same for boxes and all their parts, by walking the pins. Only search indexes and checksums
// keep a box across units. The former hear of each move (Keyspace.Defragmented), and a value stays in place
// while one of the latter reads it.
//
// # Undo
//
// While the undo log (Undo) is open, every change first records a step that reverts it. A rollback runs the steps
// backwards. It restores encodings, the layout of nodes and blocks, and capacities, so MemoryUsed is exactly as before,
// and boxes keep their identity. It does not restore the usage of keys, or the order within a table's buckets.
//
//   - A key's step has its former record. A flush keeps the former tables.
//   - A compact hash, set or sorted set is copied at its first change. A value that is newer than the log needs no steps.
//   - Any other value records its own fields once (its image), and then a step for each element or range of bytes.
//
// So a method that changes a value must call its willChange first.
//
// # Records
//
// A key with a string of at most 4096 bytes is one allocation without pointers:
//
//	flags        1 byte    boxed, expire, raw, text, usage, collection
//	usage        3 bytes   when the key was used, or how often, only with the usage flag
//	key length   uvarint
//	key
//	value length uvarint
//	value
//	expiry       8 bytes   little endian unix ms, only with the expire flag
//
// The key comes first, at a fixed offset. So a value can be rewritten, grown or given an expiry in place if
// the new size has the same allocation class. Records are in their database's arena, where they cost the
// garbage collector nothing, and a flush drops the whole arena. Fields and members of large collections have
// the same layout without usage, but are on Go's heap: deleting a collection must take constant time, and an
// arena would have to free each element. An element without a value or an expiry ends with its key.
// A member of a sorted set has only its score after the key.
//
// Longer strings, strings whose keys are too long for the arena's classes, and all other values are boxes: Go
// structs that begin with the same flags byte and usage, followed by key, expiry and type. A table slot
// points to a record or a box, and the flags byte tells which. All pointer casts are in record.go and
// table_memory.go, with their rules.
//
// # Inline collections
//
// With Config.InlineCollections, a compact hash, set, sorted set, list or JSON document of up to 1 KiB with its key
// is such a record too. Its value is its type, its number of elements and its compact form (inline.go). The methods
// of these types know only boxes, so a unit borrows one (handles.go):
//
//   - Ref.Object returns a view: a box that reads the record in place. All lookups of a record get the same one.
//     The Ref of an iterator allocates a read-only view instead, so that a pass over all keys holds no memory.
//   - The first change copies the content to a workspace, and puts the box in the record's place. The box is loose
//     then, as is that of a new key. To the undo log, the key has been replaced. While that log is closed, a
//     field's value or a score of the same length is overwritten in the record instead.
//   - Reclaim turns loose boxes into records, in their former memory if the allocation class is the same, and takes
//     the boxes and workspaces back for reuse. Only the tables refer to a record after that.
//
// A value stays a box once it has been too large at a Reclaim, or has had expiring fields. So does a document of a
// search index, which holds it across units (Ref.Keep). While DB.Each or DigestInSteps has paused in a callback,
// Reclaim neither inlines nor frees anything.
//
// # Tables
//
// Keys, the index of keys with an expiry, large hashes, large sets and large sorted sets
// (which add a tree of the same records, in their order) use one kind of table:
// linear hashing over buckets of one cache line (7 slots and their one-byte
// tags; a full bucket chains to overflow buckets). The table grows and shrinks by
// one bucket at a time, so that no operation ever pays for a whole rehash and
// memory never doubles. The hash has a secret seed (HashSeed), so no client can construct
// collisions. A cursor is valid in every Keyspace with the same seed, whatever the size of its
// tables. CursorFormat recognizes the cursors of other seeds.
//
// All nodes use the same seed, from etcd, and a cursor of another seed restarts the scan. The hash function
// is our own, because hash/maphash accepts no such seed.
//
// The garbage collector does not scan the slots of a database's tables. So it does not see the boxes that
// they point to, and the database keeps those alive in a separate list (pins).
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
// listed and deleted without scanning the others. It still has one arena. A slot with many keys has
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
// A packed hash keeps its fields' expiry times in a separate list. A large hash keeps them in the fields'
// records, and indexes those by time. Each database orders such hashes by their earliest expiry, so expired
// fields are found without sampling. A hash without expiring fields has none of these structures.
//
// # Loading
//
// Keys from a file are built in their final form in a Batch, without access to the database, so that work can
// run on all CPUs. The database then inserts them serially. Memory latency dominates a lookup, so Take
// overlaps the lookups of several keys. DB.Expect allocates tables at their final size, and a Filler builds a
// large sorted set from ordered members without searching.
//
// # Streams
//
// A stream's entries are packed into blocks, which are listpacks in Redis's layout (stream_block.go). So
// blocks end where Redis's do, and are written to an RDB file unchanged. Ordered maps (ordered.go) hold the
// blocks by ID, the pending entries of each group and consumer, and the groups and consumers by name. Such a
// map is a list of runs of up to 128 elements, and a lookup is two binary searches. Pending entries contain
// no pointers.
//
// # Digests
//
// Keyspace.Digest is the exact logical state (database, key, type, value,
// absolute expiry of keys and fields; name and source of libraries) in 32 bytes, independent of order,
// encodings and process: the lane-wise sum modulo 2^64 of one SHA-256 per key. It guards against mistakes, not
// against adversaries. Keyspace.RedisDigest and DB.KeyRedisDigest are
// redis-server's DEBUG DIGEST and DEBUG DIGEST-VALUE. All three need data that does not change. A Checksum does not,
// and therefore every method that changes a value announces the change first (checksum_values.go).
// A structure that repeats or indexes data is in no digest, and needs an invariant in Audit instead.
package keyspace
