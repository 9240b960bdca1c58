package restore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/tidwall/redcon"

	"github.com/redoubtdb/redoubt/internal/app/importer/wire"
	"github.com/redoubtdb/redoubt/internal/app/restore/past"
	"github.com/redoubtdb/redoubt/internal/data/datatype"
	"github.com/redoubtdb/redoubt/internal/storage/logread"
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

// Apply begins the restore, or continues it if it has begun. It retries through failovers. A plan without steps
// changes nothing. The result is valid with an error, too, but may lack the last batch; if its state is
// Unfinished, Restorer.Resume continues.
//
// Errors: ErrUnfinished, ErrCancelled, ErrMemory, ErrTooOld, ErrImporting, ErrDenied.
func (p *Plan) Apply(ctx context.Context, progress Progress) (Result, error) {
	a := &applying{Plan: p, link: link{primary: p.restorer.primary}, progress: progress.orNone()}
	a.result.Status = Status{Basis: p.Summary.Basis, Steps: len(p.steps)}
	if len(p.steps) == 0 {
		a.result.State = Finished
		return a.result, nil
	}
	defer a.close()
	err := a.retry(ctx, a.progress, func(advanced func()) error {
		if err := a.join(); err != nil {
			return err
		}
		for a.result.State == Unfinished {
			a.progress("restoring keys", int64(a.result.Done()), int64(len(p.steps)))
			if err := a.batch(ctx); err != nil {
				return err
			}
			advanced()
		}
		return nil
	})
	return a.result, err
}

// applying is one call of Apply.
type applying struct {
	*Plan
	link
	progress Progress
	result   Result
	maxBulk  int
}

// join begins the restore if need be, and learns how far it is.
func (a *applying) join() error {
	for b := a.Summary.Basis; ; {
		st, err := a.state()
		switch {
		case err != nil:
			return err
		case st.last != nil && st.last.Basis.ID == b.ID:
			if a.result.Status, a.maxBulk = *st.last, st.maxBulk; st.last.State == Cancelled {
				return final{ErrCancelled}
			}
			if st.last.Basis.Checksum != b.Checksum {
				return final{fmt.Errorf("%w: its ID is that of another plan", ErrRequest)}
			}
			return nil
		case a.result.State != "":
			return final{errors.New("the restore has ended in another process, and another restore has begun since")}
		}
		if _, err := a.conn.Do("LIVERESTORE", "BEGIN", b.ID, strconv.Itoa(len(a.steps)), b.encode()); err != nil {
			return err
		}
	}
}

func (a *applying) value(st step) keyspace.Ref {
	ref, _ := a.then.DB(int(st.db)).Lookup(st.key)
	return ref
}

// next returns the steps of the next batch.
func (a *applying) next() []step {
	rest, size := a.steps[a.result.Done():], int64(0)
	for i, st := range rest {
		if size += int64(len(st.key)); st.action != remove && !a.written(st) {
			size += a.value(st).MemoryUsed()
		}
		if i == a.restorer.batchKeys || i > 0 && size > batchBytes {
			return rest[:i]
		}
	}
	return rest
}

func (p *Plan) written(st step) bool { return st.written || p.writtenAll || p.writtenDBs[int(st.db)] }

