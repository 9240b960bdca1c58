package restore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/tidwall/redcon"

	"github.com/redoubtdb/redoubt/internal/app/importer/wire"
	"github.com/redoubtdb/redoubt/internal/base/respreply"
	"github.com/redoubtdb/redoubt/internal/data/datatype"
	"github.com/redoubtdb/redoubt/internal/storage/logread"
	"github.com/redoubtdb/redoubt/internal/storage/logslice"
	"github.com/redoubtdb/redoubt/node/keyspace"
	"github.com/redoubtdb/redoubt/snapshot/rdb"
	"github.com/redoubtdb/redoubt/wal"
)

// A batch is one unit of the log, and runs under one hold of the primary's lock. A larger key is a batch of its own.
const (
	batchKeys  = 512
	batchBytes = 256 << 10
	// maxDump is the largest value that is sent in one piece, if proto-max-bulk-len allows it.
	maxDump = 256 << 20
	// stagedAhead is how many bytes of pieces are sent before their replies are read.
	stagedAhead = 1 << 20
)

var errOtherShard = errors.New("the primary does not write the log that is being read")

// writer sends the steps of a part over one connection.
type writer struct {
	*applying
	*loaded
	conn      *wire.Conn
	log       shardLog
	record    *Status // the shard's
	elsewhere int     // steps that other shards have done
	maxBulk   int
}

func (w *writer) report(doing string) {
	w.progress(doing, int64(w.elsewhere+w.record.Done()), int64(w.Summary.Steps()))
}

func (p *loaded) value(st step) keyspace.Ref {
	ref, _ := p.then[st.origin].DB(int(st.db)).Lookup(st.key)
	return ref
}

// next returns the steps of the next batch.
func (w *writer) next() []step {
	rest, size := w.steps[w.record.Done():], int64(0)
	for i, st := range rest {
		if size += int64(len(st.key)); st.action != remove && !w.written(st) {
			size += w.value(st).MemoryUsed()
		}
		if i == w.restorer.batchKeys || i > 0 && size > batchBytes {
			return rest[:i]
		}
	}
	return rest
}

func (p *loaded) written(st step) bool { return st.written || p.writtenAll || p.writtenDBs[int(st.db)] }

// batch runs the next steps, or the first of them.
func (w *writer) batch(ctx context.Context) error {
	steps := w.next()
	watch := []string{"LIVERESTORE", "WATCH"}
	for _, st := range steps {
		if !w.written(st) {
			watch = append(watch, strconv.Itoa(int(st.db)), string(st.key))
		}
	}
	reply, err := w.conn.Do(watch...)
	if err != nil {
		return err
	}
	if err := w.readWrites(ctx, tail{uint64(reply.At(0).Int()), reply.At(1).Int()}); err != nil {
		return err
	}
	request := redcon.AppendArray(nil, 4+5*len(steps))
	request = appendWords(request, "LIVERESTORE", "APPLY", w.Summary.Basis.ID, strconv.Itoa(w.record.Done()))
	for _, st := range steps {
		if request, err = w.appendStep(request, st); err != nil {
			return err
		}
	}
	if err := w.conn.SendBytes(request); err != nil {
		return err
	}
	if reply, err = w.conn.Next(); err != nil || reply.Err != nil {
		return errors.Join(err, reply.Err)
	}
	if len(reply.List) == 0 || len(reply.List) > len(steps) {
		return final{fmt.Errorf("the primary reported %d outcomes for %d keys", len(reply.List), len(steps))}
	}
	for i, r := range reply.List {
		outcome := keyspace.StepOutcome(r.Int())
		switch w.record.count(outcome, 1); outcome {
		case keyspace.StepSkipped:
			w.result.SkippedKeys.add(int(steps[i].db), steps[i].key)
		case keyspace.StepDenied:
			w.result.DeniedKeys.add(int(steps[i].db), steps[i].key)
		}
	}
	return nil
}

func appendWords(request []byte, words ...string) []byte {
	for _, w := range words {
		request = redcon.AppendBulkString(request, w)
	}
	return request
}

