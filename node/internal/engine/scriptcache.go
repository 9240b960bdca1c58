package engine

import (
	"bytes"

	"github.com/redoubtdb/redoubt/internal/storage/scriptset"
	"github.com/redoubtdb/redoubt/node/command"
	"github.com/redoubtdb/redoubt/node/internal/script"
)

// The script cache has two parts. The logged part is shard state (Keyspace.Scripts): every later
// primary has it, and only the primary changes it. The local part holds what this node has
// compiled, including scripts that it could not log: on a replica, below level.Scripts, or while
// the log is full. A primary logs such a script when it is next used.

// maxScriptBytes bounds the source in each part. The least recently used script is evicted first.
const maxScriptBytes = 16 << 20

const errNoScript command.Error = "NOSCRIPT No matching script. Please use EVAL."

// scriptCache is the local part of the script cache.
type scriptCache struct {
	local    scriptset.Set
	compiled map[string]*script.Script // has the keys of local
	pins     *pinTable
	clears   uint64 // of the logged part, when it was last looked at
	grown    bool   // the local part has grown in the unit under way
	logged   bool   // so has the logged part
	evicted  uint64
}

// clear empties the local part and releases all pins.
func (c *scriptCache) clear() {
	c.local.Clear()
	c.compiled, c.pins = map[string]*script.Script{}, newPinTable()
}

// scriptName is the name of a script as the cache has it; "" if arg cannot be one.
func scriptName(arg []byte) string {
	if len(arg) != scriptset.SHALen {
		return ""
	}
	if bytes.ContainsAny(arg, "ABCDEF") {
		arg = bytes.ToLower(arg)
	}
	return string(arg)
}

// scriptSource returns the source of a cached script.
func (e *Engine) scriptSource(sha string) (source string, ok bool) {
	if source, ok = e.scripts.cache.local.Get(sha); ok {
		return source, true
	}
	return e.ks.Scripts().Get(sha)
}

// scriptBySHA returns a cached script, which it compiles if only the logged part has it.
func (e *Engine) scriptBySHA(arg []byte) (*script.Script, error) {
	sha := scriptName(arg)
	if sc := e.scripts.cache.compiled[sha]; sc != nil {
		return sc, nil
	}
	source, ok := e.ks.Scripts().Get(sha)
	if !ok {
		e.readScript(sha)
		return nil, errNoScript
	}
	return e.scripts.cache.compile(source)
}

// scriptBySource returns the script of a source, which it compiles if it is new to this node.
func (e *Engine) scriptBySource(source []byte) (*script.Script, error) {
	if sc := e.scripts.cache.compiled[scriptset.Sum(source)]; sc != nil {
		return sc, nil
	}
	return e.scripts.cache.compile(string(source))
}

func (c *scriptCache) compile(source string) (*script.Script, error) {
	sc, err := script.Compile(source)
	if err != nil {
		return nil, command.Error("ERR " + err.Error())
	}
	c.local.Put(sc.SHA, sc.Source)
	c.compiled[sc.SHA], c.grown = sc, true
	return sc, nil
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
	c := &e.scripts.cache
	c.local.Use(sha)
	s.pin(sha, int64(len(source)))
	if e.ks.Scripts().Use(sha) {
		e.readScript(sha)
		return
	}
	if e.mayLogState(int64(len(source))) {
		e.ks.Scripts().Put(sha, source)
		e.logState(command.EffectAddScript, source)
		e.slots = append(e.slots, e.last.slot([]byte(sha)))
		c.logged = true
	}
}

// trimScripts evicts scripts at the end of a unit, so that none disappears within a transaction.
func (e *Engine) trimScripts() {
	c := &e.scripts.cache
	if c.grown {
		for _, sha := range c.local.Trim(maxScriptBytes, c.pins.has) {
			delete(c.compiled, sha)
			if !e.ks.Scripts().Has(sha) {
				c.evicted++
			}
		}
	}
	if c.logged {
		for _, sha := range e.ks.Scripts().Trim(maxScriptBytes, c.pins.has) {
			e.logState(command.EffectEvictScript, sha)
			e.slots = append(e.slots, e.last.slot([]byte(sha)))
			if !c.local.Has(sha) {
				c.evicted++
			}
		}
	}
	c.grown, c.logged = false, false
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
	if e.scripts.cache.clears != e.ks.Scripts().Clears() {
		e.forgetScripts()
	}
}

func (e *Engine) forgetScripts() {
	e.scripts.cache.clear()
	e.scripts.cache.clears = e.ks.Scripts().Clears()
	e.scripts.lua = nil
}

// scriptsView reports the larger of the two parts, which mostly contains the other.
func (e *Engine) scriptsView() ScriptsView {
	local, logged := &e.scripts.cache.local, e.ks.Scripts()
	return ScriptsView{Known: max(local.Len(), logged.Len()), Source: max(local.Bytes(), logged.Bytes()), Evicted: e.scripts.cache.evicted}
}
