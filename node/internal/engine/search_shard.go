package engine

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/node/command"
	"github.com/redoubtdb/redoubt/node/internal/fanout"
	"github.com/redoubtdb/redoubt/node/internal/search"
	"github.com/redoubtdb/redoubt/node/internal/search/aggregate"
	"github.com/redoubtdb/redoubt/node/internal/search/index"
	"github.com/redoubtdb/redoubt/node/resp"
)

// A primary responds to the coordinator of an FT command (package fanout) as it would to a client: it fixes a view under
// the lock, waits until all that the view shows is committed, and then checks its lease. It searches only the slots
// that it serves at that moment, and names them.

const (
	errNotPrimary fanout.Unavailable = "its primary is changing"
	errNotOwner   fanout.Unavailable = "the index definitions are moving to another shard"

	errUnknownRequest command.Error = "ERR a node does not know this search request; finish upgrading the cluster"
)

// shardRead is a request that only reads.
type shardRead struct {
	*index.Runner
	e    *Engine
	req  *fanout.Request
	send func(*fanout.Part) error

	view  *search.View          // nil: none is open
	allow func(key string) bool // the keys that the response covers; nil: all
}

// ServeShard implements fanout.Shard. The lock is not held.
func (e *Engine) ServeShard(ctx context.Context, req *fanout.Request, send func(*fanout.Part) error) error {
	r := &shardRead{Runner: e.indexes.Background(ctx, e), e: e, req: req}
	r.send = func(p *fanout.Part) error {
		r.Close() // other searches need the processor while this one waits
		return send(p)
	}
	defer r.close()
	err := error(errUnknownRequest)
	switch req.Op {
	case fanout.Search:
		err = r.search()
	case fanout.Aggregate:
		err = r.aggregate()
	case fanout.Info:
		err = r.info()
	case fanout.Definitions:
		err = r.definitions()
	case fanout.Cursor:
		err = r.cursor()
	case fanout.Define:
		err = e.define(ctx, req)
	case fanout.Revert:
		err = indexBuilds{e}.revertFor(ctx, req.Definition)
	case fanout.DeleteDocuments:
		err = e.deleteShardDocuments(ctx, req, send)
	}
	switch {
	case errors.Is(err, ErrLost):
		return errNotPrimary
	case errors.Is(err, index.ErrChanged):
		return fanout.Unavailable(err.Error())
	}
	return err
}

func (r *shardRead) close() {
	if r.Close(); r.view != nil {
		r.e.Lock()
		defer r.e.lock.Unlock()
		r.e.indexes.Close(r.view)
	}
}

// header describes the shard for a request. The lock is held.
func (e *Engine) header(req *fanout.Request) *fanout.Header {
	return &fanout.Header{Slots: fanout.Slots{Set: e.Router.Served()}, Definition: e.ks.Indexes().Resolve(req.Index)}
}

// begin calls step under the lock until it is done, and sends the header once that is certain. A step's error that
// the coordinator should believe only of the current definition is returned after the header.
func (r *shardRead) begin(step func(*fanout.Header) (done bool, _ error)) (h *fanout.Header, err error) {
	var t *term
	var seq uint64
	for done := false; !done && err == nil && r.Err() == nil; {
		r.Locked(func() (work int) {
			if t = r.e.term; t == nil || t.tainted || t.leaving {
				r.Fail(errNotPrimary)
				return 0
			}
			h, seq = r.e.header(r.req), t.executed
			if done, err = step(h); !done {
				return index.WorkSlice + 1
			}
			return 0
		})
	}
	if r.Close(); r.Err() == nil {
		r.Fail(r.e.confirm(r.Context(), t, seq))
	}
	if r.Err() == nil {
		r.Fail(r.send(&fanout.Part{Header: h}))
	}
	return h, cmp.Or(r.Err(), err)
}

