package fanout

import (
	"cmp"
	"context"
	"time"

	"github.com/redoubtdb/redoubt/node/search"
)

// defaultPartialTimeout stands for TIMEOUT in a command that accepts a partial result and has none.
const defaultPartialTimeout = 4 * time.Second

// partial is when a command settles for some of the shards. The zero partial never does.
type partial struct {
	search.Tolerance
	from  time.Time     // until then, it tries to get all
	least time.Duration // that each attempt waits for a shard
}

// Tolerate lets the command leave shards out once half of its timeout, which may be 0, has passed.
func (c *Command) Tolerate(t search.Tolerance, timeout time.Duration) {
	timeout = min(cmp.Or(timeout, defaultPartialTimeout), c.Patience)
	c.partial = partial{t, time.Now().Add(timeout / 2), timeout / 8} // a ranked search has up to three rounds
}

// tolerated returns what may be left out by now.
func (p *partial) tolerated() search.Tolerance {
	if time.Now().Before(p.from) {
		return search.Tolerance{}
	}
	return p.Tolerance
}

// boundRefresh ends the wait for outdated shards when they may be left out.
func (p *partial) boundRefresh(ctx context.Context) (context.Context, context.CancelFunc) {
	if p.Outdated {
		return context.WithDeadline(ctx, p.from)
	}
	return context.WithCancel(ctx)
}

// headers returns the header of each stream, or nil for a shard that is left out.
func (p *partial) headers(streams []*stream) (headers []*Header, _ error) {
	var late chan struct{}
	if p.Unavailable {
		late = make(chan struct{})
		defer time.AfterFunc(max(time.Until(p.from), p.least), func() { close(late) }).Stop()
	}
	for _, s := range streams {
		h, err := s.headerBefore(late)
		if err != nil && (!isUnavailable(err) || !p.tolerated().Unavailable) {
			return nil, err
		}
		headers = append(headers, h)
	}
	return headers, nil
}
