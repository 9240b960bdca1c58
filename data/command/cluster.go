package command

import (
	"bytes"

	"github.com/redoubtdb/redoubt/internal/slot"
)

// ClusterSession is a Session that knows whether its client speaks the cluster protocol.
type ClusterSession interface {
	SpeaksCluster() bool
}

func (c *Ctx) speaksCluster() bool {
	s, ok := c.Session.(ClusterSession)
	return ok && !c.Foreign && s.SpeaksCluster()
}

// patternInSlot reports whether all keys that a pattern of SORT can form are in the slot of key.
func patternInSlot(pattern, key []byte) bool {
	at, confined := patternSlot(pattern)
	return confined && at == slot.Of(key)
}

// patternSlot returns the slot of all keys that match a pattern, if there is one. As in Redis, no glob character
// may precede the end of the pattern's hash tag.
func patternSlot(pattern []byte) (at int, confined bool) {
	fixed := pattern
	if open := bytes.IndexByte(pattern, '{'); open >= 0 {
		if n := bytes.IndexByte(pattern[open+1:], '}'); n > 0 {
			fixed = pattern[:open+1+n]
		}
	}
	return slot.Of(pattern), !bytes.ContainsAny(fixed, `*?[\`)
}

// errSortPattern refuses an option of SORT whose pattern is not patternInSlot.
func errSortPattern(option string) Error {
	return Error("ERR " + option + " option of SORT denied in Cluster mode when keys formed by the pattern may be in different slots.")
}
