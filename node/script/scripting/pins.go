package scripting

import (
	"maps"
	"slices"
)

// Bounds of what is pinned, so that the cache stays bounded and one client cannot take all of it.
const (
	maxPinnedBytes        = maxBytes / 4 * 3
	maxPins               = 64 << 10
	maxSessionPinnedBytes = maxBytes / 2
	maxSessionPins        = 4 << 10
	// pinMemory is what a pin takes of a client's memory.
	pinMemory = 64
)

// pinTable counts the connections that pin each script. SCRIPT FLUSH replaces it with a new one.
type pinTable struct {
	counts map[string]int
	bytes  int64
}

func (t *pinTable) has(sha string) bool { return t.counts[sha] > 0 }

// Pins are the scripts that one connection counts on. They are not evicted.
type Pins struct {
	Incomplete bool // the client may count on other scripts too

	table *pinTable
	sizes map[string]int64 // by SHA-1
	bytes int64
}

// NewPins returns an empty set of pins, which holds until the cache is cleared.
func (c *Cache) NewPins() *Pins { return &Pins{table: c.pins} }

// Holds reports whether p, which may be nil, was made since the cache was last cleared.
func (c *Cache) Holds(p *Pins) bool { return p != nil && p.table == c.pins }

// Add pins a script of size bytes. Beyond the bounds it sets Incomplete instead.
func (p *Pins) Add(sha string, size int64) {
	if _, ok := p.sizes[sha]; ok {
		return
	}
	t := p.table
	first := !t.has(sha)
	if len(p.sizes) >= maxSessionPins || p.bytes+size > maxSessionPinnedBytes ||
		first && (len(t.counts) >= maxPins || t.bytes+size > maxPinnedBytes) {
		p.Incomplete = true
		return
	}
	if p.sizes == nil {
		p.sizes = map[string]int64{}
	}
	p.sizes[sha], p.bytes = size, p.bytes+size
	if t.counts[sha]++; first {
		t.bytes += size
	}
}

// Release gives up all pins. p is not used afterwards.
func (p *Pins) Release() {
	for sha, size := range p.sizes {
		if p.table.counts[sha]--; !p.table.has(sha) {
			delete(p.table.counts, sha)
			p.table.bytes -= size
		}
	}
}

// SHAs returns the names of the pinned scripts.
func (p *Pins) SHAs() []string { return slices.Collect(maps.Keys(p.sizes)) }

// Memory is what the pins count towards their client's memory.
func (p *Pins) Memory() int64 { return pinMemory * int64(len(p.sizes)) }
