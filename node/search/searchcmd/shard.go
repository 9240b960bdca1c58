package searchcmd

import (
	"cmp"
	"context"
	"errors"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/node/auth/users"
	"github.com/redoubtdb/redoubt/node/search/fanout"
	"github.com/redoubtdb/redoubt/node/search/index"
	"github.com/redoubtdb/redoubt/wal"
)

const (
	errNotPrimary fanout.Unavailable = "its primary is changing"
	errNotOwner   fanout.Unavailable = "the index definitions are moving to another shard"
)

// ShardEnv is what a Shard needs from the engine.
type ShardEnv struct {
	Data
	Builds  *Builds
	Table   *command.Table
	Users   *users.Registry
	Level   func() int // the shard's format level
	Primary Primary
	// NewProxy returns a session for a client of another node.
	NewProxy func(Identity) Proxy
	// ErrTermEnded is the error with which Primary and Proxy report that the node is no longer the primary.
	ErrTermEnded error
}

// Primary reads and writes as the shard's primary.
type Primary interface {
	// Serving reports whether the node is the primary and accepts writes.
	Serving() bool
	// BeginRead returns nil unless the node may answer as the primary. confirm is called without the lock. It waits
	// until the data as of BeginRead is committed, and checks that no other primary can exist yet.
	BeginRead() (confirm func(context.Context) error)
	// RunUnit takes the lock and runs fn as a unit of its own. It does not wait for the commit.
	RunUnit(ctx context.Context, cause wal.Cause, fn func(*command.Ctx) error) error
	// MayWrite decides whether that unit may write about size bytes.
	MayWrite(size int64) error
}

// A Proxy stands in for the coordinator's client, with its name and rights.
type Proxy interface {
	Client
	// Do takes the lock, runs an FT command through intercept, and returns its reply once that is committed.
	Do(ctx context.Context, args []string, intercept Interceptor) (reply []byte, _ error)
}

// An Interceptor runs in place of an FT command's handler, which it may call as local.
type Interceptor func(x *command.Ctx, c Client, args []string, local func() error) error

// Shard responds to the coordinator of an FT command as a primary would to a client: it fixes a view under the lock,
// waits until all that the view shows is committed, and then checks its lease. It searches only the slots that it
// serves at that moment, and names them. It implements fanout.Shard, whose callers do not hold the lock.
type Shard struct{ env ShardEnv }

// NewShard returns the responder of a node.
func NewShard(env ShardEnv) *Shard { return &Shard{env} }

// ServeShard implements fanout.Shard.
func (s *Shard) ServeShard(ctx context.Context, req *fanout.Request, send func(*fanout.Part) error) error {
	r := &shardRead{Runner: s.env.Indexes.Background(ctx, s.env.Lock), shard: s, req: req}
	r.send = func(p *fanout.Part) error {
		r.Close() // other searches need the processor while this one waits
		return send(p)
	}
	defer r.close()
	err := error(fanout.ErrUnknownOp)
	switch req.Op {
	case fanout.Search:
		err = r.search()
	case fanout.Aggregate, fanout.Hybrid:
		err = r.aggregate()
	case fanout.Statistics:
		err = r.statistics()
	case fanout.Tags:
		err = r.tags()
	case fanout.Info:
		err = r.info()
	case fanout.Definitions:
		err = r.definitions()
	case fanout.Cursor:
		err = r.cursor()
	case fanout.Define:
		err = s.define(ctx, req)
	case fanout.CheckCreate:
		err = s.checkCreate(ctx, req, send)
	case fanout.Revert:
		err = s.revert(ctx, req.Definition)
	case fanout.DeleteDocuments:
		err = s.deleteDocuments(ctx, req, send)
	}
	switch {
	case errors.Is(err, s.env.ErrTermEnded):
		return errNotPrimary
	case errors.Is(err, index.ErrChanged):
		return fanout.Unavailable(err.Error())
	}
	return err
}

// header describes the shard for a request. The lock is held.
func (s *Shard) header(req *fanout.Request) *fanout.Header {
	return &fanout.Header{Slots: fanout.Slots{Set: s.env.Served()}, Definition: s.env.Keyspace().Indexes().Resolve(req.Index), Level: s.env.Level()}
}

// servedKeys returns a filter for the keys of the slots that the shard serves, or nil if it has no others.
func (s *Shard) servedKeys() func(key string) bool {
	serves := s.env.Served()
	if st := s.env.Keyspace().Ownership(); st != nil && len(st.Moves()) == 0 && st.Owned() == serves {
		return nil
	}
	return func(key string) bool { return serves.Has(slot.Of([]byte(key))) }
}

// proxyFor returns a session with the rights of the coordinator's client. The lock is held.
func (s *Shard) proxyFor(req *fanout.Request) (Proxy, error) {
	account, err := s.env.Users.Unlisted(req.User, cmp.Or(req.Rules, "on ~* &* +@all"))
	if err != nil {
		return nil, err
	}
	return s.env.NewProxy(Identity{Account: account, Name: req.ClientName, Addr: req.ClientAddr}), nil
}
