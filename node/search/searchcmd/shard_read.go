package searchcmd

import (
	"cmp"
	"context"
	"time"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/search/aggregate"
	"github.com/redoubtdb/redoubt/internal/resp"
	"github.com/redoubtdb/redoubt/node/search"
	"github.com/redoubtdb/redoubt/node/search/fanout"
	"github.com/redoubtdb/redoubt/node/search/index"
)

// shardRead is a request that only reads.
type shardRead struct {
	*index.Runner
	shard *Shard
	req   *fanout.Request
	send  func(*fanout.Part) error

	view  *search.View          // nil: none is open
	allow func(key string) bool // the keys that the response covers; nil: all
}

func (r *shardRead) close() {
	if r.Close(); r.view != nil {
		r.shard.env.Lock.Lock()
		defer r.shard.env.Lock.Unlock()
		r.shard.env.Indexes.Close(r.view)
	}
}

// begin calls step under the lock until it is done, and sends the header once that is certain. A step's error that
// the coordinator should believe only of the current definition is returned after the header.
func (r *shardRead) begin(step func(*fanout.Header) (done bool, _ error)) (h *fanout.Header, err error) {
	var confirm func(context.Context) error
	for done := false; !done && err == nil && r.Err() == nil; {
		r.Locked(func() (work int) {
			if confirm = r.shard.env.Primary.BeginRead(); confirm == nil {
				r.Fail(errNotPrimary)
				return 0
			}
			h = r.shard.header(r.req)
			if done, err = step(h); !done {
				return index.WorkSlice + 1
			}
			return 0
		})
	}
	if r.Close(); r.Err() == nil {
		r.Fail(confirm(r.Context()))
	}
	if r.Err() == nil {
		r.Fail(r.send(&fanout.Part{Header: h}))
	}
	return h, cmp.Or(r.Err(), err)
}

// userKeys returns the keys of an index that the request's user may read, or nil for all. The lock is held.
func (r *shardRead) userKeys() (func(key string) bool, error) {
	definition, err := r.shard.env.Indexes.Schema(r.req.Index)
	if err != nil || r.req.Rules == "" {
		return nil, err
	}
	proxy, err := r.shard.proxyFor(r.req)
	if err != nil {
		return nil, err
	}
	args := make([][]byte, len(r.req.Args))
	for i, a := range r.req.Args {
		args[i] = []byte(a)
	}
	cmd, err := r.shard.env.Table.Lookup(args)
	if err != nil {
		return nil, err
	}
	return proxy.KeyFilter(cmd, args, command.KeyAccess, definition.Prefixes), nil
}

// open is the step that fixes a view, if the shard has the index.
func (r *shardRead) open(h *fanout.Header) (done bool, err error) {
	if h.Definition == nil {
		return true, nil
	}
	if r.view, err = r.shard.env.Indexes.Open(r.req.Index, r.shard.env.Now().UnixMilli()); r.view == nil {
		if r.shard.env.Indexes.AwaitsOutcome(r.req.Index) {
			r.Idle()
		}
		return false, err
	}
	if r.req.Repeated {
		r.view.KeepAll()
	}
	r.allow, err = r.userKeys()
	r.allow = search.Both(r.allow, r.shard.servedKeys())
	return true, err
}

func (r *shardRead) search() error {
	request, err := parseSearch(r.req.Args[1:], r.req.Valkey)
	if err != nil {
		return err
	}
	if _, err := r.begin(r.open); err != nil || r.view == nil {
		return err
	}
	request.UseStatistics(r.req.Statistics)
	result, err := request.Rows(r.Runner, r.view, r.allow)
	if err != nil {
		return err
	}
	return sendInParts(result.Rows, (*search.Row).Size, func(rows []search.Row) error {
		return r.send(&fanout.Part{Total: result.Total, Rows: rows, TiesByKey: result.TiesByKey})
	})
}

// sendInParts calls send at least once.
func sendInParts[T any](items []T, sizeOf func(*T) int, send func([]T) error) error {
	for {
		n := 0
		for size := 0; n < len(items) && size < fanout.PartSize; n++ {
			size += sizeOf(&items[n])
		}
		if err := send(items[:n]); err != nil || n == len(items) {
			return err
		}
		items = items[n:]
	}
}

func (r *shardRead) tags() error {
	if _, err := r.begin(r.open); err != nil || r.view == nil {
		return err
	}
	tags, err := r.view.Tags(r.Runner, r.req.Args[2], r.allow)
	if err != nil {
		return err
	}
	return sendInParts(tags, func(tag *string) int { return len(*tag) }, func(tags []string) error { return r.send(&fanout.Part{Tags: tags}) })
}

