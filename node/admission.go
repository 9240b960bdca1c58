package node

import (
	"fmt"
	"time"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/wal"
)

// headUse is the state of the log head that decides whether a write is admitted. Sizes are in bytes.
type headUse struct {
	limit     int64
	committed int64 // in etcd
	queued    int64 // upper bound of what executed writes will add

	down   bool // object storage is unavailable, so large entries are stored in etcd in pieces
	outage s3segments.Outage
}

// stored is how much of the head a write of size bytes takes at most. A large one counts as
// its reference, unless it is stored in pieces.
func (h *headUse) stored(size int64) int64 {
	if h.down {
		return size + wal.Overhead
	}
	return etcdfence.StoredBytes(int(size))
}

// fits reports whether a write of size bytes leaves the reserve free.
func (h *headUse) fits(size int64) bool {
	stored := h.stored(size)
	return h.committed+h.queued+stored+reserveFor(stored, h.limit) <= h.limit
}

// admit returns nil, or the error reply for a write of size bytes.
func (h *headUse) admit(size int64) error {
	fits, used := h.fits(size), h.committed+h.queued
	switch least := etcdfence.StoredBytes(int(size)); {
	case h.down && size > etcdfence.DefaultMaxInline && !fits:
		return command.Error(fmt.Sprintf("LOGFULL a write of %d bytes is too large for etcd and needs object storage, which has been %s; smaller writes are accepted while the log head has room",
			size, h.since()))
	case fits:
		return nil
	case least+headReserve > h.limit:
		return command.Error(fmt.Sprintf("ERR a write of %d bytes takes up to %d bytes of the log head, which may have %d at most and keeps %d of them free",
			size, least, h.limit, headReserve))
	case h.down:
		return command.Error(fmt.Sprintf("LOGFULL the log head holds %d of at most %d bytes because object storage has been %s; reads continue, and writes resume automatically when it is back",
			used, h.limit, h.since()))
	}
	return command.Error(fmt.Sprintf("LOGFULL the log head holds %d of at most %d bytes and is being sealed to object storage; try again", used, h.limit))
}

// since describes the outage.
func (h *headUse) since() string {
	return fmt.Sprintf("away since %s (%v)", h.outage.Since.UTC().Format(time.RFC3339), h.outage.Reason())
}