// appendStep appends the arguments of a step. It stages a value that is too large for them.
func (w *writer) appendStep(request []byte, st step) ([]byte, error) {
	db := strconv.Itoa(int(st.db))
	switch {
	case w.written(st):
		return appendWords(request, "SKIP", "0", "", "0", ""), nil
	case st.action == remove:
		return appendWords(request, "DELETE", db, string(st.key), "0", ""), nil
	}
	action, value := "CREATE", w.value(st)
	if st.action == overwrite {
		action = "REPLACE"
	}
	limit := min(w.maxBulk, maxDump)
	dump, err := rdb.AppendDump(nil, value, limit)
	if errors.Is(err, rdb.ErrTooLarge) || len(dump) > limit {
		dump, err = nil, w.stage(st, value)
	}
	request = appendWords(request, action, db, string(st.key), strconv.FormatInt(max(value.ExpireAt(), 0), 10))
	return redcon.AppendBulk(request, dump), err
}

// stage builds a value in the staging key.
func (w *writer) stage(st step, value keyspace.Ref) error {
	var pieces []byte
	place, unanswered, sent := "FIRST", 0, int64(0)
	flush := func() error {
		err := w.conn.SendBytes(pieces)
		var refused error
		for ; unanswered > 0 && err == nil; unanswered-- {
			reply, broken := w.conn.Next()
			if err = broken; refused == nil {
				refused = reply.Err
			}
		}
		sent, pieces = sent+int64(len(pieces)), pieces[:0]
		w.report(fmt.Sprintf("restoring %s (%d MiB sent)", shown(0, st.key).Name, sent>>20))
		return errors.Join(refused, err)
	}
	values := datatype.Writer{Emit: func(args ...[]byte) error {
		pieces = redcon.AppendArray(pieces, 5+len(args))
		pieces = appendWords(pieces, "LIVERESTORE", "STAGE", w.Summary.Basis.ID, strconv.Itoa(int(st.db)), string(st.key), place, string(args[0]))
		for _, arg := range args[2:] {
			if len(arg) > w.maxBulk {
				return final{fmt.Errorf("key %s has an element of %d bytes: raise proto-max-bulk-len on the primary", shown(0, st.key).Name, len(arg))}
			}
			pieces = redcon.AppendBulk(pieces, arg)
		}
		if place, unanswered = "NEXT", unanswered+1; len(pieces) < stagedAhead {
			return nil
		}
		return flush()
	}}
	err := values.Write(nil, value, keyspace.NoExpire)
	if err == nil {
		err = flush()
	}
	if respreply.Code(err) == "DENIEDKEY" { // which the step will report
		return nil
	}
	return err
}

// readWrites marks the steps whose keys were written, up to the primary's last entry.
func (w *writer) readWrites(ctx context.Context, to tail) (err error) {
	var c logslice.Change
	from := w.read.Seq
	w.read, err = w.log.Log.Read(ctx, w.read, to.seq, func(e *wal.Entry, in logread.Place) error {
		if in == logread.InSegment {
			w.progress("reading the writes since the plan", int64(e.Seq-from), int64(to.seq-from))
		}
		return logslice.Effects(e, func(_ int, f wal.Effect) error {
			if f.Expired {
				return nil
			}
			if err := c.Parse(f); err != nil {
				return final{err}
			}
			w.markWritten(&c)
			return nil
		})
	})
	if err == nil && (w.read.Seq != to.seq || w.read.Epoch != to.epoch) {
		return fmt.Errorf("%w: it is at entry %d of epoch %d, the log at %v", errOtherShard, to.seq, to.epoch, w.read)
	}
	return err
}

func (p *loaded) markWritten(c *logslice.Change) {
	p.writtenAll = p.writtenAll || c.All
	for _, db := range c.Whole {
		p.writtenDBs[db] = true
	}
	for _, w := range c.Writes {
		for _, action := range [...]verdict{remove, create} {
			if i, found := slices.BinarySearchFunc(p.steps, step{key: w.Name, db: int32(w.DB), action: action}, compareSteps); found {
				p.steps[i].written = true
			}
		}
	}
}