// statistics leaves out the documents of slots that are moving in or have moved out, which another shard counts.
func (r *shardRead) statistics() (err error) {
	var request search.Scoring
	if r.req.Command == "ft.search" {
		request, err = parseSearch(r.req.Args[1:], r.req.Valkey)
	} else {
		request, err = r.parsePipelined()
	}
	if err != nil {
		return err
	}
	_, err = r.begin(func(h *fanout.Header) (bool, error) {
		done, err := r.open(h)
		if r.view != nil && r.shard.env.Keyspace().Ownership() != nil && r.shard.servedKeys() != nil {
			r.view.CountOnly(h.Slots.Set)
		}
		return done, err
	})
	if err != nil || r.view == nil {
		return err
	}
	request.UseStatistics(r.req.Statistics)
	statistics, err := request.Statistics(r.Runner, r.view, r.allow)
	if err != nil {
		return err
	}
	return r.send(&fanout.Part{Statistics: statistics})
}

func (r *shardRead) parsePipelined() (search.Pipelined, error) {
	if r.req.Command == "ft.hybrid" {
		return search.ParseHybrid(r.req.Args[1:])
	}
	return parseAggregation(r.req.Args[1:], r.req.Valkey)
}

func (r *shardRead) aggregate() error {
	request, err := r.parsePipelined()
	if err != nil {
		return err
	}
	if _, err := r.begin(r.open); err != nil || r.view == nil {
		return err
	}
	request.UseStatistics(r.req.Statistics)
	plan, err := request.Compile(r.view.Schema())
	if err != nil {
		return err
	}
	part, size := &fanout.Part{}, 0
	for d, err := range request.Documents(r.Runner, r.view, r.allow, plan) {
		if err == nil && size >= fanout.PartSize {
			err = r.send(part)
			part, size = &fanout.Part{}, 0
		}
		if err != nil {
			return err
		}
		packed, n := fanout.Pack(d)
		part.Documents, size = append(part.Documents, packed), size+n
	}
	return r.send(part)
}

// info counts the documents if the index also has keys of slots that the shard does not serve.
func (r *shardRead) info() error {
	var info *search.Info
	_, err := r.begin(func(h *fanout.Header) (bool, error) {
		if h.Definition == nil {
			return true, nil
		}
		if allow, err := r.userKeys(); err != nil || allow != nil {
			return true, cmp.Or(err, error(errIndexNoPerm))
		}
		if info, _, _ = r.shard.env.Indexes.Info(r.req.Index); info.Progress == 1 && r.shard.servedKeys() != nil { // userKeys has found it
			return r.open(h)
		}
		return true, nil
	})
	if err == nil && r.view != nil {
		info.Stats.Docs, err = r.view.CountKeys(r.Runner, r.allow)
	}
	if err != nil || info == nil {
		return err
	}
	return r.send(&fanout.Part{Info: info})
}

func (r *shardRead) definitions() error {
	_, err := r.begin(func(h *fanout.Header) (bool, error) {
		if !h.Slots.Has(command.IndexSlot) {
			r.Fail(errNotOwner)
		}
		h.All = command.AllIndexesEffect(r.shard.env.Keyspace().Indexes())
		for _, d := range r.shard.env.Keyspace().Indexes().All() {
			h.Names = append(h.Names, d.Name)
		}
		return true, nil
	})
	return err
}

// cursor sends nothing if this node does not have the cursor.
func (r *shardRead) cursor() error {
	request, err := parseCursor(r.req.Args[1:])
	if err != nil {
		return err
	}
	owner, cursors := aggregate.Owner{Index: request.index, Rules: r.req.Rules}, &r.shard.env.Indexes.Cursors
	r.Locked(func() int {
		owner.Account = r.shard.env.Users.Account(r.req.User)
		if d := r.shard.env.Keyspace().Indexes().Resolve(request.index); d != nil {
			owner.Index = d.Name
		}
		return 0
	})
	out := &resp.Writer{Proto: r.req.Proto}
	if request.delete {
		if cursors.Delete(owner, request.id, time.Now()) != nil {
			return nil
		}
		out.OK()
	} else if page, err := cursors.Read(owner, request.id, request.count, time.Now()); err == nil {
		search.WritePage(r.Runner, out, page)
	} else {
		return nil
	}
	if r.Err() != nil {
		return r.Err()
	}
	return r.send(&fanout.Part{Reply: out.B})
}
