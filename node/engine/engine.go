package engine

import (
	"iter"
	"log/slog"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/internal/config/autosnap"
	"github.com/redoubtdb/redoubt/internal/mem/large"
	"github.com/redoubtdb/redoubt/internal/sys/cadence"
	"github.com/redoubtdb/redoubt/internal/telemetry/audit"
	"github.com/redoubtdb/redoubt/internal/telemetry/insight"
	"github.com/redoubtdb/redoubt/node/auth/users"
	"github.com/redoubtdb/redoubt/node/engine/bulk"
	"github.com/redoubtdb/redoubt/node/engine/moves"
	"github.com/redoubtdb/redoubt/node/engine/stats"
	"github.com/redoubtdb/redoubt/node/engine/sumpoint"
	"github.com/redoubtdb/redoubt/node/pubsub/broker"
	"github.com/redoubtdb/redoubt/node/pubsub/push"
	"github.com/redoubtdb/redoubt/node/pubsub/tracking"
	"github.com/redoubtdb/redoubt/node/replica/acks"
	"github.com/redoubtdb/redoubt/node/replica/fresh"
	"github.com/redoubtdb/redoubt/node/routing"
	"github.com/redoubtdb/redoubt/node/search"
	"github.com/redoubtdb/redoubt/node/search/searchcmd"
	"github.com/redoubtdb/redoubt/relay/cluster"
	"github.com/redoubtdb/redoubt/wal"
	"github.com/redoubtdb/redoubt/wal/level"
)

// Config is what an engine is made of. The zero value does for one whose clients are no
// connections.
type Config struct {
	Table    *command.Table     // default: the commands on data and those of Rows
	Keyspace *keyspace.Keyspace // default: an empty one
	Clients  iter.Seq[*Session] // all who are connected, for commands about them; default: nobody
	Logger   *slog.Logger       // default: nothing is logged
	Audit    *audit.Log         // default: nothing is recorded
	Zone     string             // the availability zone that HELLO reports; default: none
	Clock    Clock              // default: the wall clock
	// Cluster is the source of the view in cluster mode, see Router.ViewChanged; nil: the node is standalone.
	Cluster cluster.Source
	Shard   int // the number of the node's shard
	// StoredReplyBudget replaces replyset.DefaultBudget, unless it is 0.
	StoredReplyBudget int
	// Host is what the engine is part of, for handlers of commands that are not of this package.
	Host any
}

// Engine runs commands one at a time: one lock, one serial history. It turns writes into
// units of the log and says which entry each reply has to wait for.
type Engine struct {
	Clock   Clock
	Limits  Limits
	Flow    Flow
	Health  Health
	Commits Commits
	Acks    acks.Tracker
	Replay  autosnap.ReplayMeter // of the writes that were executed or applied
	Users   *users.Registry
	Fresh   *fresh.Gate // of reads that must not be stale; somebody has to Run it

	Region     Region      // nil: the shard is in no pair; set before the first client
	Dismissing atomic.Bool // the region is a former primary that sends its clients away, see dismiss.go
	Kept       atomic.Bool // the data has uncommitted writes that a later term may commit, see kept.go
	Dialect    Dialect
	Activity   cadence.Activity // commands, applied entries, and background work that needs frequent timers

	ImplicitReadonly bool // replica-implicit-readonly; under the lock

	LoginKey   *LoginKey
	Resumables Resumables
	DataID     atomic.Uint64 // identifies the copy of the data in memory: each load draws a new one

	Search      *searchcmd.Commands // the FT commands of this node's clients
	SearchShard *searchcmd.Shard    // this shard's part in the FT commands of any node
	Broker      *broker.Broker      // pub/sub
	Notifier    broker.Notifier     // keyspace notifications
	Tracker     tracking.Tracker    // client-side caching

	table   *command.Table
	offered *command.Table // to clients: table without the commands that are disabled
	clients iter.Seq[*Session]
	log     *slog.Logger
	audit   auditing
	host    any
	zone    string

	lock          fairLock
	running       interruptible
	ks            *keyspace.Keyspace
	retired       []*keyspace.Keyspace // to be closed, see Release
	role          Role
	met           atomic.Bool  // there was a primary once, see MetPrimary
	applied       wal.Position // the last entry that was applied, or executed before it
	previousEpoch int64        // the one before the newest whose opening entry was applied
	replayer      *command.Replayer
	term          *term // set while role is Primary
	last          *lastWrite
	recent        recentWrites
	watched       watchTable
	waits         *waitTable
	pause         pausing
	frozen        frozen
	quarantined   bool           // see Quarantine
	Irreplaceable bool           // StepDown quarantines the data instead of dropping it
	Router        routing.Router // which slots are served here
	Moves         moves.Executor // of slots to and from this shard
	SumPoint      sumpoint.Point // starts the checksums of a verification
	evicting      evicting
	scripts       scripts
	importer      bulk.Importer
	restorer      bulk.Restorer
	indexes       search.Set
	builds        *searchcmd.Builds
	ctx           command.Ctx
	nested        []*command.Ctx // for commands inside of others, see Call
	depth         int
	stats         stats.Stats
	level         atomic.Int64 // of the shard, as last heard; 0: the first
	written       int64        // when the last unit was executed or applied, Unix milliseconds

	firstLoginEnd atomic.Int64 // no session has an earlier loginUntil; 0: none has any

	expiry     expiry
	monitors   map[*Session]struct{}
	acting     *Session   // whose command runs; nil: nobody's
	pushes     push.Queue // of the unit under way
	speaking   speaking
	frozenTime time.Time     // when the last script or transaction began
	inExec     bool          // the commands of a transaction run
	uses       *insight.Uses // nil: nobody asks which keys are hot

	newReplicaUntil time.Duration // since the start; see isNewReplica
	freshByDefault  bool
	logTime         int64 // when the last entry that a replica has was written, Unix milliseconds

	shown published

	// The unit being built, see beginUnit.
	unit       wal.Unit
	slots      []uint16
	everything bool
	wait       uint64
	admission  admission
	aborted    error // why the unit cannot finish; nil: it can
	readValues bool  // a command of the transaction or script has returned stored values
	undo       savepoint
}

