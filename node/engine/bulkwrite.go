package engine

import (
	"github.com/redoubtdb/redoubt/data/acl"
	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/internal/resp"
	"github.com/redoubtdb/redoubt/node/engine/bulk"
	"github.com/redoubtdb/redoubt/wal"
)

// The engine's side of package bulk.

func newImporter(e *Engine) bulk.Importer {
	return bulk.NewImporter(bulk.ImportEnv{
		Table: e.table, KeysOf: e.Router.KeysOf, Importing: e.Importing, Mode: e.mode, RequirePrimary: e.requirePrimary,
		TouchAllKeys: func() { e.everything = true }, ReleaseReaders: func() { releaseReaders(e) },
	})
}

func newRestorer(e *Engine, shard int) bulk.Restorer {
	return bulk.NewRestorer(bulk.RestoreEnv{
		Shard: shard, Table: e.table, Indexes: &e.indexes, MaxMemory: &e.Limits.Memory, MaxBulk: e.Limits.longestArgument,
		Importing: e.Importing, RequirePrimary: e.requirePrimary,
		Tail: func() (int64, uint64) { return e.term.epoch, e.term.executed },
	})
}

func bulkRows() []*command.Command {
	importer := func(x *command.Ctx) (*bulk.Importer, bulk.Client) { return &Of(x).importer, bulkClient{SessionOf(x)} }
	return []*command.Command{
		bulk.ImportRow(importer),
		bulk.ExportRow(importer),
		bulk.RestoreRow(func(x *command.Ctx) (*bulk.Restorer, bulk.Watcher) {
			return &Of(x).restorer, bulkClient{SessionOf(x)}
		}),
	}
}

func (e *Engine) requirePrimary() error {
	if e.term == nil {
		return ErrReadOnly
	}
	if e.term.standby {
		return ErrStandby
	}
	return nil
}

// Importing tells whether an import is under way, or an export has stopped writes. If so, the reply to the
// current command waits until that is committed. The lock is held.
func (e *Engine) Importing() bool {
	if e.ks.Import() == nil {
		return false
	}
	if t := e.term; t != nil && e.last.floor > t.Committed() {
		e.wait = max(e.wait, e.last.floor)
	}
	return true
}

// BulkWrite takes the lock and returns bulk.Unfinished.
func (e *Engine) BulkWrite() string {
	e.Lock()
	defer e.lock.Unlock()
	return bulk.Unfinished(e.ks)
}

// bulkClient implements bulk.Watcher.
type bulkClient struct{ s *Session }

func (c bulkClient) UserName() string   { return c.s.UserName() }
func (c bulkClient) Unrestricted() bool { return c.s.user().Unrestricted() }

func (c bulkClient) MayUseAllKeys(x *command.Ctx, access command.KeyFlags) bool {
	return c.s.mayUseAllKeys(x, access)
}

func (c bulkClient) Permit(cmd *command.Command, args [][]byte) error { return c.s.permit(cmd, args) }

func (c bulkClient) LogDeniedKeys(pattern string, args [][]byte) {
	c.s.logDenial(acl.DeniedKey, pattern, c.s.UserName(), args)
}

func (c bulkClient) Call(db int, out *resp.Writer, cmd *command.Command, args [][]byte) {
	s, own := c.s, c.s.db
	s.db = db
	defer func() { s.db = own }()
	s.e.Call(s, out, cmd, args)
}

func (c bulkClient) Watch(db int, key []byte, now int64) { c.s.watch(db, key, now) }
func (c bulkClient) Unwatch()                            { c.s.unwatch() }

func (c bulkClient) Watched(db int, key []byte) *bulk.Watch {
	if w := c.s.e.watched[watchKey{db, string(key)}][c.s]; w != nil {
		return &w.Watch
	}
	return nil
}

// expireExportStop resumes writes if the switch of an export has run out of time. A batch has begun on a primary.
func expireExportStop(e *Engine) {
	if !bulk.StopExpired(&e.ctx) || !e.term.active() || e.pause.at(e.ctx.Now) != pauseNothing || e.term.Admit(0) != nil {
		return
	}
	e.log.Warn("the switch of an export has timed out, resuming writes")
	_, _ = e.internalUnit(wal.ByExpiry, func() error { // its only error is the term's end, which the node is told, too
		e.ctx.Mode = command.Primary
		e.importer.EndStop(&e.ctx)
		return nil
	})
}
