package engine

import (
	"math/rand/v2"
	"time"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/internal/telemetry/insight"
	"github.com/redoubtdb/redoubt/node/engine/stats"
)

// What observers are told, see package insight. Like INFO it is statistics, and waits for no commit.

// Tally is what has run so far, and what data there is.
type Tally struct {
	command.Stats
	Commands, Errors uint64
	Calls            map[string]uint64 // by command
	Took             stats.Timings
	DataBytes        int64
	Keys             int
	Indexes          []insight.Index
}

// Tally takes the lock and counts.
func (e *Engine) Tally() *Tally {
	e.lock.Lock()
	defer e.lock.Unlock()
	return &Tally{
		Stats: e.stats.Keyspace, Commands: e.stats.Commands, Errors: e.stats.ErrorReplies, Calls: e.stats.Calls(),
		Took: e.stats.Timings(), DataBytes: e.ks.MemoryUsed(), Keys: e.ks.Len(), Indexes: e.indexes.Summaries(),
	}
}

// CountUses has the use of keys counted in next from now on, or with nil not at all, and returns
// where it was counted so far. It takes the lock.
func (e *Engine) CountUses(next *insight.Uses) (last *insight.Uses) {
	e.lock.Lock()
	defer e.lock.Unlock()
	last, e.uses = e.uses, next
	return last
}

// noteUse counts a command that is in the sample. Of several keys one stands for all.
func (e *Engine) noteUse(db int, cmd *command.Command, args [][]byte) {
	weight := e.uses.Take()
	if cmd.Flags&(command.RunScript|command.RunFunction) != 0 {
		return // what it calls is counted
	}
	keys, _ := cmd.AppendKeys(nil, args)
	if len(keys) == 0 {
		return
	}
	if k := keys[rand.IntN(len(keys))]; k.Flags&command.KeyNot == 0 {
		e.uses.Add(db, args[k.Index], cmd.Flags&command.Write != 0, weight*len(keys))
	}
}

// SlowCommands returns the end of the slow log; nil: the lock was not to be had in time.
func (e *Engine) SlowCommands(within time.Duration) *insight.Keys {
	if !e.lock.within(within) {
		return nil
	}
	defer e.lock.Unlock()
	return e.stats.Slowlog.Report()
}

// searchStep is about how many keys are looked at under one hold of the lock.
const searchStep = 256

// Search is a search for the largest keys with its place. The zero value is at the beginning.
type Search struct {
	insight.Search
	db     int
	cursor uint64
}

// Advance takes a search that has not ended a step further, and returns how long it held the lock. It
// reads no values, and changes nothing that eviction goes by.
func (e *Engine) Advance(s *Search) time.Duration {
	e.lock.Lock()
	defer e.lock.Unlock()
	now := time.Now()
	switch {
	case e.role == Loading:
		*s = Search{}
		return 0
	case e.scripts.slow != nil:
		return 0
	}
	for s.db < e.ks.NumDBs() && e.ks.DB(s.db).Len() == 0 {
		s.db, s.cursor = s.db+1, 0
	}
	if s.db >= e.ks.NumDBs() {
		s.Ended = now.UTC()
		return 0
	}
	s.cursor = e.ks.DB(s.db).Scan(s.cursor, searchStep, func(key []byte, ref keyspace.Ref) {
		if size := ref.MemoryUsed(); s.Meet(size) {
			k := insight.LargeKey{DB: s.db, Type: ref.Type().String(), Bytes: size}
			if ref.Type() != keyspace.TypeString {
				k.Elements = ref.Object().Len()
			}
			s.Add(key, k)
		}
	})
	if s.cursor == 0 {
		s.db++
	}
	return time.Since(now)
}
