package engine

import (
	"math"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/library"
	"github.com/redoubtdb/redoubt/node/script"
	"github.com/redoubtdb/redoubt/node/script/scripting"
)

// Functions. What libraries there are is data: their source is in the keyspace, in the log and in snapshots.
// What they do is found out here, by running them, when somebody asks for it and they have changed.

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
func (e *Engine) libraries() *scripting.Libraries {
	if e.scripts.run == nil { // one that is under way finds everything as it was
		e.scripts.libraries.Sync(e.ks.Libraries())
	}
	return e.scripts.libraries
}

// function is a function by its name, in any case; nil: there is none.
func (e *Engine) function(name []byte) *script.Function {
	e.readLibraries()
	return e.libraries().Function(name)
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
		x.Out.Error(s.replicaReadError().Error())
		return
	case f == nil:
		x.Out.Error(e.libraries().NotFound())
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
			e.log.Warn("a function library exceeded its memory limit and will be reloaded", "function", f.Name)
		}
		e.scripts.libraries.Forget(f.Library())
	}
}

// libraryChange is what a command changes of the libraries, and how it is answered.
type libraryChange struct {
	scripting.Change
	answer func(*command.Ctx)
}

func (e *Engine) changeLibraries(c *libraryChange) error {
	err := e.libraries().Apply(e.ks.Libraries(), c.Change)
	if err == nil {
		e.slots = append(e.slots, e.last.slot(librariesKey))
	}
	return err
}

func errLibraryThere(name string) error {
	return library.Error("Library '" + name + "' already exists")
}
