package scripting

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"

	"github.com/redoubtdb/redoubt/data/library"
	"github.com/redoubtdb/redoubt/node/script"
)

// Libraries are the function libraries of a keyspace as they can be called. Their source is data;
// which functions they have is found out by running them, when they are needed and have changed.
type Libraries struct {
	log   *slog.Logger
	limit func() int64 // on a script's memory

	of      *library.Set
	changes uint64                      // of that set at the last Sync
	loaded  map[string]*Library         // by the library's name
	byName  map[string]*script.Function // in lower case

	loader      *script.Loader // nil: none was needed yet
	loaderLimit int64
}

// Library is a library that was run.
type Library struct {
	Code string
	*script.Library
}

// NewLibraries returns an empty set. limit is the memory that a script may hold.
func NewLibraries(log *slog.Logger, limit func() int64) *Libraries {
	return &Libraries{log: log, limit: limit}
}

// Sync makes the libraries those of all. It runs only the ones that have changed.
func (f *Libraries) Sync(all *library.Set) {
	if f.of == all && f.changes == all.Changes() {
		return
	}
	was := f.loaded
	f.of, f.changes, f.loaded, f.byName = all, all.Changes(), map[string]*Library{}, map[string]*script.Function{}
	for name, code := range all.All() {
		lib := was[name]
		if lib == nil || lib.Code != code {
			lib = f.reload(name, code)
		}
		f.add(lib)
	}
}

// Function returns a function by its name, in any case, or nil.
func (f *Libraries) Function(name []byte) *script.Function { return f.byName[lowered(name)] }

// Library returns a library by its name, or nil.
func (f *Libraries) Library(name string) *Library { return f.loaded[name] }

// Len returns the number of libraries and of functions.
func (f *Libraries) Len() (libraries, functions int) { return len(f.loaded), len(f.byName) }

// Forget makes the next Sync run a library again.
func (f *Libraries) Forget(name string) {
	delete(f.loaded, name)
	f.of = nil
}

// LibrariesView is what INFO reports of functions.
type LibrariesView struct {
	Libraries, Functions int
	Source               int64 // bytes that the libraries take
	Held                 int64 // bytes that they held in their last calls, when it was last measured
}

// View reports on the libraries of all.
func (f *Libraries) View(all *library.Set) LibrariesView {
	v := LibrariesView{Libraries: all.Len(), Functions: len(f.byName), Source: all.Bytes()}
	for _, lib := range f.loaded {
		v.Held += lib.Held()
	}
	return v
}

// NotFound is the error for an unknown function. It names each library that failed to load, because the
// functions of such a library are unknown.
func (f *Libraries) NotFound() string {
	var failed []string
	for name, lib := range f.loaded {
		if lib.Err != nil {
			failed = append(failed, fmt.Sprintf(". Library '%s' failed to load: %.300s", name, lib.Err))
		}
	}
	slices.Sort(failed)
	return "ERR Function not found" + strings.Join(failed, "")
}

// Change is what a command changes of the libraries, in this order.
type Change struct {
	Flush  bool
	Remove string
	Add    []*Library // in the place of those that have their names
}

// Apply makes a change to all, after a Sync with it, unless two libraries would have a function of
// the same name. Its cost depends only on the libraries that change.
func (f *Libraries) Apply(all *library.Set, c Change) error {
	if err := f.checkNames(c); err != nil {
		return err
	}
	if c.Flush {
		all.Clear()
		clear(f.loaded)
		clear(f.byName)
	}
	all.Delete(c.Remove)
	f.remove(c.Remove)
	for _, lib := range c.Add {
		f.remove(lib.Name)
	}
	for _, lib := range c.Add {
		all.Put(lib.Name, lib.Code)
		f.add(lib)
	}
	f.changes = all.Changes()
	return nil
}

// CheckAdd fails if a library that another shard has stored registers a function that exists here.
func (f *Libraries) CheckAdd(code string) error {
	lib, err := f.Restore(code)
	if err != nil {
		return err
	}
	return f.checkNames(Change{Add: []*Library{lib}})
}

// checkNames fails if a function that a change adds has the name of one that would remain.
func (f *Libraries) checkNames(c Change) error {
	replaced, added := map[string]bool{c.Remove: true}, map[string]bool{}
	for _, lib := range c.Add {
		replaced[lib.Name] = true
	}
	for _, lib := range c.Add {
		for _, fn := range lib.Functions {
			name := lowered(fn.Name)
			if other := f.byName[name]; added[name] || other != nil && !c.Flush && !replaced[other.Library()] {
				return library.Error("Function " + fn.Name + " already exists")
			}
			added[name] = true
		}
	}
	return nil
}

// remove forgets a library, if it is there, and its functions.
func (f *Libraries) remove(name string) {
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

func (f *Libraries) add(lib *Library) {
	f.loaded[lib.Name] = lib
	for _, fn := range lib.Functions {
		f.byName[lowered(fn.Name)] = fn
	}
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
