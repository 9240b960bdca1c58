package fanout

import (
	"context"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/data/search/aggregate"
	"github.com/redoubtdb/redoubt/data/search/schema"
	"github.com/redoubtdb/redoubt/node/search"
	"github.com/redoubtdb/redoubt/node/search/index"
)

// collectStatistics adds the statistics of all shards to the request, if its scores depend on them.
func (c *Command) collectStatistics(ctx context.Context, s search.Scoring) error {
	for range s.StatisticsRounds() {
		var sum *index.Statistics
		err := c.gather(ctx, Statistics, search.NoSuchIndex(c.Request.Index), func(_ *keyspace.IndexDefinition, streams []*stream) error {
			if sum = new(index.Statistics); c.Request.Statistics != nil {
				sum.Add(c.Request.Statistics)
			}
			return eachPart(streams, func(p *Part) { sum.Add(p.Statistics) })
		})
		if err != nil {
			return err
		}
		c.Request.Statistics = sum
	}
	return nil
}

// eachPart calls fn with the remaining parts of all streams, until one fails.
func eachPart(streams []*stream, fn func(*Part)) error {
	for _, stream := range streams {
		for p, err := range stream.rest() {
			if err != nil {
				return err
			}
			fn(p)
		}
	}
	return nil
}

// Tags returns the result of FT.TAGVALS on all shards.
func (c *Command) Tags(ctx context.Context) (tags []string, _ error) {
	err := c.gather(ctx, Tags, search.NoSuchIndex(c.Request.Index), func(_ *keyspace.IndexDefinition, streams []*stream) error {
		tags = nil
		return eachPart(streams, func(p *Part) { tags = append(tags, p.Tags...) })
	})
	slices.Sort(tags)
	return slices.Compact(tags), err
}

// Search returns the result of FT.SEARCH on all shards.
func (c *Command) Search(ctx context.Context, s *search.Search) (result search.Result, _ error) {
	if err := c.collectStatistics(ctx, s); err != nil {
		return result, err
	}
	err := c.gather(ctx, Search, search.NoSuchIndex(s.Index), func(_ *keyspace.IndexDefinition, streams []*stream) error {
		results := make([]search.Result, len(streams))
		for i, stream := range streams {
			for p, err := range stream.rest() {
				if err != nil {
					return err
				}
				results[i] = search.Result{Total: p.Total, Rows: append(results[i].Rows, p.Rows...), TiesByKey: p.TiesByKey}
			}
		}
		result = s.Merge(results)
		return nil
	})
	return result, err
}

// Aggregate returns the result of FT.AGGREGATE or FT.HYBRID on all shards, and the name of the index. The shards stream their
// documents through one pipeline on this node.
func (c *Command) Aggregate(ctx context.Context, op Op, g search.Pipelined) (result aggregate.Result, name string, _ error) {
	if err := c.collectStatistics(ctx, g); err != nil {
		return result, "", err
	}
	c.Request.MayOmit = true
	err := c.gather(ctx, op, search.NoSuchIndex(c.Request.Index), func(d *keyspace.IndexDefinition, streams []*stream) error {
		definition, err := schema.Parse(d.Args)
		if err != nil {
			return err
		}
		plan, err := g.Compile(definition)
		if err != nil {
			return err
		}
		name = d.Name
		result, err = plan.Run(ctx, g.Merge(plan, func(yield func(aggregate.Document, error) bool) {
			for _, stream := range streams {
				for p, err := range stream.rest() {
					if err != nil {
						yield(aggregate.Document{}, err)
						return
					}
					for i := range p.Documents {
						if !yield(p.Documents[i].unpack(), nil) {
							return
						}
					}
				}
			}
		}))
		return err
	})
	return result, name, err
}

// Info returns the state of an index on all shards, and its definition. unknown is the error if there is none.
func (c *Command) Info(ctx context.Context, unknown error) (info *search.Info, definition *schema.Schema, _ error) {
	err := c.gather(ctx, Info, unknown, func(d *keyspace.IndexDefinition, streams []*stream) (err error) {
		info = &search.Info{Name: d.Name, Progress: 1}
		if err := eachPart(streams, func(p *Part) { info.Add(p.Info) }); err != nil {
			return err
		}
		definition, err = schema.Parse(d.Args)
		return err
	})
	return info, definition, err
}

// Cursor runs FT.CURSOR on the node that has the cursor, and returns its reply, or nil if no node that responds has it.
// Cluster clients send a command without keys to any node.
func (c *Command) Cursor(ctx context.Context) ([]byte, error) {
	req := c.Request
	req.Op = Cursor
	if p, err := only(ctx, &req, c.handle); err != nil || p.Reply != nil {
		return p.Reply, err
	}
	peers := c.cfg.Peers()
	replies := make(chan []byte, len(peers))
	ctx, cancel := context.WithCancel(ctx)
	for _, to := range peers {
		go func() {
			p, _ := only(ctx, &req, c.pool.handler(to)) // a node that fails has lost its cursors, or cannot be asked
			replies <- p.Reply
		}()
	}
	var found []byte
	for range peers {
		if reply := <-replies; reply != nil {
			found = reply
			defer time.AfterFunc(straggle, cancel).Stop()
		}
	}
	cancel()
	return found, nil
}

// straggle is how long Cursor waits for the other nodes once it has a reply. Canceling a request costs its connection.
const straggle = 20 * time.Millisecond
