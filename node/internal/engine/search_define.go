package engine

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/redoubtdb/redoubt/internal/slot/migration"
	"github.com/redoubtdb/redoubt/internal/storage/level"
	"github.com/redoubtdb/redoubt/node/command"
	"github.com/redoubtdb/redoubt/node/internal/argv"
	"github.com/redoubtdb/redoubt/node/internal/fanout"
	"github.com/redoubtdb/redoubt/node/keyspace"
	"github.com/redoubtdb/redoubt/wal"
)

// What a primary writes for the coordinator of an FT command (package fanout). A client's command is admitted, logged
// and attributed as if that client had sent it here.

// A shardWrite runs in place of alone, the handler of an FT command.
type shardWrite func(x *command.Ctx, args []string, alone searchHandler) error

// writeFor runs a request's command, and returns its error once its outcome is committed.
func (e *Engine) writeFor(ctx context.Context, req *fanout.Request, write shardWrite) (failed error) {
	e.Lock()
	s, err := e.sessionFor(req)
	e.lock.Unlock()
	if err != nil {
		return err
	}
	s.shardWrite = func(x *command.Ctx, args []string, alone searchHandler) error {
		failed = write(x, args, alone)
		return failed
	}
	reply, err := s.Do(ctx, req.Args...)
	switch {
	case err != nil:
		return err
	case failed != nil, !bytes.HasPrefix(reply, []byte("-")):
		return failed
	}
	refusal := strings.TrimSpace(string(reply[1:]))
	if code, _, _ := strings.Cut(refusal, " "); code == "READONLY" || code == "LOADING" || code == "BUSY" {
		return fanout.Unavailable(refusal)
	}
	return errors.New(refusal)
}

// define changes the definitions, if this shard owns them.
func (e *Engine) define(ctx context.Context, req *fanout.Request) error {
	return e.writeFor(ctx, req, func(x *command.Ctx, args []string, alone searchHandler) error {
		switch {
		case !e.Router.Serves(command.IndexSlot):
			return errNotOwner
		case req.Repeated && inEffect(x.KS.Indexes(), x.Cmd.Name, args):
			x.Out.OK()
			return nil
		}
		return alone(x, args)
	})
}

// inEffect reports whether the definitions are as a command would leave them.
func inEffect(definitions *keyspace.Indexes, name string, args []string) bool {
	d := definitions.Resolve(args[0])
	target, isAlias := definitions.Alias(args[0])
	switch name {
	case "ft.create":
		return d != nil && !isAlias && slices.Equal(d.Args, args[1:])
	case "ft.alter":
		fields := args[3:] // after SCHEMA ADD
		return d != nil && slices.Equal(d.Args[max(len(d.Args)-len(fields), 0):], fields)
	case "ft.dropindex":
		return d == nil
	case "ft.aliasadd":
		return isAlias && target == args[1]
	case "ft.aliasdel":
		return !isAlias
	}
	return false
}

// deleteShardDocuments deletes an index's keys in the slots that the shard serves.
func (e *Engine) deleteShardDocuments(ctx context.Context, req *fanout.Request, send func(*fanout.Part) error) error {
	var h *fanout.Header
	err := e.writeFor(ctx, req, func(x *command.Ctx, _ []string, _ searchHandler) error {
		if h = e.header(req); fanout.SameDefinition(h.Definition, req.Definition) {
			if err := permitIndexChange(x, h.Definition); err != nil {
				return err
			}
			keys, err := e.indexes.Keys(req.Index)
			if err != nil {
				return err
			}
			served := e.servedKeys()
			for _, key := range keys {
				if served == nil || served(key) {
					x.DeleteIn(0, []byte(key))
				}
			}
		}
		x.Out.OK()
		return nil
	})
	if err != nil {
		return err
	}
	return send(&fanout.Part{Header: h})
}

// ownsIndexes reports whether the definitions are this shard's, or may become that without another copy. The lock is held.
func (e *Engine) ownsIndexes() bool {
	st := e.ks.Ownership()
	return st == nil || st.Access(command.IndexSlot) != migration.Elsewhere
}

// CopiesIndexes implements fanout.Shard.
func (e *Engine) CopiesIndexes() bool {
	e.Lock()
	defer e.lock.Unlock()
	return e.serving() && !e.ownsIndexes() && e.ks.Indexes().Len() > 0
}

// CopyIndexes implements fanout.Shard. A search waits for the commit.
func (e *Engine) CopyIndexes(ctx context.Context, owner *fanout.Header) error {
	all := owner.All
	_, err := e.runInternalUnit(ctx, wal.ByMigration, func() error {
		if e.ownsIndexes() || slices.EqualFunc(command.AllIndexesEffect(e.ks.Indexes()), all, bytes.Equal) {
			return nil
		}
		if err := e.MayWrite(argv.Memory(all)); err != nil {
			return fanout.Unavailable(err.Error())
		}
		before := e.ks.Indexes().All()
		if !e.ctx.ReplaceIndexes(all) {
			return errUnknownRequest
		}
		if owner.Level >= level.IndexFailures { // an older owner could not undo an FT.ALTER
			indexBuilds{e}.beginCopies(before)
		}
		return nil
	})
	if errors.Is(err, ErrLost) {
		return errNotPrimary
	}
	return err
}
