package keyspace

import (
	"cmp"
	"errors"
	"runtime"
	"sync/atomic"

	"github.com/redoubtdb/redoubt/data/library"
	"github.com/redoubtdb/redoubt/internal/mem/arena"
	"github.com/redoubtdb/redoubt/internal/mem/heapmove"
)

// ErrWrongType says that a key holds a value of another type than asked for.
var ErrWrongType = errors.New("keyspace: wrong type")

// NoExpire is the expiry of a key that has none.
const NoExpire int64 = -1

// Type is the type of a value. The numbers are Redis's, DEBUG DIGEST mixes them in.
type Type uint8

// The types of Redis.
const (
	TypeString Type = 0
	TypeList   Type = 1
	TypeSet    Type = 2
	TypeZSet   Type = 3
	TypeHash   Type = 4
	TypeStream Type = 6
)

// String is the answer of the TYPE command.
func (t Type) String() string {
	switch t {
	case TypeString:
		return "string"
	case TypeList:
		return "list"
	case TypeSet:
		return "set"
	case TypeZSet:
		return "zset"
	case TypeHash:
		return "hash"
	case TypeStream:
		return "stream"
	case TypeJSON:
		return JSONTypeName
	}
	return "unknown"
}

// Defaults of Config, those of redis-server 7.2.
const (
	DefaultDatabases              = 16
	DefaultHashMaxListpackEntries = 512
	DefaultHashMaxListpackValue   = 64
	DefaultSetMaxIntsetEntries    = 512
	DefaultSetMaxListpackEntries  = 128
	DefaultSetMaxListpackValue    = 64
	DefaultListMaxListpackSize    = -2
	DefaultZSetMaxListpackEntries = 128
	DefaultZSetMaxListpackValue   = 64
	DefaultHLLSparseMaxBytes      = 3000
	DefaultStreamNodeMaxBytes     = 4096
	DefaultStreamNodeMaxEntries   = 100
	DefaultLFULogFactor           = 10
	DefaultLFUDecayTime           = 1
)

// Config are the settings of a Keyspace, named as in redis.conf.
type Config struct {
	// HashMaxListpackEntries and HashMaxListpackValue (bytes) bound the compact
	// form of a hash; beyond either it becomes a hash table and stays one.
	HashMaxListpackEntries int
	HashMaxListpackValue   int
	// SetMaxIntsetEntries bounds the intset form of a set of integers,
	// SetMaxListpackEntries and SetMaxListpackValue (bytes) the listpack form of
	// any other.
	SetMaxIntsetEntries   int
	SetMaxListpackEntries int
	SetMaxListpackValue   int
	// ListMaxListpackSize bounds the runs that a list consists of: a number of
	// elements, or from -1 to -5 a size of 4, 8, 16, 32 or 64 KiB.
	ListMaxListpackSize int
	// ZSetMaxListpackEntries and ZSetMaxListpackValue (bytes of a member) bound the
	// compact form of a sorted set in the same way.
	ZSetMaxListpackEntries int
	ZSetMaxListpackValue   int
	// HLLSparseMaxBytes is the length of string beyond which a sparse HyperLogLog becomes
	// dense.
	HLLSparseMaxBytes int
	// StreamNodeMaxBytes and StreamNodeMaxEntries bound the blocks of a stream; zero is
	// no limit.
	StreamNodeMaxBytes   int
	StreamNodeMaxEntries int
	// LFU: it is counted how often keys are used, rather than kept when they were used last.
	// LFULogFactor says how much harder the count grows the higher it is, LFUDecayTime after
	// how many minutes without use it falls by one (0: it does not). See usage.go.
	LFU          bool
	LFULogFactor int
	LFUDecayTime int
	// Databases is fixed once the Keyspace is made.
	Databases int
	// Grows: there are as many databases as the data asks for, see Has. It is for programs
	// that read what nodes have written and are not told how many those have.
	Grows bool
	// Slots keeps the keys by hash slot, for cluster mode. It is fixed once the Keyspace is made.
	Slots bool
	// HashSeed decides the order of scans. It is fixed once the Keyspace has data.
	HashSeed *HashSeed
	// InlineCollections stores small collections and JSON documents outside the Go heap. In return, an
	// Object that is or was in a database is valid only until the next Reclaim (but see Ref.Keep), and only
	// Lookup and the ForWrite methods return one that may be changed. It is fixed once the Keyspace has data.
	InlineCollections bool
	// Pager, unless nil, keeps most of each large list and stream. It is fixed once the Keyspace has data.
	Pager Pager

	defaulted bool // a limit of zero was set on purpose
}

