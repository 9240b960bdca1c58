package engine

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/node/command"
	"github.com/redoubtdb/redoubt/node/internal/script"
	"github.com/redoubtdb/redoubt/node/keyspace"
	"github.com/redoubtdb/redoubt/node/library"
)

// Functions. What libraries there are is data: their source is in the keyspace, in the log and in snapshots.
// What they do is found out here, by running them, when somebody asks for it and they have changed.

// functions are the libraries of a keyspace as they can be called.
type functions struct {
	of      *keyspace.Keyspace
	changes uint64                      // of its libraries, when they were looked at
	loaded  map[string]*loaded          // by the library's name
	byName  map[string]*script.Function // in lower case
}

// loaded is a library that was run.
type loaded struct {
	code string
	*script.Library
}

// librariesKey stands for the libraries where replies wait for the commit of what they have read. No
// harm is done if it is a key as well.
var librariesKey = []byte("\x00libraries")

// readLibraries says that the reply of the command under way depends on the libraries.
func (e *Engine) readLibraries() {
	if t := e.term; t != nil && t.executed > t.Committed() {
		e.wait = max(e.wait, e.last.of(librariesKey))
	}
}

// libraries are the functions of the present libraries.
func (e *Engine) libraries() *functions {
	f, all := &e.scripts.funcs, e.ks.Libraries()
	if f.of == e.ks && f.changes == all.Changes() || e.scripts.run != nil {
		return f // one that is under way finds everything as it was
	}
	was := f.loaded
	*f = functions{of: e.ks, changes: all.Changes(), loaded: map[string]*loaded{}, byName: map[string]*script.Function{}}
	for name, code := range all.All() {
		lib := was[name]
		if lib == nil || lib.code != code {
			lib = &loaded{code, e.reload(name, code)}
		}
		f.add(lib)
	}
	return f
}

// reload runs a library that was good when it came. If it is not any more, it has no functions.
func (e *Engine) reload(name, code string) *script.Library {
	lib, err := e.loader().LoadStored(&loading{e: e, until: time.Now().Add(reloadTime)}, code)
	if err != nil {
		e.log.Error("a function library does not load here: it has no functions until it is replaced", "library", name, "err", err)
		return &script.Library{Name: name, Err: err}
	}
	return lib
}

func (f *functions) add(lib *loaded) {
	f.loaded[lib.Name] = lib
	for _, fn := range lib.Functions {
		f.byName[lowered(fn.Name)] = fn
	}
}

// function is a function by its name, in any case; nil: there is none.
func (e *Engine) function(name []byte) *script.Function {
	e.readLibraries()
	return e.libraries().byName[lowered(name)]
}

func lowered[T string | []byte](name T) string {
	b := make([]byte, len(name))
	for i := range len(name) {
		if b[i] = name[i]; b[i] >= 'A' && b[i] <= 'Z' {
			b[i] += 'a' - 'A'
		}
	}
	return string(b)
}

func (f *functions) view(all *library.Set) FunctionsView {
	v := FunctionsView{Libraries: all.Len(), Functions: len(f.byName), Source: all.Bytes()}
	for _, lib := range f.loaded {
		v.Held += lib.Held()
	}
	return v
}

// notFound is the error for an unknown function. It names each library that failed to load, because the
// functions of such a library are unknown.
func (f *functions) notFound() string {
	var failed []string
	for name, lib := range f.loaded {
		if lib.Err != nil {
			failed = append(failed, fmt.Sprintf(". Library '%s' failed to load: %.300s", name, lib.Err))
		}
	}
	slices.Sort(failed)
	return "ERR Function not found" + strings.Join(failed, "")
}

// fcall answers FCALL and FCALL_RO.
func fcall(x *command.Ctx, readOnly bool) {
	s := SessionOf(x)
	e := s.e
	if len(e.monitors) > 0 {
		e.feedMonitors(s, x.Cmd, x.Args) // before the commands that it calls
	}
	f := e.function(x.Args[1])
	switch {
	case e.role != Primary && !s.readsReplica(): // the primary may have the function
		x.Error(errReplicaRead)
		return
	case f == nil:
		x.Out.Error(e.libraries().notFound())
		return
	}
	keys, ok := x.IntWithin(2, math.MinInt64, math.MaxInt64, "ERR Bad number of keys provided")
	if !ok || !keysFit(x, keys) {
		return
	}
	if err := e.admitScript(s, f.Flags, readOnly); err != nil {
		x.Out.Error(err.Error())
		return
	}
	r := e.beginScript(x, f.Name, f.Flags, readOnly)
	defer e.endScript(r)
	stopped := r.ended(f.Call(r, x.Args[3:3+keys], x.Args[3+keys:], x.Out))
	if f.Spent() {
		if !stopped {
			e.log.Warn("a function library kept too much in its variables: it begins anew", "function", f.Name)
		}
		e.scripts.funcs.forget(f.Library())
	}
}

