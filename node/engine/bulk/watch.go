package bulk

// A Watcher is a Client that can watch keys, as with WATCH.
type Watcher interface {
	Client
	// Watch starts watching a key, unless it is watched already. now is in Unix milliseconds.
	Watch(db int, key []byte, now int64)
	// Watched returns the watch of a key, or nil.
	Watched(db int, key []byte) *Watch
	// Unwatch ends all of the client's watches.
	Unwatch()
}

// Watch records what has happened to a watched key, so that a restore can decide key by key. The engine updates
// the exported fields.
type Watch struct {
	Writes  int  // changes since the watch began, other than by expiry
	InDoubt bool // the key may have changed uncounted, as by a flush
	staging bool // it holds the first pieces of a value
}

// exact reports whether the key is watched and Writes is its true count. w may be nil.
func (w *Watch) exact() bool { return w != nil && !w.InDoubt }
