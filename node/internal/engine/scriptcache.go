package engine

import (
	"github.com/redoubtdb/redoubt/node/command"
	"github.com/redoubtdb/redoubt/node/internal/script"
	"github.com/redoubtdb/redoubt/node/internal/scripting"
)

// The script cache has two parts. The logged part is shard state (Keyspace.Scripts): every later
// primary has it, and only the primary changes it. The local part holds what this node has
// compiled, including scripts that it could not log: on a replica, below level.Scripts, or while
// the log is full. A primary logs such a script when it is next used.

const errNoScript command.Error = "NOSCRIPT No matching script. Please use EVAL."

// scriptSource returns the source of a cached script.
func (e *Engine) scriptSource(sha string) (source string, ok bool) {
	if sc := e.scripts.cache.Get(sha); sc != nil {
		return sc.Source, true
	}
	return e.ks.Scripts().Get(sha)
}

// scriptBySHA returns a cached script, which it compiles if only the logged part has it.
func (e *Engine) scriptBySHA(arg []byte) (*script.Script, error) {
	sha := scripting.Name(arg)
	if sc := e.scripts.cache.Get(sha); sc != nil {
		return sc, nil
	}
	source, ok := e.ks.Scripts().Get(sha)
	if !ok {
		e.readScript(sha)
		return nil, errNoScript
	}
	return e.scripts.cache.Compile(source)
}

// readScript makes the unit's reply wait until the last change of a script's presence is committed.
func (e *Engine) readScript(sha string) {
	if t := e.term; t != nil && t.executed > t.Committed() {
		e.wait = max(e.wait, e.last.of([]byte(sha)))
	}
}

// retainScript notes that the client now counts on the cache having a script: it pins the script,
// and logs it if that is possible.
func (e *Engine) retainScript(s *Session, sha, source string) {
	if e.aborted != nil {
		return
	}
	e.scripts.cache.Use(sha)
	s.pin(sha, int64(len(source)))
	if e.ks.Scripts().Use(sha) {
		e.readScript(sha)
		return
	}
	if e.mayLogState(int64(len(source))) {
		e.ks.Scripts().Put(sha, source)
		e.logState(command.EffectAddScript, source)
		e.slots = append(e.slots, e.last.slot([]byte(sha)))
		e.scripts.logged = true
	}
}

// trimScripts evicts scripts at the end of a unit, so that none disappears within a transaction.
func (e *Engine) trimScripts() {
	e.scripts.cache.Trim(e.ks.Scripts())
	if !e.scripts.logged {
		return
	}
	e.scripts.logged = false
	for _, sha := range e.scripts.cache.TrimLogged(e.ks.Scripts()) {
		e.logState(command.EffectEvictScript, sha)
		e.slots = append(e.slots, e.last.slot([]byte(sha)))
	}
}

// flushScripts is SCRIPT FLUSH. A replica cannot change the logged part and leaves it.
func (e *Engine) flushScripts() error {
	if logged := e.ks.Scripts(); e.term != nil && logged.Len() > 0 {
		if err := e.MayWrite(0); err != nil {
			return err
		}
		logged.Clear()
		e.logState(command.EffectFlushScripts)
		e.everything = true
	}
	e.WaitForAll()
	e.forgetScripts()
	return nil
}

// followScriptFlush empties the local part if an applied entry has flushed the logged one.
func (e *Engine) followScriptFlush() {
	if e.scripts.clears != e.ks.Scripts().Clears() {
		e.forgetScripts()
	}
}

func (e *Engine) forgetScripts() {
	e.scripts.cache.Clear()
	e.scripts.clears = e.ks.Scripts().Clears()
	e.scripts.lua = nil
}