// forget has a library run anew when it is next asked for.
func (f *functions) forget(name string) {
	delete(f.loaded, name)
	f.of = nil
}

const (
	// loadTime is how long FUNCTION LOAD may take, in Redis as well.
	loadTime = 500 * time.Millisecond
	// reloadTime is how long it may take elsewhere, where it has to succeed.
	reloadTime = 4 * loadTime
)

// loading is the host of a library that is being loaded. It can call nothing.
type loading struct {
	e     *Engine
	until time.Time
}

var errLoadTime = errors.New("ERR FUNCTION LOAD timeout")

// OverLimit implements script.Host. The library's error says it.
func (*loading) OverLimit() {}

// Pause implements script.Host.
func (l *loading) Pause() error {
	if time.Now().After(l.until) {
		return errLoadTime
	}
	return nil
}

// Log implements script.Host.
func (l *loading) Log(level int, message string) { l.e.logScript(level, message, "FUNCTION LOAD") }

// Call implements script.Host.
func (l *loading) Call(int, [][]byte) []byte { return []byte("-ERR no command can be called here\r\n") }

// Allowed implements script.Host.
func (l *loading) Allowed([][]byte) (allowed, known bool) { return false, false }

// load runs a library that has come.
func (e *Engine) load(code string) (*script.Library, error) {
	return e.loader().Load(&loading{e: e, until: time.Now().Add(loadTime)}, code)
}

// restore runs a library of a dump, which an earlier version may have made.
func (e *Engine) restore(code string) (*script.Library, error) {
	return e.loader().LoadStored(&loading{e: e, until: time.Now().Add(loadTime)}, code)
}

// loader is the one that all libraries share, for the present limit on a script's memory.
func (e *Engine) loader() *script.Loader {
	if s, limit := &e.scripts, e.Limits.Script.Load(); s.loader == nil || s.loaderLimit != limit {
		s.loader, s.loaderLimit = script.NewLoader(limit), limit
	}
	return e.scripts.loader
}

// libraryChange is what a command changes of the libraries, in this order.
type libraryChange struct {
	flush  bool
	remove string
	add    []*loaded // in the place of those that have their names
	answer func(*command.Ctx)
}

func errLibraryThere(name string) error {
	return library.Error("Library '" + name + "' already exists")
}

// changeLibraries makes a change, unless two libraries would have a function of the same name. Its
// cost depends only on the libraries that change.
func (e *Engine) changeLibraries(c *libraryChange) error {
	f, all := e.libraries(), e.ks.Libraries()
	if err := f.checkNames(c); err != nil {
		return err
	}
	if c.flush {
		all.Clear()
		clear(f.loaded)
		clear(f.byName)
	}
	all.Delete(c.remove)
	f.remove(c.remove)
	for _, lib := range c.add {
		f.remove(lib.Name)
	}
	for _, lib := range c.add {
		all.Put(lib.Name, lib.code)
		f.add(lib)
	}
	f.changes = all.Changes()
	e.slots = append(e.slots, e.last.slot(librariesKey))
	return nil
}

// checkNames fails if a function that a change adds has the name of one that would remain.
func (f *functions) checkNames(c *libraryChange) error {
	replaced, added := map[string]bool{c.remove: true}, map[string]bool{}
	for _, lib := range c.add {
		replaced[lib.Name] = true
	}
	for _, lib := range c.add {
		for _, fn := range lib.Functions {
			name := lowered(fn.Name)
			if other := f.byName[name]; added[name] || other != nil && !c.flush && !replaced[other.Library()] {
				return library.Error("Function " + fn.Name + " already exists")
			}
			added[name] = true
		}
	}
	return nil
}

// remove forgets a library, if it is there, and its functions.
func (f *functions) remove(name string) {
	lib := f.loaded[name]
	if lib == nil {
		return
	}
	delete(f.loaded, name)
	for _, fn := range lib.Functions {
		if key := lowered(fn.Name); f.byName[key] == fn {
			delete(f.byName, key)
		}
	}
}
