package engine

import "github.com/redoubtdb/redoubt/node/script/scripting"

// The engine's side of scripting.Store.

func newScriptStore(e *Engine) scripting.Store {
	return scripting.NewStore(scripting.StoreEnv{
		MayLogState: e.mayLogState, LogState: e.logState,
		Changed: func(sha string) { e.slots = append(e.slots, e.last.slot([]byte(sha))) },
		Flushed: func() { e.scripts.lua = nil },
	})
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
	s.pin(sha, int64(len(source)))
	if wasLogged := e.scripts.cache.Retain(sha, source); wasLogged {
		e.readScript(sha)
	}
}

// flushScripts is SCRIPT FLUSH. A replica cannot change the logged part and leaves it.
func (e *Engine) flushScripts() error {
	if e.term.logs() && e.ks.Scripts().Len() > 0 {
		if err := e.MayWrite(0); err != nil {
			return err
		}
		e.scripts.cache.FlushLogged()
		e.everything = true
	}
	e.WaitForAll()
	e.scripts.cache.FlushLocal()
	return nil
}