// published is how an engine stands, for those who do not wait for its lock: a command may
// take its time.
type published struct {
	role    atomic.Uint32
	applied atomic.Uint64
	term    atomic.Pointer[term]
	view    atomic.Pointer[View]
}

// publish brings what others see up to date.
func (e *Engine) publish() {
	e.shown.role.Store(uint32(e.role))
	e.shown.applied.Store(e.applied.Seq)
	e.shown.term.Store(e.term)
	e.Fresh.Applied(e.applied.Seq)
	e.Router.ReleaseHeld() // the role may have changed
}

// New makes an engine, whose data is being loaded: see Adopt and Ready.
func New(cfg Config) *Engine {
	if cfg.Table == nil {
		cfg.Table = command.NewTable(command.Data(), Rows())
	}
	if cfg.Keyspace == nil {
		cfg.Keyspace = keyspace.New(keyspace.Config{InlineCollections: true})
	}
	if cfg.Clients == nil {
		cfg.Clients = func(func(*Session) bool) {}
	}
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	e := &Engine{
		LoginKey: newLoginKey(), Clock: cfg.Clock,

		table: cfg.Table, ks: cfg.Keyspace, clients: cfg.Clients, log: cfg.Logger, host: cfg.Host, zone: cfg.Zone,
		last: newLastWrite(), watched: watchTable{}, waits: newWaitTable(),
		stats: stats.New(cfg.Table),
	}
	e.offered = cfg.Table
	e.audit = newAuditing(cfg.Audit, cfg.Table)
	e.Limits.init()
	e.Flow = newFlow(e)
	e.Fresh = fresh.NewGate()
	e.evicting.init()
	e.Users = users.New(cfg.Table, cfg.Logger)
	e.frozen.over.L = &e.lock
	e.ctx.Listener = e
	e.ctx.Stats = &e.stats.Keyspace
	e.initScripts()
	e.Router = newRouter(e, cfg)
	e.Moves = newMoves(e, cfg.Shard)
	e.SumPoint = newSumPoint(e)
	e.importer, e.restorer = newImporter(e), newRestorer(e, cfg.Shard)
	e.initSearch()
	e.Broker, e.Notifier = newBroker(e)
	e.Tracker = newTracker(e)
	e.Resumables = newResumables(e, cfg.StoredReplyBudget)
	e.Resumables.beginTerm()
	e.adopt(cfg.Keyspace, wal.Position{})
	return e
}

// Of is the engine that runs a command, and Host what it is part of.
func Of(x *command.Ctx) *Engine { return SessionOf(x).e }

// Host is Config.Host.
func (e *Engine) Host() any { return e.host }

// Table is the commands that the engine knows.
func (e *Engine) Table() *command.Table { return e.table }

// Started is when the engine was made.
func (e *Engine) Started() time.Time { return e.stats.Started }

// Role is what the node is to its shard. It does not wait for the lock.
func (e *Engine) Role() Role { return Role(e.shown.role.Load()) }

// AppliedSeq is the last entry that was applied. It does not wait for the lock.
func (e *Engine) AppliedSeq() uint64 { return e.shown.applied.Load() }

// Keyspace is the data. The lock is held.
func (e *Engine) Keyspace() *keyspace.Keyspace { return e.ks }

// Adopt replaces the data with ks, the state after position p. The lock is held.
func (e *Engine) Adopt(ks *keyspace.Keyspace, p wal.Position) {
	if e.applied.Seq != 0 {
		e.Broker.Subscribers.CloseAll() // the entries in between cause no keyspace notifications
	}
	e.adopt(ks, p)
	e.sendPushes()
}

