package fanout

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/keyspace"
)

// copyWithin is how long a change of the definitions waits for the other shards to copy it.
const copyWithin = 5 * time.Second

// askOwner sends a request to the shard that owns the definitions.
func (c *Coordinator) askOwner(ctx context.Context, req *Request) (*Part, error) {
	if v := c.cfg.Cluster.View(); v != nil {
		if shard, known := v.Slots.Owner(command.IndexSlot); known {
			return only(ctx, req, c.primary(shard))
		}
	}
	return nil, unavailablef("no shard serves slot %d", command.IndexSlot)
}

// refresh updates this shard's copy of the definitions.
func (c *Coordinator) refresh(ctx context.Context) error {
	select {
	case c.refreshing <- struct{}{}:
		defer func() { <-c.refreshing }()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	p, err := c.askOwner(ctx, &Request{Op: Definitions})
	if err != nil {
		return err
	}
	return c.cfg.Shard.CopyIndexes(ctx, p.Header)
}

// refreshShards has shards refresh their copies, and returns the first error.
func (c *Coordinator) refreshShards(ctx context.Context, shards []int) (first error) {
	streams := make([]*stream, len(shards))
	for i, shard := range shards {
		streams[i] = start(ctx, &Request{Op: Refresh}, c.primary(shard))
		defer streams[i].close()
	}
	for _, s := range streams {
		if err := s.wait(); first == nil {
			first = err
		}
	}
	return first
}

// revert undoes an FT.ALTER that has failed on a shard, and returns why the command must be repeated.
func (c *Coordinator) revert(ctx context.Context, failed *keyspace.IndexDefinition) error {
	if _, err := c.askOwner(ctx, &Request{Op: Revert, Definition: failed}); err != nil {
		return err
	}
	return c.refreshStale(ctx, c.shards())
}

// Definitions returns the current definitions.
func (c *Command) Definitions(ctx context.Context) (h *Header, _ error) {
	err := c.retry(ctx, Request{Op: Definitions, Index: c.Request.Index}, func(req *Request) error {
		p, err := c.askOwner(ctx, req)
		if err == nil {
			h = p.Header
		}
		return err
	})
	return h, err
}

// CheckCreate fails if the keys of any slot rule out the command, which is an FT.CREATE.
func (c *Command) CheckCreate(ctx context.Context) error {
	req := c.Request
	req.Op = CheckCreate
	return c.retry(ctx, req, func(req *Request) error {
		var headers []*Header
		for _, shard := range c.shards() {
			p, err := only(ctx, req, c.primary(shard))
			if err != nil {
				return err
			}
			headers = append(headers, p.Header)
		}
		_, _, err := checkHeaders(headers, false)
		return err
	})
}

// Define runs a command that changes the definitions.
func (c *Command) Define(ctx context.Context) error {
	req := c.Request
	req.Op = Define
	err := c.retry(ctx, req, func(req *Request) error {
		_, err := c.askOwner(ctx, req)
		return err
	})
	if errors.Is(err, errGaveUp) {
		return fmt.Errorf("%w. The change has been made on all shards or on none; repeat the command", err)
	}
	if err != nil {
		return err
	}
	// The change is in effect. A shard that does not copy it now does so before its next search.
	ctx, cancel := context.WithTimeout(ctx, copyWithin)
	defer cancel()
	_ = c.refreshShards(ctx, c.shards())
	return nil
}

// DeleteDocuments deletes the keys of an index on all shards. unknown is the error if there is no such index.
func (c *Command) DeleteDocuments(ctx context.Context, d *keyspace.IndexDefinition, unknown error) error {
	deleting := *c
	deleting.Request.Definition = d
	err := deleting.gather(ctx, DeleteDocuments, unknown, func(current *keyspace.IndexDefinition, streams []*stream) error {
		if !SameDefinition(current, d) {
			return errRedefined
		}
		for _, s := range streams {
			if err := s.wait(); err != nil {
				return err
			}
		}
		return nil
	})
	if errors.Is(err, errGaveUp) {
		return fmt.Errorf("%w. The index still exists, and may have lost documents; repeat the command", err)
	}
	return err
}

const errRedefined command.Error = "TRYAGAIN The index was redefined while its documents were being deleted."