func (c *Config) setDefaultLimits() {
	c.HashMaxListpackEntries = cmp.Or(c.HashMaxListpackEntries, DefaultHashMaxListpackEntries)
	c.HashMaxListpackValue = cmp.Or(c.HashMaxListpackValue, DefaultHashMaxListpackValue)
	c.SetMaxIntsetEntries = cmp.Or(c.SetMaxIntsetEntries, DefaultSetMaxIntsetEntries)
	c.SetMaxListpackEntries = cmp.Or(c.SetMaxListpackEntries, DefaultSetMaxListpackEntries)
	c.SetMaxListpackValue = cmp.Or(c.SetMaxListpackValue, DefaultSetMaxListpackValue)
	c.ListMaxListpackSize = cmp.Or(c.ListMaxListpackSize, DefaultListMaxListpackSize)
	c.ZSetMaxListpackEntries = cmp.Or(c.ZSetMaxListpackEntries, DefaultZSetMaxListpackEntries)
	c.ZSetMaxListpackValue = cmp.Or(c.ZSetMaxListpackValue, DefaultZSetMaxListpackValue)
	c.HLLSparseMaxBytes = cmp.Or(c.HLLSparseMaxBytes, DefaultHLLSparseMaxBytes)
	c.StreamNodeMaxBytes = cmp.Or(c.StreamNodeMaxBytes, DefaultStreamNodeMaxBytes)
	c.StreamNodeMaxEntries = cmp.Or(c.StreamNodeMaxEntries, DefaultStreamNodeMaxEntries)
	c.defaulted = true
}

// maxGrown bounds the databases of a Keyspace that grows: a damaged number must not take
// all memory.
const maxGrown = 1 << 20

// Keyspace is the data of one node. See the package comment for its rules.
type Keyspace struct {
	cfg Config // first, see Config.keyspace
	// recording is undo while that is open, else nil.
	recording, undo *Undo
	dbs             []*DB
	// detached accounts for objects that are in no database.
	detached  account
	libraries library.Set
	importing Import
	shard     shardState
	// bySlot is Config.Slots, or that something has needed the keys by slot since.
	bySlot bool
	exempt *exemptSlots
	// pool is the memory of the databases' arenas. It does not refer to the Keyspace.
	pool    *arena.Pool
	handles handles
	// walks counts the running passes over all keys, if collections are inline. A pass may pause while other units read.
	walks atomic.Int32
	// seconds and minutes are the time, as usage has it, see SetTime.
	seconds, minutes uint32

	indexes     Indexes
	indexMemory int64

	readers map[*box]valueReader // of the values that checksums are reading

	// Added, if set, hears of every key that comes to a numbered database. key is valid during the call.
	Added func(db int, key []byte)
	// BeforeChange, if set, hears WillChange. A running search uses it to keep the value that it has seen.
	BeforeChange func(key []byte, o Object)
	// Defragmented, if set, hears of each Object that DefragmentHeap has visited. A caller of Ref.Keep must replace old
	// by moved. They are the same while BeforeChange is set.
	Defragmented func(m *heapmove.Mover, db int, key string, old, moved Object)
}

// New returns an empty Keyspace. Zero fields of cfg take their defaults, but for those of LFU.
// A copy of another Keyspace's Config keeps its limits, including those of zero.
func New(cfg Config) *Keyspace {
	if cfg.Databases <= 0 {
		cfg.Databases = DefaultDatabases
	}
	if !cfg.defaulted {
		cfg.setDefaultLimits()
	}
	ks := &Keyspace{cfg: cfg, bySlot: cfg.Slots, pool: &arena.Pool{}}
	// The cleanup can start during a call on the pool, unless the caller keeps ks alive until that call returns.
	runtime.AddCleanup(ks, (*arena.Pool).Close, ks.pool)
	ks.detached.cfg = &ks.cfg
	ks.dbs = make([]*DB, cfg.Databases)
	for i := range ks.dbs {
		ks.dbs[i] = ks.newNumbered(i)
	}
	return ks
}

// Config is the live configuration: the limits may be changed through it (also to
// zero, which turns the compact form off) and hold for later writes.
func (ks *Keyspace) Config() *Config { return &ks.cfg }

// NumDBs is the number of databases.
func (ks *Keyspace) NumDBs() int { return len(ks.dbs) }

// Has reports whether there is a database i. A Keyspace that grows has it from then on.
func (ks *Keyspace) Has(i int) bool {
	if ks.cfg.Grows && i < maxGrown {
		for len(ks.dbs) <= i {
			ks.dbs = append(ks.dbs, ks.newNumbered(len(ks.dbs)))
		}
	}
	return i >= 0 && i < len(ks.dbs)
}

