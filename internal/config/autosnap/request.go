package autosnap

import (
	"cmp"
	"time"
)

// BGSAVE causes a snapshot at most every requestEvery, or that long per requestPer of a larger snapshot.
const (
	requestEvery = 5 * time.Minute
	requestPer   = 256 << 20
)

// History is the settings that decide how far back a shard can be restored.
type History struct {
	Retention time.Duration // log-retention
	Keep      int           // keep-snapshots
	Age       time.Duration // snapshot-age
}

// countsSnapshots reports whether the history rests on a number of snapshots, so that additional ones would shorten it.
// The newest two are only there for nodes to start from.
func (h History) countsSnapshots() bool {
	return h.Retention == 0 || h.Keep > 2 && int64(h.Retention/cmp.Or(h.Age, 24*time.Hour)) < int64(h.Keep-1)
}

// AllowsRequest reports whether a requested snapshot may follow one of some age and size.
// Otherwise the request waits, and the next automatic snapshot fulfils it.
func (h History) AllowsRequest(age time.Duration, size int64) bool {
	return !h.countsSnapshots() && float64(age) >= float64(requestEvery)*max(1, float64(size)/requestPer)
}
