package importer

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/datatype"
	"github.com/redoubtdb/redoubt/data/rdb"
	"github.com/redoubtdb/redoubt/data/sourceindex"
	"github.com/redoubtdb/redoubt/internal/resp/respreply"
	"github.com/redoubtdb/redoubt/internal/text/advice"
	"github.com/redoubtdb/redoubt/jobs/importer/replica"
	"github.com/redoubtdb/redoubt/jobs/importer/sink"
	"github.com/redoubtdb/redoubt/jobs/importer/split"
	"github.com/redoubtdb/redoubt/jobs/importer/spool"
)

// follower turns what a source sends its replica into batches.
type follower struct {
	a        *attempt
	s        *source
	splitter split.Splitter
	lanes    []lane // one for each shard
	flushes  flushQueue
	// The batches lead to offset, where db is selected.
	offset   int64
	db       int
	previous int64 // where the command that ends at offset begins
	sent     int64 // the offset of the last flush
	full     bool  // it is time to send a batch
	// partial is set within the snapshot and within a transaction: the source was never like this.
	partial bool
	// valkeyJSON: the source's JSON commands are those of valkey-json.
	valkeyJSON bool
}

// follow applies a source's snapshot, if it sends one, and then its stream until ctx ends.
func (a *attempt) follow(ctx context.Context, s *source) error {
	f := &follower{a: a, s: s, offset: s.link.Start.Offset, db: a.from.earliest(s.name).DB, partial: s.link.Snapshot != nil}
	f.splitter, f.lanes = split.Splitter{Shards: len(a.out), Owner: a.target.owner}, make([]lane, len(a.out))
	for i, positions := range a.from {
		f.lanes[i] = lane{applied: positions[s.name].Offset, last: positions[s.name]}
	}
	f.valkeyJSON = s.info.HasModule("json") || s.info["valkey_version"] != "" && !s.info.HasModule("ReJSON")
	if _, err := f.changeIndexes(func(*sourceindex.Catalog) {}); err != nil { // an earlier importer may have skipped some
		return err
	}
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
		f.previous, f.offset = f.offset, s.link.Start.Offset+r.Taken
		if err = f.take(ctx, args); err == nil && !f.partial && f.full {
			err = f.flush(ctx)
		}
		if err != nil {
			return err
		}
	}
}

type readerFunc func([]byte) (int, error)

func (r readerFunc) Read(p []byte) (int, error) { return r(p) }

// load applies the snapshot.
func (f *follower) load(ctx context.Context) error {
	db, shard := 0, 0
	w := datatype.Writer{Exclusive: len(f.a.sources) > 1, Emit: func(args ...[]byte) error {
		b := &f.lanes[shard].batch
		if b.Add(db, args...); b.Full() {
			return f.send(ctx, shard, f.position(f.offset, false), func() {})
		}
		return nil
	}}
	o := rdb.ScanOptions{
		Key: func(k rdb.Key) error {
			db, shard = k.DB, f.a.target.owner(k.Name)
			f.s.copied.Add(1)
			return w.Write(k.Name, k.Value, k.ExpireAt)
		},
		Library: func(_, code string) (err error) {
			for shard = 0; shard < len(f.lanes) && err == nil; shard++ {
				err = w.Emit(loadLibrary([]byte(code))...)
			}
			return err
		},
		Module: f.loadIndexes,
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
	if errors.Is(err, rdb.ErrSlotMigration) {
		return fmt.Errorf("%w: %w", errAnew, errSlotsMove)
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
		return refusef("it replicates scripts instead of their effects: set lua-replicate-commands to yes on the source, and start over with %w", advice.Replace)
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
	if done, err := f.followIndexes(ctx, args); done || err != nil {
		return err
	}
	if f.s.info.Before(8, 0) { // as every Valkey says of itself
		args = command.BeforeRedis8(args)
	}
	commands, err := f.s.left.Filter(f.db, replica.Absolute(name, args, ranAt))
	if err != nil && !errors.Is(err, rdb.ErrUnsupported) {
		return refusef("%w; copy again with %w", err, advice.Replace)
	}
	for i := 0; i < len(commands) && err == nil; i++ {
		err = f.translate(ctx, commands[i])
	}
	return err
}

// translate adds the commands that have the result which a command had at the source.
func (f *follower) translate(ctx context.Context, args [][]byte) (err error) {
	if !f.valkeyJSON {
		return f.add(ctx, args)
	}
	commands := command.FromValkeyJSON(args)
	if len(commands) > 1 {
		if plan, err := f.splitter.Split(f.db, args); err == nil && plan.Spans {
			f.a.warnOfSpan(strings.ToUpper(string(args[0])), plan)
		}
	}
	for i := 0; i < len(commands) && err == nil; i++ {
		err = f.add(ctx, commands[i])
	}
	return err
}

// add passes a command to the shards that it concerns.
func (f *follower) add(ctx context.Context, args [][]byte) (err error) {
	if command.EqualFold(args[0], "SELECT") {
		f.db, err = strconv.Atoi(string(args[len(args)-1]))
		return err
	}
	plan, err := f.splitter.Split(f.db, args)
	if err != nil {
		return refusef("%.40q of key %.100q: %w; give its keys a common hash tag and copy again with %w, or import into one shard and then reshard", args[0], plan.Key, err, advice.Replace)
	}
	if plan.Key != nil {
		f.s.recent.note(f.db, plan.Key)
	}
	if plan.Spans {
		f.a.warnOfSpan(strings.ToUpper(string(args[0])), plan)
	}
	if plan.Transfer != nil {
		if err := f.transfer(ctx, plan.Transfer); err != nil {
			return fmt.Errorf("%.40q across shards: %w", args[0], err)
		}
	}
	for i := 0; i < len(plan.Parts) && err == nil; i++ {
		err = f.addTo(ctx, plan.Parts[i].Shard, f.db, plan.Parts[i].Args)
	}
	return err
}

// warnOfSpan says once for each command that the application uses it across shards.
func (im *importer) warnOfSpan(name string, plan split.Plan) {
	if _, known := im.warned.LoadOrStore(name, true); known {
		return
	}
	how := "it is imported"
	if plan.Transfer != nil {
		how = "each call delays the import by up to two commits"
	}
	im.Logger.Warn(fmt.Sprintf("the source ran %s on keys of several shards, such as %.100q: %s, and after the switch the cluster rejects it with CROSSSLOT "+
		"unless its keys have a common hash tag", name, plan.Key, how))
}

// addTo puts a command into a shard's batch, unless the shard has it. A transaction or a split command is cut only
// if no node would take it whole.
func (f *follower) addTo(ctx context.Context, shard, db int, args [][]byte) error {
	l := &f.lanes[shard]
	if f.offset <= l.applied {
		return nil
	}
	if !l.batch.Fits(args) {
		if !f.partial && len(f.lanes) == 1 || !new(sink.Batch).Fits(args) {
			return fmt.Errorf("%w: %.40q with %d arguments exceeds a node's request limit", errAnew, args[0], len(args))
		}
		if err := f.send(ctx, shard, f.position(f.offset, false), func() {}); err != nil {
			return err
		}
	}
	l.batch.Add(db, args...)
	f.full = f.full || l.batch.Full()
	return nil
}
