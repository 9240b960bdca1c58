package etcdfence

import "time"

// pager chooses how many entries a page asks for, so that pages come out near
// a target in bytes whatever the size of the entries.
//
// It aims lower while pages are slow. A page that times out still uses up etcd's bandwidth, and the
// responses to appends and renewals wait behind it on the connection.
type pager struct {
	target   int64
	limit    int64
	halvings int // of target
}

const (
	pageFirst = 16
	pageMost  = 1024

	slowPage    = firstRead / 2
	maxHalvings = 3
)

func (p *pager) next() int64 {
	if p.limit == 0 {
		p.limit = pageFirst
	}
	return p.limit
}

// got adapts to a page that had n entries of so many bytes. It grows slowly,
// because the entries ahead may be larger than those seen.
func (p *pager) got(n int, bytes int64) {
	if n == 0 {
		return
	}
	fits := (p.target >> p.halvings) / max(1, bytes/int64(n))
	p.limit = max(1, min(fits, p.limit*4, pageMost))
}

// failed makes the next page smaller: the last one may have been too large to
// arrive in time.
func (p *pager) failed() { p.limit = max(1, p.limit/4) }

// timed adapts to how long a page of so many bytes took, its failed attempts included. It precedes got.
func (p *pager) timed(bytes int64, took time.Duration) {
	switch {
	case took > slowPage && bytes >= p.target>>(maxHalvings+1):
		p.halvings = min(p.halvings+1, maxHalvings)
	case took < slowPage/4 && bytes >= p.target>>(p.halvings+1):
		p.halvings = max(p.halvings-1, 0)
	}
}

// newPager starts from the shard's last page if pages have been slow.
func (s *Shard) newPager() pager {
	p := pager{target: s.tune.pageBytes}
	if last := s.lastPager.Load(); last != nil && last.halvings > 0 {
		p.limit, p.halvings = min(last.limit, pageFirst), last.halvings
	}
	return p
}
