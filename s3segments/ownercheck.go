package s3segments

import "context"

// OwnerCheck repeats StillOwner with one request instead of two: it reads the owner's record only when the listing
// shows another object than last time, or during an outage. It is used by one goroutine.
type OwnerCheck struct {
	shard *Shard

	object ObjectInfo // as listed when owner was read
	owner  *Owner
	absent bool
}

// Absent reports whether the last StillOwner has found no owner record at all, as in a bucket that was emptied.
func (c *OwnerCheck) Absent() bool { return c.absent }

// OwnerCheck returns a new check of the shard's owner.
func (s *Shard) OwnerCheck() *OwnerCheck { return &OwnerCheck{shard: s} }

// StillOwner is Shard.StillOwner.
func (c *OwnerCheck) StillOwner(ctx context.Context, o Owner) error {
	reread := c.shard.Unavailable() // reads may be what fails
	object, generation, err := c.shard.newestOwner(ctx)
	c.absent = err == nil && generation == 0
	if err != nil || generation == 0 {
		return err
	}
	if reread || c.owner == nil || !object.Same(c.object) {
		c.object = object
		if c.owner, err = c.shard.readOwner(ctx, generation); err != nil {
			return err
		}
	}
	if c.owner.ID != o.ID {
		return c.shard.NotOwner(*c.owner)
	}
	return nil
}
