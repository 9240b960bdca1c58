package engine

import "hash/maphash"

// mostLargeScripts bounds largeScripts. An application has a few that return jobs or documents.
const mostLargeScripts = 1024

// sizeHistory has a bit for each of the last replies, which is set if it was large.
type sizeHistory uint8

func (h sizeHistory) after(size int) sizeHistory {
	h <<= 1
	if size > lightReply {
		h |= 1
	}
	return h
}

// largeScripts remembers which scripts have recently had a large reply, by a hash of their text, SHA1 or name. That
// predicts more than their client's history: all workers take jobs with one script, and renew locks with another.
// The zero value is empty.
type largeScripts struct {
	seed    maphash.Seed
	history map[uint64]sizeHistory
}

// has reports whether a script's next reply may be large.
func (l *largeScripts) has(script []byte) bool {
	return len(l.history) > 0 && l.history[maphash.Bytes(l.seed, script)] != 0
}

// note follows a script's reply of so many bytes.
func (l *largeScripts) note(script []byte, size int) {
	if size <= lightReply && len(l.history) == 0 {
		return
	}
	if l.history == nil || len(l.history) >= mostLargeScripts {
		*l = largeScripts{seed: maphash.MakeSeed(), history: map[uint64]sizeHistory{}}
	}

	key := maphash.Bytes(l.seed, script)
	history := l.history[key].after(size)
	if history == 0 {
		delete(l.history, key)
		return
	}
	l.history[key] = history
}
