package engine

import (
	"github.com/redoubtdb/redoubt/data/acl"
	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/internal/mem/arena"
	"github.com/redoubtdb/redoubt/node/engine/stats"
	"github.com/redoubtdb/redoubt/node/pubsub/broker"
	"github.com/redoubtdb/redoubt/node/pubsub/tracking"
	"github.com/redoubtdb/redoubt/node/script/scripting"
	"github.com/redoubtdb/redoubt/wal"
)

// View is what an engine tells of itself at a moment, for INFO, MEMORY and metrics.
type View struct {
	command.Stats
	Commands       uint64 // that ran
	EntriesApplied uint64
	ErrorReplies   uint64
	Errors         map[string]uint64     // error replies by their first word
	Denied         map[acl.Reason]uint64 // see ACL LOG
	ByCommand      []stats.CommandView   // those that were called or refused, by name

	Role      Role
	Applied   wal.Position
	Executed  uint64 // the entry of the last unit
	Leaving   bool   // a planned hand-over has stopped writes
	Frozen    bool   // the data is being read and stands still
	Importing bool   // the shard follows other servers
	Blocked   int    // clients that wait for a key or the end of CLIENT PAUSE, or are held
	Waits     WaitsView
	WriteStop *keyspace.ExportStop // nil unless an export has stopped writes
	Expiry    stats.Expiry
	Watches   WatchesView

	Scripts   scripting.CacheView
	Functions scripting.LibrariesView
	PubSub    broker.Stats
	Caching   tracking.Stats

	MaxMemoryPolicy string

	Dataset int64 // bytes that keys and values take, and what finds them
	Arena   arena.Stats
	DBs     []DBView // those with keys
}

// WaitsView is what INFO tells of those who wait for keys.
type WaitsView struct {
	Keys      int // that somebody waits for
	AnyChange int // among them, where a deletion is of interest as well
	Timed     int // clients that wait for a time only
}

// WatchesView is how many clients WATCH, and how many keys.
type WatchesView struct{ Clients, Keys int }

// DBView is what INFO and MEMORY tell of a database.
type DBView struct {
	ID                        int
	Keys, Expires             int
	ExpiringHashes            int
	AvgTTL                    int64
	KeysMemory, ExpiresMemory int64 // of the tables that find them
}

// View looks at the engine, whose lock is held.
func (e *Engine) View() *View {
	v := &View{
		Stats: e.stats.Keyspace, Commands: e.stats.Commands, EntriesApplied: e.stats.EntriesApplied,
		ErrorReplies: e.stats.ErrorReplies, Errors: e.stats.Errors(), ByCommand: e.stats.ByCommand(), Denied: map[acl.Reason]uint64{},
		Role: e.role, Applied: e.applied, Executed: e.Executed(), Leaving: e.Leaving(), Frozen: e.Frozen() != nil,
		Blocked: len(e.waits.waiting) + len(e.pause.postponed) + e.Router.Held(),
		Waits:   e.waits.view(), Importing: e.Importing() && !e.ks.Import().IsExport(), WriteStop: e.ks.Import().ExportStop(), Expiry: e.stats.Expiry,
		MaxMemoryPolicy: e.evicting.policy.String(), Dataset: e.ks.MemoryUsed(), Arena: e.ks.ArenaStats(),
	}
	v.Scripts = e.scripts.cache.Local.View(e.ks.Scripts())
	v.Caching, v.PubSub = e.Tracker.Stats(), e.Broker.Subscribers.Stats()
	v.Watches.Keys = len(e.watched)
	if v.Watches.Keys > 0 {
		for s := range e.clients {
			v.Watches.Clients += min(1, len(s.watching))
		}
	}
	if e.scripts.lua != nil {
		v.Scripts.Held = e.scripts.lua.Held()
	}
	v.Functions = e.libraries().View(e.ks.Libraries())
	for _, r := range []acl.Reason{acl.DeniedAuth, acl.DeniedCommand, acl.DeniedKey, acl.DeniedChannel} {
		v.Denied[r] = e.Users.Log.Denied(r)
	}
	for i := range e.ks.NumDBs() {
		db := e.ks.DB(i)
		if db.Len() == 0 {
			continue
		}
		d := DBView{ID: i, Keys: db.Len(), Expires: db.Expires(), ExpiringHashes: db.ExpiringHashes(), AvgTTL: db.AvgTTL()}
		d.KeysMemory, d.ExpiresMemory = db.Overhead()
		v.DBs = append(v.DBs, d)
	}
	return v
}

// Publish keeps a view for those who ask while a slow command runs: nothing that it tells of
// changes then. Whoever looks at the engine regularly calls it.
func (e *Engine) Publish() *View {
	e.lock.Lock()
	v := e.View()
	e.lock.Unlock()
	e.shown.view.Store(v)
	return v
}

// ViewOf is the view for a command that tells of the engine: the present one, or if it runs
// Aside, the last that was published.
func ViewOf(x *command.Ctx) *View {
	s := SessionOf(x)
	if s.aside {
		return s.e.shown.view.Load()
	}
	return s.e.View()
}

// Use is how many commands have run, and how many bytes of data are outside of Go's heap.
func (e *Engine) Use() (commands uint64, arenas int64) {
	e.lock.Lock()
	defer e.lock.Unlock()
	return e.stats.Commands, e.ks.ArenaStats().Allocated
}
