package importer

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"sync"

	"github.com/redoubtdb/redoubt/internal/app/importer/replica"
	"github.com/redoubtdb/redoubt/internal/app/importer/sink"
	"github.com/redoubtdb/redoubt/internal/app/importer/spool"
	"github.com/redoubtdb/redoubt/internal/base/respreply"
	"github.com/redoubtdb/redoubt/internal/data/datatype"
	"github.com/redoubtdb/redoubt/node/command"
	"github.com/redoubtdb/redoubt/snapshot/rdb"
)

// follower turns what a source sends its replica into batches.
type follower struct {
	a     *attempt
	s     *source
	batch sink.Batch
	// The batch leads to offset, where db is selected.
	offset int64
	db     int
	sent   int64 // the offset of the batch before
	// partial is set within the snapshot and within a transaction: the source was never like this.
	partial bool
	keys    []command.KeyPos
}

var dataCommands = sync.OnceValue(func() *command.Table { return command.NewTable(command.Data()) })

// follow applies a source's snapshot, if it sends one, and then its stream until ctx ends.
func (a *attempt) follow(ctx context.Context, s *source) error {
	f := &follower{a: a, s: s, offset: s.link.Start.Offset, db: a.from[s.name].DB, partial: s.link.Snapshot != nil}
	// An earlier importer learns by this that it has a successor.
	if err := f.flush(ctx); err != nil {
		return err
	}
	if f.partial {
		if err := f.load(ctx); err != nil {
			return err
		}
	}
	r := respreply.NewReader(readerFunc(func(p []byte) (int, error) {
		if !f.partial && f.offset > f.sent && s.link.Stream.Empty() {
			if err := f.flush(ctx); err != nil {
				return 0, err
			}
		}
		return s.link.Stream.Read(p)
	}))
	var args [][]byte
	for {
		s.seen.Store(f.offset)
		request, err := r.Next()
		if err == nil && len(request.List) == 0 {
			err = respreply.ErrProtocol
		}
		if errors.Is(err, respreply.ErrProtocol) {
			return refusef("its replication stream has no valid command at offset %d (%w); use --scan to copy without replication", f.offset, err)
		}
		if err != nil {
			return err
		}
		args = args[:0]
		for _, word := range request.List {
			args = append(args, word.Text)
		}
		f.offset = s.link.Start.Offset + r.Taken
		if err = f.take(ctx, args); err == nil && !f.partial && f.batch.Full() {
			err = f.flush(ctx)
		}
		if err != nil {
			return err
		}
	}
}

type readerFunc func([]byte) (int, error)

func (r readerFunc) Read(p []byte) (int, error) { return r(p) }

func (f *follower) flush(ctx context.Context) error {
	s := f.s
	p := position{Point: replica.Point{History: s.link.History(), Offset: f.offset}, DB: f.db, Whole: !f.partial}
	f.sent = f.offset
	return f.a.send(ctx, s, &f.batch, p, func() {
		if p.Whole {
			s.link.Commit(p.Offset)
			s.committed.Store(p.Offset)
			s.whole.Store(true)
		}
	})
}

