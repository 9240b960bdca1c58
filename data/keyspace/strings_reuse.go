package keyspace

import "github.com/redoubtdb/redoubt/internal/mem/large"

// ReuseString returns the memory of a long string of exactly n bytes that is about to be replaced. The caller
// overwrites it and passes it to AdoptString under the same key. It returns nil if the key has another value,
// or if anything else still needs the bytes. Other keys' values stay valid.
func (db *DB) ReuseString(key []byte, n int) []byte {
	if n <= inlineMax || db.ks.recording != nil {
		return nil
	}
	_, slot := db.find(key)
	if slot == nil || !(*slot).boxed() || (*slot).typ() != TypeString {
		return nil
	}
	s := (*slot).bigString()
	if len(s.b) != n || cap(s.b) > allocSize(n) || s.flags&flagTwin != 0 || large.Shared(s.b) {
		return nil
	}
	return s.b
}
