package large

import (
	"sync"
	"unsafe"
)

// shared counts, by their first byte, the strings that somebody reads.
var shared = struct {
	sync.Mutex
	readers  map[*byte]int
	attached map[*byte]any
}{readers: map[*byte]int{}, attached: map[*byte]any{}}

// Share says that somebody reads b and needs it as it is until Unshare. b is memory that is
// not used again for anything else: whoever is given it may keep it rather than copy it. Who keeps it and
// wants to change it in place asks Shared before, and changes a copy then.
//
// So a value of a command is at the same time the request's, the database's and the log's. Strings
// that are not large are not shared: that would cost more than copying.
func Share(b []byte) {
	if len(b) >= From {
		share(b)
	}
}

func share(b []byte) {
	shared.Lock()
	shared.readers[unsafe.SliceData(b)]++
	shared.Unlock()
}

// Unshare ends one Share of b. Of what is not shared it is nothing.
func Unshare(b []byte) {
	if len(b) >= From {
		unshare(b)
	}
}

func unshare(b []byte) {
	shared.Lock()
	defer shared.Unlock()
	first := unsafe.SliceData(b)
	switch n := shared.readers[first]; {
	case n > 1:
		shared.readers[first] = n - 1
	case n == 1:
		delete(shared.readers, first)
		delete(shared.attached, first)
	}
}

// Shared tells whether somebody reads b.
func Shared(b []byte) bool { return len(b) >= From && isShared(b) }

func isShared(b []byte) bool {
	shared.Lock()
	defer shared.Unlock()
	return shared.readers[unsafe.SliceData(b)] > 0
}

// Keep returns b if it is shared, or else a copy with room for size bytes: it may be kept.
func Keep(b []byte, size int) []byte {
	if Shared(b) {
		return b[:len(b):len(b)]
	}
	return Clone(b, size)
}

// Sharing is the number of strings that are shared.
func Sharing() int {
	shared.Lock()
	defer shared.Unlock()
	return len(shared.readers)
}

// Attach leaves something that was made of b for whoever is given b. It is dropped when b is not shared
// any more.
func Attach(b []byte, made any) {
	shared.Lock()
	defer shared.Unlock()
	if first := unsafe.SliceData(b); shared.readers[first] > 0 {
		shared.attached[first] = made
	}
}

// Detach takes what is attached to b; nil: nothing.
func Detach(b []byte) any {
	if len(b) < From {
		return nil
	}
	shared.Lock()
	defer shared.Unlock()
	made := shared.attached[unsafe.SliceData(b)]
	delete(shared.attached, unsafe.SliceData(b))
	return made
}