func (e *Engine) adopt(ks *keyspace.Keyspace, p wal.Position) {
	e.thaw()
	e.Moves.CloseComparisons()
	e.SumPoint.Reset()
	e.retire(ks)
	e.ks, e.quarantined = ks, false
	e.DataID.Store(rand.Uint64())
	e.scripts.cache.Attach(ks)
	ks.Config().LFU = e.evicting.policy.LFU()
	e.evicting.picker.Forget()
	e.Notifier.HookKeyspace()
	e.applied = p
	e.recent.reset(LogPoint{p.Epoch, e.Executed()})
	e.publish()
	e.Broker.Stream.Applied(e.applied.Seq)
	e.indexes.Attach(ks)
	e.replayer = command.NewReplayer(e.table, ks, e)
	e.replayer.Migrated = indexListener{&e.indexes}
	e.watched.touchAll()
	e.Tracker.InvalidateAll()
	e.unblockAll()
	e.Router.DeriveSlots()
}

// ReplaceData is Adopt for a command that has built the same data anew. Its unit must have changed
// nothing, see Unwritten.
func (e *Engine) ReplaceData(x *command.Ctx, ks *keyspace.Keyspace) {
	if e.undo.open {
		e.undo.commitData(e)
		defer e.undo.beginData(e)
	}
	e.adopt(ks, e.applied)
	x.KS = ks
}

// Unwritten tells whether the unit under way has changed nothing yet.
func (e *Engine) Unwritten() bool { return e.unit.Empty() }

// Ready lets reads in, once the data has caught up with the log.
func (e *Engine) Ready() {
	e.lock.Lock()
	defer e.lock.Unlock()
	if e.role == Loading {
		e.becomeReplica()
		e.publish()
	}
}

// MetPrimary says that the shard has a primary. From then on the node answers PING, also while it
// loads its data again: it is started, and what it is good for will pass. The lock is not needed.
func (e *Engine) MetPrimary() { e.met.Store(true) }

// Position is the place in the log that the data is at.
func (e *Engine) Position() wal.Position {
	e.lock.Lock()
	defer e.lock.Unlock()
	return e.applied
}

// Apply replays one entry of the log on a replica or in a Standby term, as a whole.
func (e *Engine) Apply(entry *wal.Entry) error {
	e.Activity.Note()
	var units *largeUnits
	if len(entry.Payload) >= large.From {
		var err error
		if units, err = e.readLarge(entry); err != nil {
			return err
		}
		defer units.release()
		e.prepareUnits(units.units)
	}
	e.lock.Lock()
	defer e.lock.Unlock()
	if e.scripts.slow != nil {
		e.scripts.slow.stop = ErrInterrupted // it only reads here, and the log must not wait for long
		e.awaitScript()
	}
	if entry.Kind == wal.KindEffects {
		e.awaitThaw()
	}
	if units == nil || units.after != e.applied {
		if err := e.applied.Check(entry); err != nil {
			return err
		}
	}
	e.SumPoint.Check()
	e.written, e.logTime = entry.Time, entry.Time
	e.ks.SetTime(entry.Time)
	if entry.Kind == wal.KindEffects {
		e.slots = e.slots[:0]
		apply := func(unit []wal.Effect) error {
			e.recent.begin()
			defer e.recent.logged(entry.Seq)
			return e.replayer.Apply(unit)
		}
		ownership, events, began := e.ks.Ownership(), e.ks.NotifyOverride(), time.Now()
		if err := units.each(entry.Payload, apply); err != nil {
			e.SumPoint.Tear()
			Quarantine(e) // no client may see a part of the entry
			return err
		}
		e.Replay.Add(time.Since(began))
		e.Replay.Logged(entry.Seq)
		e.scripts.cache.FollowFlush()
		e.indexes.Update()
		e.slotsChanged(ownership)
		if e.term.readOnly() && e.ks.NotifyOverride() != events {
			e.Notifier.Inherit()
		}
	}
	if entry.Kind == wal.KindEpochOpened {
		e.previousEpoch = e.applied.Epoch
		e.recent.opened(LogPoint{entry.Epoch, entry.Seq})
	}
	e.HeardLevel(entry.Level)
	e.applied = entry.Position()
	e.shown.applied.Store(entry.Seq)
	if e.term.readOnly() {
		e.term.executed = entry.Seq
		e.Commits.Commit(entry.Seq)
	}
	e.Fresh.Applied(entry.Seq)
	e.stats.EntriesApplied++
	e.sendPushes()
	e.Broker.Stream.Applied(e.applied.Seq)
	if len(e.waits.ready) == 0 {
		return nil
	}
	e.beginBatch(time.Now())
	_, err := e.serveBlocked()
	return err
}

// HeardLevel takes the shard's level, which only rises. Who hears of it late writes what
// older nodes read, too.
func (e *Engine) HeardLevel(at int) {
	for {
		was := e.level.Load()
		if int64(at) <= was || e.level.CompareAndSwap(was, int64(at)) {
			return
		}
	}
}

// Level is the level that is written. The node raises the shard to level.Oldest before it serves.
func (e *Engine) Level() int { return max(level.Oldest, int(e.level.Load())) }

// WrittenAt is when the last unit was executed or applied; zero when none was since the data
// was loaded. The lock is held.
func (e *Engine) WrittenAt() time.Time {
	if e.written == 0 {
		return time.Time{}
	}
	return time.UnixMilli(e.written)
}

// Applied is Position with the lock held.
func (e *Engine) Applied() wal.Position { return e.applied }