// confirm waits until an entry of a term is committed, and checks that no other primary can exist yet.
func (e *Engine) confirm(ctx context.Context, t *term, seq uint64) error {
	if err := e.Commits.await(ctx, t.generation, seq); err != nil {
		return err
	}
	if !t.Valid() {
		return ErrLost
	}
	return nil
}

// sessionFor returns a session with the rights of the coordinator's client. The lock is held.
func (e *Engine) sessionFor(req *fanout.Request) (s *Session, err error) {
	s = e.NewSession(0, Peer{Addr: req.ClientAddr}, nil)
	s.name, s.authenticated = req.ClientName, true
	s.account, err = e.Users.Unlisted(req.User, cmp.Or(req.Rules, "on ~* &* +@all"))
	return s, err
}

// userKeys returns the keys of an index that the request's user may read, or nil for all. The lock is held.
func (r *shardRead) userKeys() (func(key string) bool, error) {
	definition, err := r.e.indexes.Schema(r.req.Index)
	if err != nil || r.req.Rules == "" {
		return nil, err
	}
	s, err := r.e.sessionFor(r.req)
	if err != nil {
		return nil, err
	}
	args := make([][]byte, len(r.req.Args))
	for i, a := range r.req.Args {
		args[i] = []byte(a)
	}
	cmd, err := r.e.table.Lookup(args)
	if err != nil {
		return nil, err
	}
	return s.keyFilter(cmd, args, command.KeyAccess, definition.Prefixes), nil
}

// servedKeys returns a filter for the keys of the slots that the shard serves, or nil if it has no others.
func (e *Engine) servedKeys() func(key string) bool {
	serves := e.Router.Served()
	if st := e.ks.Ownership(); st != nil && len(st.Moves()) == 0 && st.Owned() == serves {
		return nil
	}
	return func(key string) bool { return serves.Has(slot.Of([]byte(key))) }
}

// open is the step that fixes a view, if the shard has the index.
func (r *shardRead) open(h *fanout.Header) (done bool, err error) {
	if h.Definition == nil {
		return true, nil
	}
	if r.view, err = r.e.indexes.Open(r.req.Index, time.Now().UnixMilli()); r.view == nil {
		if r.e.indexes.AwaitsOutcome(r.req.Index) {
			r.Idle()
		}
		return false, err
	}
	if r.req.Repeated {
		r.view.KeepAll()
	}
	r.allow, err = r.userKeys()
	r.allow = search.Both(r.allow, r.e.servedKeys())
	return true, err
}

func (r *shardRead) search() error {
	request, err := search.ParseSearch(r.req.Args[1:])
	if err != nil {
		return err
	}
	if _, err := r.begin(r.open); err != nil || r.view == nil {
		return err
	}
	result, err := request.Rows(r.Runner, r.view, r.allow)
	for rows, last := result.Rows, false; err == nil && !last; {
		n := 0
		for size := 0; n < len(rows) && size < fanout.PartSize; n++ {
			size += rows[n].Size()
		}
		err = r.send(&fanout.Part{Total: result.Total, Rows: rows[:n]})
		rows, last = rows[n:], n == len(rows)
	}
	return err
}

func (r *shardRead) aggregate() error {
	request, err := search.ParseAggregation(r.req.Args[1:])
	if err != nil {
		return err
	}
	if _, err := r.begin(r.open); err != nil || r.view == nil {
		return err
	}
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
		if info, _, _ = r.e.indexes.Info(r.req.Index); info.Progress == 1 && r.e.servedKeys() != nil { // userKeys has found it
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
		h.All, h.Level = command.AllIndexesEffect(r.e.ks.Indexes()), r.e.Level()
		for _, d := range r.e.ks.Indexes().All() {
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
	owner, cursors := aggregate.Owner{Index: request.index, Rules: r.req.Rules}, &r.e.indexes.Cursors
	r.Locked(func() int {
		owner.Account = r.e.Users.Account(r.req.User)
		if d := r.e.ks.Indexes().Resolve(request.index); d != nil {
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
