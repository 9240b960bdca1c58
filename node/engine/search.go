package engine

import (
	"context"
	"time"

	"github.com/redoubtdb/redoubt/data/acl"
	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/internal/resp"
	"github.com/redoubtdb/redoubt/node/search/searchcmd"
	"github.com/redoubtdb/redoubt/wal"
)

// The engine's side of package searchcmd.

func (e *Engine) initSearch() {
	data := searchcmd.Data{Lock: e, Keyspace: e.Keyspace, Indexes: &e.indexes, Served: e.Router.Served, Now: e.Clock.Now}
	e.builds = searchcmd.NewBuilds(searchcmd.BuildEnv{
		Data: data, Logger: e.log, MaxMemory: &e.Limits.Memory, BaseMemory: withoutData,
		Primary: func() bool { return e.term.logs() },
		TryUnit: searchPrimary{e}.tryUnit,
	})
	e.indexes.Host = e.builds
	e.Search = searchcmd.New(searchcmd.Env{
		Data: data, Builds: e.builds, HoldTimeout: e.Router.HoldTimeout, AwaitMemory: e.Flow.awaitMemory,
		InWritingUnit: func() bool { return e.depth > 0 && !e.Unwritten() && e.admission.granted() },
		ReadPoint: func(cmd *command.Command, args [][]byte) (uint64, error) {
			if e.quarantined || e.term != nil && e.term.tainted {
				return 0, errLoading
			}
			return e.dependsOn(cmd, args), nil
		},
	})
	e.SearchShard = searchcmd.NewShard(searchcmd.ShardEnv{
		Data: data, Builds: e.builds, Table: e.table, Users: e.Users, Level: e.Level,
		Primary: searchPrimary{e}, ErrTermEnded: ErrLost,
		NewProxy: func(id searchcmd.Identity) searchcmd.Proxy {
			s := e.NewSession(0, Peer{Addr: id.Addr}, nil)
			s.account, s.name, s.authenticated = id.Account, id.Name, true
			s.internal = true
			return searchClient{s}
		},
	})
}

func searchRows() []*command.Command {
	return searchcmd.Rows(func(x *command.Ctx) (*searchcmd.Commands, searchcmd.Client) {
		return Of(x).Search, searchClient{SessionOf(x)}
	})
}

// fansOut reports whether a command reads the primaries of all shards instead of this node's data.
func (s *Session) fansOut(cmd *command.Command) bool {
	return cmd.Categories&command.CatSearch != 0 && s.e.Search.SpansShards(s.peer.Cluster)
}

// searchPrimary implements searchcmd.Primary.
type searchPrimary struct{ e *Engine }

func (p searchPrimary) Serving() bool             { return p.e.serving() }
func (p searchPrimary) MayWrite(size int64) error { return p.e.MayWrite(size) }

func (p searchPrimary) BeginRead() (confirm func(context.Context) error) {
	t := p.e.term
	if !t.active() {
		return nil
	}
	seq := t.executed
	return func(ctx context.Context) error {
		if err := p.e.Commits.await(ctx, t.generation, seq); err != nil {
			return err
		}
		if !t.Valid() {
			return ErrLost
		}
		return nil
	}
}

func (p searchPrimary) RunUnit(ctx context.Context, cause wal.Cause, fn func(*command.Ctx) error) error {
	_, err := p.e.runInternalUnit(ctx, cause, func() error { return fn(&p.e.ctx) })
	return err
}

// tryUnit is searchcmd.BuildEnv.TryUnit.
func (p searchPrimary) tryUnit(fn func(*command.Ctx)) {
	e := p.e
	if !e.term.active() || e.term.standby || e.frozen.by.Load() != nil {
		return
	}
	_, _ = e.internalUnit(wal.ByUnknown, func() error { // its only error is the term's end, and then the next primary decides
		fn(&e.ctx)
		return nil
	})
}

// searchClient implements searchcmd.Client and searchcmd.Proxy.
type searchClient struct{ s *Session }

func (c searchClient) Identity() searchcmd.Identity {
	return searchcmd.Identity{Account: c.s.account, Name: c.s.name, Addr: c.s.peer.Addr, Cluster: c.s.peer.Cluster}
}

func (c searchClient) KeyFilter(cmd *command.Command, args [][]byte, access command.KeyFlags, prefixes []string) func(key string) bool {
	if u := c.s.user(); !u.Unrestricted() {
		return u.KeyFilter(c.s.e.Users.Request(cmd, args), access, prefixes)
	}
	return nil
}

func (c searchClient) LogDeniedKeys(pattern string, args [][]byte) {
	c.s.logDenial(acl.DeniedKey, pattern, c.s.UserName(), args)
}

func (c searchClient) ExpiryLag(now int64) int64          { return c.s.expiryLag(now) }
func (c searchClient) CanWait() bool                      { return c.s.e.depth == 0 && c.s.client != nil }
func (c searchClient) Interceptor() searchcmd.Interceptor { return c.s.shardWrite }

func (c searchClient) Suspend(x *command.Ctx, cancel func()) *searchcmd.Wait {
	s, e, cmd := c.s, c.s.e, x.Cmd
	s.Block(command.Wait{Args: x.Args})
	b := s.blocked
	waiting, stop := context.WithCancel(context.Background()) // the search's own context ends at its timeout, before there is a reply
	b.cancel, b.searched = func() { cancel(); stop() }, waiting.Done()
	w := &searchcmd.Wait{Args: b.wait.Args, Out: &resp.Writer{Proto: x.Out.Proto, Limit: e.Limits.reply()}, Seq: e.dependsOn(cmd, x.Args)}
	w.Finish = func(seq uint64, took time.Duration) {
		b.mu.Lock()
		defer b.mu.Unlock()
		if b.over {
			return
		}
		e.Limits.refuseOversized(w.Out)
		e.stats.Took(e.stats.Count(cmd, w.Out.B), cmd, w.Args, took, e.Clock.Now().UnixMilli(), s.peer.Addr, s.name)
		s.noteSize(cmd, w.Out.Len())
		e.resolve(b, &Answer{out: w.Out, Seq: seq})
	}
	return w
}

func (c searchClient) Do(ctx context.Context, args []string, intercept searchcmd.Interceptor) ([]byte, error) {
	c.s.shardWrite = intercept
	return c.s.Do(ctx, args...)
}