// batch runs the next steps, or the first of them.
func (a *applying) batch(ctx context.Context) error {
	steps := a.next()
	watch := []string{"LIVERESTORE", "WATCH"}
	for _, st := range steps {
		if !a.written(st) {
			watch = append(watch, strconv.Itoa(int(st.db)), string(st.key))
		}
	}
	reply, err := a.conn.Do(watch...)
	if err != nil {
		return err
	}
	if err := a.readWrites(ctx, tail{uint64(reply.At(0).Int()), reply.At(1).Int()}); err != nil {
		return err
	}
	request := redcon.AppendArray(nil, 4+5*len(steps))
	request = appendWords(request, "LIVERESTORE", "APPLY", a.Summary.Basis.ID, strconv.Itoa(a.result.Done()))
	for _, st := range steps {
		if request, err = a.appendStep(request, st); err != nil {
			return err
		}
	}
	if err := a.conn.SendBytes(request); err != nil {
		return err
	}
	if reply, err = a.conn.Next(); err != nil || reply.Err != nil {
		return errors.Join(err, reply.Err)
	}
	if len(reply.List) == 0 || len(reply.List) > len(steps) {
		return final{fmt.Errorf("the primary reported %d outcomes for %d keys", len(reply.List), len(steps))}
	}
	for i, r := range reply.List {
		outcome := keyspace.StepOutcome(r.Int())
		switch a.result.count(outcome, 1); outcome {
		case keyspace.StepSkipped:
			a.result.SkippedKeys.add(int(steps[i].db), steps[i].key)
		case keyspace.StepDenied:
			a.result.DeniedKeys.add(int(steps[i].db), steps[i].key)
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
func (a *applying) appendStep(request []byte, st step) ([]byte, error) {
	db := strconv.Itoa(int(st.db))
	switch {
	case a.written(st):
		return appendWords(request, "SKIP", "0", "", "0", ""), nil
	case st.action == remove:
		return appendWords(request, "DELETE", db, string(st.key), "0", ""), nil
	}
	action, value := "CREATE", a.value(st)
	if st.action == overwrite {
		action = "REPLACE"
	}
	limit := min(a.maxBulk, maxDump)
	dump, err := rdb.AppendDump(nil, value, limit)
	if errors.Is(err, rdb.ErrTooLarge) || len(dump) > limit {
		dump, err = nil, a.stage(st, value)
	}
	request = appendWords(request, action, db, string(st.key), strconv.FormatInt(max(value.ExpireAt(), 0), 10))
	return redcon.AppendBulk(request, dump), err
}

// stage builds a value in the staging key.
func (a *applying) stage(st step, value keyspace.Ref) error {
	var pieces []byte
	place, unanswered, sent := "FIRST", 0, int64(0)
	flush := func() error {
		err := a.conn.SendBytes(pieces)
		var refused error
		for ; unanswered > 0 && err == nil; unanswered-- {
			reply, broken := a.conn.Next()
			if err = broken; refused == nil {
				refused = reply.Err
			}
		}
		sent, pieces = sent+int64(len(pieces)), pieces[:0]
		a.progress(fmt.Sprintf("restoring %s (%d MiB sent)", shown(0, st.key).Name, sent>>20), int64(a.result.Done()), int64(len(a.steps)))
		return errors.Join(refused, err)
	}
	w := datatype.Writer{Emit: func(args ...[]byte) error {
		pieces = redcon.AppendArray(pieces, 5+len(args))
		pieces = appendWords(pieces, "LIVERESTORE", "STAGE", a.Summary.Basis.ID, strconv.Itoa(int(st.db)), string(st.key), place, string(args[0]))
		for _, arg := range args[2:] {
			if len(arg) > a.maxBulk {
				return final{fmt.Errorf("key %s has an element of %d bytes: raise proto-max-bulk-len on the primary", shown(0, st.key).Name, len(arg))}
			}
			pieces = redcon.AppendBulk(pieces, arg)
		}
		if place, unanswered = "NEXT", unanswered+1; len(pieces) < stagedAhead {
			return nil
		}
		return flush()
	}}
	err := w.Write(nil, value, keyspace.NoExpire)
	if err == nil {
		err = flush()
	}
	if wire.Code(err) == "DENIEDKEY" { // which the step will report
		return nil
	}
	return err
}

// readWrites marks the steps whose keys were written, up to the primary's last entry.
func (a *applying) readWrites(ctx context.Context, to tail) (err error) {
	var c past.Change
	from := a.read.Seq
	a.read, err = a.restorer.log.Read(ctx, a.read, to.seq, func(e *wal.Entry, in logread.Place) error {
		if in == logread.InSegment {
			a.progress("reading the writes since the plan", int64(e.Seq-from), int64(to.seq-from))
		}
		return past.Effects(e, func(_ int, f wal.Effect) error {
			if f.Expired {
				return nil
			}
			if err := c.Parse(f); err != nil {
				return final{err}
			}
			a.markWritten(&c)
			return nil
		})
	})
	if err == nil && (a.read.Seq != to.seq || a.read.Epoch != to.epoch) {
		return fmt.Errorf("%w: it is at entry %d of epoch %d, the log at %v", errOtherShard, to.seq, to.epoch, a.read)
	}
	return err
}

func (p *Plan) markWritten(c *past.Change) {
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
