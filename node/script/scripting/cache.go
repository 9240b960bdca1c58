// Package scripting keeps what a node knows of scripts between their runs: the cache of compiled
// scripts, the pins that connections hold on them, and the loaded function libraries.
//
// Both have a counterpart in the keyspace, which is logged: the
// sources of the scripts that every primary must know, and those of the libraries. The package
// knows nothing of sessions, and logs only through a StoreEnv. The engine's lock guards it.
//
// After a change, each node runs a library on first use to find its functions. Libraries share one
// interpreter with read-only globals. Each library's memory is measured separately.
package scripting

import (
	"bytes"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/scriptset"
	"github.com/redoubtdb/redoubt/node/script"
)

// maxBytes bounds the source in the cache, and in the logged set. The least recently used script
// is evicted first.
const maxBytes = 16 << 20

// Cache holds the scripts that this node has compiled. It keeps only the source of those that were not used
// recently, and compiles them again when they are. It must be cleared before its first use.
type Cache struct {
	Evicted uint64 // scripts that neither the cache nor the logged set has any more

	order    *scriptset.Set
	compiled *compiledSet // a subset of order
	cold     []string     // dropped from compiled since the last Trim
	pins     *pinTable
	grown    bool // since the last Trim

	undoable bool     // between Begin and its end
	added    []string // since Begin, and before a Clear
	cleared  *Cache   // as it was before the first Clear since Begin
}

// Begin starts a unit that ends with Commit or Rollback. Trim must not be called in between.
func (c *Cache) Begin() { c.undoable = true }

// Commit keeps the changes since Begin.
func (c *Cache) Commit() { c.undoable, c.added, c.cleared = false, nil, nil }

// Rollback undoes Compile and Clear since Begin.
func (c *Cache) Rollback() {
	if c.cleared != nil {
		*c = *c.cleared
	}
	for _, sha := range c.added {
		c.order.Delete(sha)
		c.compiled.remove(sha)
	}
	c.Commit()
}

// Clear empties the cache and releases all pins.
func (c *Cache) Clear() {
	if c.undoable && c.cleared == nil {
		before := *c
		c.cleared = &before
	}
	c.order = &scriptset.Set{}
	c.compiled, c.pins = newCompiledSet(), &pinTable{counts: map[string]int{}}
}

// Name is the name of a script as the cache has it; "" if arg cannot be one.
func Name(arg []byte) string {
	if len(arg) != scriptset.SHALen {
		return ""
	}
	if bytes.ContainsAny(arg, "ABCDEF") {
		arg = bytes.ToLower(arg)
	}
	return string(arg)
}

// Get returns the script of a name, or nil unless it is in compiled form.
func (c *Cache) Get(sha string) *script.Script { return c.compiled.use(sha) }

// Use makes a script the most recently used.
func (c *Cache) Use(sha string) { c.order.Use(sha) }

// BySource returns the script of a source, which it compiles if it is new.
func (c *Cache) BySource(source []byte) (*script.Script, error) {
	if sc := c.Get(scriptset.Sum(source)); sc != nil {
		return sc, nil
	}
	return c.Compile(string(source))
}

// Compile adds a script that Get does not return. Its error is a reply.
func (c *Cache) Compile(source string) (*script.Script, error) {
	sc, err := script.Compile(source)
	if err != nil {
		return nil, command.Error("ERR " + err.Error())
	}
	if c.undoable && c.cleared == nil && !c.order.Has(sc.SHA) {
		c.added = append(c.added, sc.SHA)
	}
	c.order.Put(sc.SHA, sc.Source)
	c.cold, c.grown = append(c.cold, c.compiled.add(sc)...), true
	return sc, nil
}

// leaveToLog removes the scripts that are no longer compiled and that the logged set has too. Only a primary may, because
// a replica has no say in what that set evicts.
func (c *Cache) leaveToLog(logged *scriptset.Set) {
	for _, sha := range c.cold {
		if c.compiled.bySHA[sha] == nil && !c.pins.has(sha) && logged.Has(sha) {
			c.order.Delete(sha)
		}
	}
}

// Trim evicts unpinned scripts until the cache is within its bound.
func (c *Cache) Trim(logged *scriptset.Set) {
	if c.grown {
		c.trim(logged)
	}
}

func (c *Cache) trim(logged *scriptset.Set) {
	c.grown, c.cold = false, nil
	for _, sha := range c.order.Trim(maxBytes, c.pins.has) {
		c.compiled.remove(sha)
		if !logged.Has(sha) {
			c.Evicted++
		}
	}
}

// TrimLogged is Trim for the logged set. It returns what it has evicted, for the caller to log.
func (c *Cache) TrimLogged(logged *scriptset.Set) []string {
	evicted := logged.Trim(maxBytes, c.pins.has)
	for _, sha := range evicted {
		if !c.order.Has(sha) {
			c.Evicted++
		}
	}
	return evicted
}

// CacheView is what INFO reports of scripts.
type CacheView struct {
	Known   int    // how many are kept
	Evicted uint64 // how many were evicted
	Source  int64  // bytes of their source
	Held    int64  // bytes that the last one held, when it was last measured; the caller's to set
}

// View reports the larger of the cache and the logged set, which mostly contains the other.
func (c *Cache) View(logged *scriptset.Set) CacheView {
	return CacheView{Known: max(c.order.Len(), logged.Len()), Source: max(c.order.Bytes(), logged.Bytes()), Evicted: c.Evicted}
}
