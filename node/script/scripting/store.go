package scripting

import (
	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/node/script"
)

// ErrNoScript is the reply for a SHA-1 that is not cached.
const ErrNoScript command.Error = "NOSCRIPT No matching script. Please use EVAL."

// StoreEnv is what a Store needs from the engine. Running a script that is already logged does not use it.
type StoreEnv struct {
	// MayLogState reports whether the current unit may log size bytes of shard state, and LogState logs an effect.
	MayLogState func(size int64) bool
	LogState    func(effect string, args ...string)
	// Changed is called when the current unit adds a script to the logged part, or evicts one.
	Changed func(sha string)
	// Flushed is called when the local part has been emptied.
	Flushed func()
}

// Store is the script cache as clients see it. It has two parts. The logged part is shard state
// (Keyspace.Scripts): every later primary has it, and only the primary changes it. The local part holds what this
// node has compiled, including scripts that it could not log: on a replica, or while
// the log is full. A primary logs such a script when it is next used.
type Store struct {
	Local Cache

	env    StoreEnv
	ks     *keyspace.Keyspace
	clears uint64 // of the logged part, when it was last looked at
	grown  bool   // the current unit has added to the logged part
}

// NewStore returns an empty store. Attach must be called before it is used.
func NewStore(env StoreEnv) Store {
	s := Store{env: env}
	s.Local.Clear()
	return s
}

// Attach takes the logged part from ks, which replaces the node's data. The local part is kept.
func (s *Store) Attach(ks *keyspace.Keyspace) { s.ks, s.clears = ks, ks.Scripts().Clears() }

// Source returns the source of a cached script.
func (s *Store) Source(sha string) (source string, ok bool) {
	if source, ok := s.Local.order.Get(sha); ok {
		return source, true
	}
	return s.ks.Scripts().Get(sha)
}

// BySHA returns a cached script, which it compiles if only its source is kept, or ErrNoScript.
func (s *Store) BySHA(arg []byte) (*script.Script, error) {
	sha := Name(arg)
	if sc := s.Local.Get(sha); sc != nil {
		return sc, nil
	}
	source, ok := s.Source(sha)
	if !ok {
		return nil, ErrNoScript
	}
	return s.Local.Compile(source)
}

// Retain marks a script as recently used, and logs it if that is needed and possible. It reports whether the
// script was logged before.
func (s *Store) Retain(sha, source string) (wasLogged bool) {
	s.Local.Use(sha)
	if s.ks.Scripts().Use(sha) {
		return true
	}
	if s.env.MayLogState(int64(len(source))) {
		s.ks.Scripts().Put(sha, source)
		s.env.LogState(command.EffectAddScript, source)
		s.env.Changed(sha)
		s.grown = true
	}
	return false
}

// Trim evicts scripts. It is called at the end of a unit, so that none disappears within a transaction.
func (s *Store) Trim() {
	if s.grown {
		s.Local.leaveToLog(s.ks.Scripts())
	}
	s.Local.Trim(s.ks.Scripts())
	if !s.grown {
		return
	}
	s.grown = false
	for _, sha := range s.Local.TrimLogged(s.ks.Scripts()) {
		s.env.LogState(command.EffectEvictScript, sha)
		s.env.Changed(sha)
	}
}

// FlushLogged empties the logged part. The current unit must be admitted to write.
func (s *Store) FlushLogged() {
	s.ks.Scripts().Clear()
	s.env.LogState(command.EffectFlushScripts)
}

// FlushLocal empties the local part and releases all pins.
func (s *Store) FlushLocal() {
	s.Local.Clear()
	s.clears = s.ks.Scripts().Clears()
	s.env.Flushed()
}

// FollowFlush empties the local part if an applied entry has flushed the logged one.
func (s *Store) FollowFlush() {
	if s.clears != s.ks.Scripts().Clears() {
		s.FlushLocal()
	}
}

// Begin starts a unit that ends with Commit or Rollback.
func (s *Store) Begin() { s.Local.Begin() }

// Commit keeps the changes since Begin.
func (s *Store) Commit() { s.Local.Commit() }

// Rollback undoes the changes since Begin. The keyspace must have rolled back the logged part before.
func (s *Store) Rollback() {
	s.Local.Rollback()
	s.clears, s.grown = s.ks.Scripts().Clears(), false
}
