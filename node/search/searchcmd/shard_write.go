package searchcmd

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/internal/mem/argv"
	"github.com/redoubtdb/redoubt/internal/slot/migration"
	"github.com/redoubtdb/redoubt/node/search/fanout"
	"github.com/redoubtdb/redoubt/wal"
)

// What a primary writes for the coordinator of an FT command (package fanout). A client's command is admitted, logged
// and attributed as if that client had sent it here.

// writeFor runs a request's command, and returns its error once its outcome is committed.
func (s *Shard) writeFor(ctx context.Context, req *fanout.Request, write Interceptor) (failed error) {
	s.env.Lock.Lock()
	proxy, err := s.proxyFor(req)
	s.env.Lock.Unlock()
	if err != nil {
		return err
	}
	reply, err := proxy.Do(ctx, req.Args, func(x *command.Ctx, c Client, args []string, local func() error) error {
		failed = write(x, c, args, local)
		return failed
	})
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
func (s *Shard) define(ctx context.Context, req *fanout.Request) error {
	return s.writeFor(ctx, req, func(x *command.Ctx, _ Client, args []string, local func() error) error {
		switch served := s.env.Served(); {
		case !served.Has(command.IndexSlot):
			return errNotOwner
		case req.Repeated && inEffect(x.KS.Indexes(), x.Cmd.Name, args):
			x.Out.OK()
			return nil
		}
		return local()
	})
}

// checkCreate refuses an FT.CREATE that this shard's keys rule out. It changes nothing.
func (s *Shard) checkCreate(ctx context.Context, req *fanout.Request, send func(*fanout.Part) error) error {
	var h *fanout.Header
	err := s.writeFor(ctx, req, func(x *command.Ctx, c Client, args []string, _ func() error) error {
		h = s.header(req)
		if err := checkNewDefinition(x, c, args[1:]); err != nil {
			return err
		}
		x.Out.OK()
		return nil
	})
	if err != nil {
		return err
	}
	return send(&fanout.Part{Header: h})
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

// deleteDocuments deletes an index's keys in the slots that the shard serves.
func (s *Shard) deleteDocuments(ctx context.Context, req *fanout.Request, send func(*fanout.Part) error) error {
	var h *fanout.Header
	err := s.writeFor(ctx, req, func(x *command.Ctx, c Client, _ []string, _ func() error) error {
		if h = s.header(req); fanout.SameDefinition(h.Definition, req.Definition) {
			if err := permitIndexChange(x, c, h.Definition); err != nil {
				return err
			}
			keys, err := s.env.Indexes.Keys(req.Index)
			if err != nil {
				return err
			}
			served := s.servedKeys()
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

// revert undoes an FT.ALTER that has failed on another shard.
func (s *Shard) revert(ctx context.Context, failed *keyspace.IndexDefinition) error {
	return s.env.Primary.RunUnit(ctx, wal.ByUnknown, func(x *command.Ctx) error {
		if !s.env.Builds.MayRevert() {
			return errNotOwner
		}
		if fanout.SameDefinition(x.KS.Indexes().Get(failed.Name), failed) {
			revertIndex(x, failed)
		}
		return nil
	})
}

// ownsIndexes reports whether the definitions are this shard's, or may become that without another copy. The lock is held.
func (s *Shard) ownsIndexes() bool {
	st := s.env.Keyspace().Ownership()
	return st == nil || st.Access(command.IndexSlot) != migration.Elsewhere
}

// CopiesIndexes implements fanout.Shard.
func (s *Shard) CopiesIndexes() bool {
	s.env.Lock.Lock()
	defer s.env.Lock.Unlock()
	return s.env.Primary.Serving() && !s.ownsIndexes() && s.env.Keyspace().Indexes().Len() > 0
}

// CopyIndexes implements fanout.Shard. A search waits for the commit.
func (s *Shard) CopyIndexes(ctx context.Context, owner *fanout.Header) error {
	all := owner.All
	err := s.env.Primary.RunUnit(ctx, wal.ByMigration, func(x *command.Ctx) error {
		if s.ownsIndexes() || slices.EqualFunc(command.AllIndexesEffect(x.KS.Indexes()), all, bytes.Equal) {
			return nil
		}
		if err := s.env.Primary.MayWrite(argv.Memory(all)); err != nil {
			return fanout.Unavailable(err.Error())
		}
		before := x.KS.Indexes().All()
		if !x.ReplaceIndexes(all) {
			return fanout.ErrUnknownOp
		}
		s.env.Builds.BeginCopies(x, before)
		return nil
	})
	if errors.Is(err, s.env.ErrTermEnded) {
		return errNotPrimary
	}
	return err
}