func (ks *Keyspace) newNumbered(i int) *DB { return &DB{id: i, ks: ks, store: ks.newStore()} }

// DB returns database i; i must be in [0, NumDBs). The pointer stays good for the
// life of the Keyspace, through FlushAll and Swap.
func (ks *Keyspace) DB(i int) *DB { return ks.dbs[i] }

// NewDB returns an empty database that is none of the numbered ones: a place to
// build a value that may turn out to be no good, and to Move it from. What it holds is
// in no digest and not in MemoryUsed, and all of it is in Go's heap.
func (ks *Keyspace) NewDB() *DB { return &DB{id: -1, ks: ks, store: ks.newHeapStore()} }

// Swap exchanges the contents of databases i and j in constant time (SWAPDB).
func (ks *Keyspace) Swap(i, j int) {
	if u := ks.recording; u != nil {
		u.add(func() { ks.Swap(i, j) }, 0)
	}
	a, b := ks.dbs[i], ks.dbs[j]
	a.store, b.store = b.store, a.store
}

// Libraries are the function libraries, which belong to no database: FlushAll leaves them.
func (ks *Keyspace) Libraries() *library.Set { return &ks.libraries }

// FlushAll is DB.Flush of every database.
func (ks *Keyspace) FlushAll() {
	for _, db := range ks.dbs {
		db.Flush()
	}
}

// Len is the number of keys of all databases.
func (ks *Keyspace) Len() int {
	n := 0
	for _, db := range ks.dbs {
		n += db.Len()
	}
	return n
}

// Reclaim makes the memory of records that were deleted or replaced before usable
// again. Nobody may hold a slice of one any more: see the package comment.
func (ks *Keyspace) Reclaim() {
	if ks.recording != nil {
		return
	}
	walking := ks.walks.Load() > 0
	if len(ks.handles.lent)+len(ks.handles.stores) > 0 {
		ks.handles.reclaim(walking)
	}
	if !walking {
		ks.pool.Reclaim()
		runtime.KeepAlive(ks)
	}
}

// Surplus takes up to most bytes of memory that is not used any more out of the
// Keyspace, to be given back to the system without the lock.
func (ks *Keyspace) Surplus(most int64) arena.Surplus {
	defer runtime.KeepAlive(ks)
	return ks.pool.Surplus(most)
}

// ArenaStats are the sizes of the memory outside of Go's heap.
func (ks *Keyspace) ArenaStats() arena.Stats {
	defer runtime.KeepAlive(ks)
	return ks.pool.Stats()
}

// Close empties the Keyspace, libraries included, and gives the memory outside of Go's
// heap back to the system, which otherwise happens some time after the Keyspace has
// become unreachable.
// Nobody may hold a slice of a record any more. It is idempotent, and the
// Keyspace can be filled again.
func (ks *Keyspace) Close() {
	if u := ks.recording; u != nil {
		u.Commit()
	}
	ks.setExempt(nil)
	ks.FlushAll()
	ks.libraries.Clear()
	ks.importing = nil
	ks.shard = shardState{}
	ks.indexes, ks.indexMemory = Indexes{}, 0
	ks.handles = handles{}
	ks.pool.Close()
	runtime.KeepAlive(ks)
}

// MemoryUsed estimates the bytes that keys, values, tables, libraries and indexes occupy, in
// allocation classes of the arena and the Go heap. It is kept up to date by every change and
// costs nothing to ask (INFO used_memory_dataset).
func (ks *Keyspace) MemoryUsed() int64 {
	n := ks.libraries.Bytes() + ks.indexMemory
	for _, db := range ks.dbs {
		n += db.MemoryUsed()
	}
	return n
}

// NewHash returns an empty hash that is in no database yet; see DB.SetObject.
func (ks *Keyspace) NewHash() *Hash { return newHash(&ks.detached) }

// NewSet returns an empty set that is in no database yet; see DB.SetObject.
func (ks *Keyspace) NewSet() *Set { return newSet(&ks.detached) }

// NewList returns an empty list that is in no database yet; see DB.SetObject.
func (ks *Keyspace) NewList() *List { return newList(&ks.detached) }

// NewZSet returns an empty sorted set that is in no database yet; see DB.SetObject.
func (ks *Keyspace) NewZSet() *ZSet { return newZSet(&ks.detached) }

// NewStream returns an empty stream that is in no database yet; see DB.SetObject.
func (ks *Keyspace) NewStream() *Stream { return newStream(&ks.detached) }
