package node

import (
	"sync/atomic"
	"time"

	"github.com/redoubtdb/redoubt/node/ops/admin"
)

// loadProgress is how far the loading of data at start has come.
type loadProgress struct {
	started     atomic.Int64 // Unix seconds, 0: not loading
	totalBytes  atomic.Int64
	loadedBytes atomic.Int64
	keys        atomic.Int64 // that were there when the data was last loaded
	phase       atomic.Pointer[string]
}

// percent of the bytes known so far.
func (p *loadProgress) percent() float64 {
	total := p.totalBytes.Load()
	if total == 0 {
		return 0
	}
	return 100 * float64(p.loadedBytes.Load()) / float64(total)
}

// eta in seconds, at the pace so far.
func (p *loadProgress) eta(now time.Time) int64 {
	loaded, left := p.loadedBytes.Load(), p.totalBytes.Load()-p.loadedBytes.Load()
	if loaded == 0 || left <= 0 {
		return 1
	}
	return (now.Unix()-p.started.Load())*left/loaded + 1
}

func (p *loadProgress) status(now time.Time) admin.Load {
	l := admin.Load{
		Started: p.started.Load(), TotalBytes: p.totalBytes.Load(), LoadedBytes: p.loadedBytes.Load(),
		Percent: p.percent(), SecondsLeft: p.eta(now), Keys: p.keys.Load(),
	}
	if phase := p.phase.Load(); phase != nil {
		l.Phase = *phase
	}
	return l
}
