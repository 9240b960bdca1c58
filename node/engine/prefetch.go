package engine

import "github.com/redoubtdb/redoubt/data/keyspace"

const (
	// PrefetchFrom is the number of commands from which prefetching gains more than hashing their keys twice costs.
	PrefetchFrom = 4
	// PrefetchAtOnce is how many keys are fetched in parallel.
	PrefetchAtOnce = keyspace.WarmAtOnce
	// longestPrefetched is the length of the longest key that is prefetched.
	longestPrefetched = 128
)

// Prefetcher loads the keys of upcoming commands, of any number of clients, into the CPU's cache. It changes nothing,
// and is valid for one hold of the lock.
type Prefetcher struct {
	ks   *keyspace.Keyspace
	db   int // of keys
	n    int
	keys [PrefetchAtOnce][]byte
}

// Prefetcher returns an empty Prefetcher. The lock is held.
func (e *Engine) Prefetcher() Prefetcher { return Prefetcher{ks: e.ks} }

// Add queues a command. Its first argument is taken for a key: a wrong guess costs a few nanoseconds.
func (p *Prefetcher) Add(s *Session, args [][]byte) {
	if len(args) < 2 || len(args[1]) > longestPrefetched {
		return
	}
	if p.n == len(p.keys) || s.db != p.db {
		p.Flush()
	}
	p.db, p.keys[p.n] = s.db, args[1]
	p.n++
}

// Flush fetches the queued keys.
func (p *Prefetcher) Flush() {
	if p.n > 1 && p.db < p.ks.NumDBs() {
		p.ks.DB(p.db).Warm(p.keys[:p.n])
	}
	p.n = 0
}
