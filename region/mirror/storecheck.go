package mirror

import (
	"context"
	"errors"
	"time"

	"github.com/redoubtdb/redoubt/s3segments/conformance"
)

// storeCheck is the last conformance check of a new destination.
type storeCheck struct {
	turn  turn
	ended time.Time
	err   error
}

// due reports whether the check should run. A violation stands for long, because a repeated race is won by chance.
func (c *storeCheck) due() bool {
	pause := heartbeatEvery
	if conformance.IsViolation(c.err) {
		pause = time.Hour
	} else if errors.Is(c.err, conformance.ErrNoDelete) {
		pause = 5 * time.Minute // each check leaves objects behind
	}
	return c.ended.IsZero() || c.err != nil && time.Since(c.ended) >= pause
}

// checkStore refuses to write a first catalog to a store that fails the quick conformance check.
func (d *destination) checkStore(ctx context.Context, cat Catalog) error {
	if !d.CheckStore || cat.Number > 0 {
		return nil
	}
	c := &d.checked
	if err := c.turn.take(ctx); err != nil {
		return err
	}
	defer c.turn.release()
	if c.due() {
		c.err = conformance.Verify(ctx, d.To)
		if c.ended = time.Now(); errors.Is(c.err, conformance.ErrNoDelete) && !conformance.NeedsDelete(d.To) {
			d.log.Warn("the mirror cannot delete objects, so it will keep everything", "err", c.err)
			c.err = nil
		}
	}
	return c.err
}