// load applies the snapshot.
func (f *follower) load(ctx context.Context) error {
	db := 0
	w := datatype.Writer{Exclusive: len(f.a.sources) > 1, Emit: func(args ...[]byte) error {
		if f.batch.Add(db, args...); f.batch.Full() {
			return f.flush(ctx)
		}
		return nil
	}}
	o := rdb.ScanOptions{
		Key: func(k rdb.Key) error {
			db = k.DB
			f.s.copied.Add(1)
			return w.Write(k.Name, k.Value, k.ExpireAt)
		},
		Library: func(_, code string) error { return w.Emit(loadLibrary([]byte(code))...) },
		Aux: func(name, value string) (err error) {
			// A replica passes on its primary's stream, in which no SELECT is due.
			if name == "repl-stream-db" {
				f.db, err = strconv.Atoi(value)
			}
			return err
		},
	}
	if f.a.SkipUnsupported {
		o.Skip = f.s.left.Add
	}
	_, rest, err := rdb.Scan(f.s.link.Snapshot, o)
	if err == nil {
		_, err = io.Copy(io.Discard, rest)
	}
	if err != nil && ctx.Err() == nil && !errors.Is(err, rdb.ErrUnsupported) && !errors.Is(err, spool.ErrDisk) {
		return refusef("its RDB snapshot cannot be read: %w; use --scan to copy without it", err)
	}
	if err != nil {
		return err
	}
	f.s.link.Snapshot.Close()
	for _, line := range f.s.leftOut() {
		f.a.Logger.Warn(line)
	}
	f.partial = false
	return f.flush(ctx)
}

// loadLibrary replaces, since every shard has the same libraries.
func loadLibrary(code []byte) [][]byte {
	return [][]byte{[]byte("FUNCTION"), []byte("LOAD"), []byte("REPLACE"), code}
}

// take deals with the command of the stream that ends at f.offset.
func (f *follower) take(ctx context.Context, args [][]byte) error {
	name, ranAt := strings.ToUpper(string(args[0])), f.s.link.Times.When(f.offset)
	switch name {
	case "PING", "REPLCONF", "PUBLISH", "SPUBLISH", "SCRIPT":
		return nil
	case "MULTI", "EXEC":
		f.partial = name == "MULTI"
		return nil
	case "SELECT":
		return f.add(ctx, args)
	case "EVAL", "EVALSHA":
		return refusef("it replicates scripts instead of their effects: set lua-replicate-commands to yes on the source, and start over with --replace")
	case "RESTORE-ASKING", "CLUSTER", "TRIMSLOTS", "SFLUSH":
		return fmt.Errorf("%w: %w", errAnew, errSlotsMove)
	case "FLUSHALL", "FLUSHDB", "SWAPDB", "FUNCTION":
		if len(f.a.sources) == 1 {
			break
		}
		if name != "FUNCTION" || len(args) < 3 || !command.EqualFold(args[1], "LOAD") {
			return fmt.Errorf("%w: %s ran on one source shard, but on the target it would affect the data of all shards", errAnew, name)
		}
		args = loadLibrary(args[len(args)-1])
	}
	f.s.changed.Store(f.offset)
	if name != "DEL" && name != "UNLINK" && name != "HDEL" {
		f.s.written.Store(f.offset)
	}
	if f.s.info.Before(8, 0) { // as every Valkey says of itself
		args = command.BeforeRedis8(args)
	}
	commands, err := f.s.left.Filter(f.db, replica.Absolute(name, args, ranAt))
	if err != nil && !errors.Is(err, rdb.ErrUnsupported) {
		return refusef("%w; copy again with --replace", err)
	}
	for i := 0; i < len(commands) && err == nil; i++ {
		err = f.add(ctx, commands[i])
	}
	return err
}

// add puts a command into the batch. Only a transaction that no node would take whole is cut.
func (f *follower) add(ctx context.Context, args [][]byte) (err error) {
	if command.EqualFold(args[0], "SELECT") {
		f.db, err = strconv.Atoi(string(args[len(args)-1]))
		return err
	}
	if !f.batch.Fits(args) {
		if !f.partial || !new(sink.Batch).Fits(args) {
			return fmt.Errorf("%w: %.40q with %d arguments exceeds a node's request limit", errAnew, args[0], len(args))
		}
		if err := f.flush(ctx); err != nil {
			return err
		}
	}
	f.batch.Add(f.db, args...)
	if cmd, err := dataCommands().Lookup(args); err == nil {
		if f.keys, _ = cmd.AppendKeys(f.keys[:0], args); len(f.keys) > 0 {
			f.s.recent.note(f.db, args[f.keys[0].Index])
		}
	}
	return nil
}
