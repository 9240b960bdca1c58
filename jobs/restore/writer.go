package restore

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"github.com/tidwall/redcon"

	"github.com/redoubtdb/redoubt/data/datatype"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/data/rdb"
	"github.com/redoubtdb/redoubt/internal/resp/respreply"
	"github.com/redoubtdb/redoubt/jobs/importer/wire"
	"github.com/redoubtdb/redoubt/snapshot/logread"
	"github.com/redoubtdb/redoubt/snapshot/logslice"
	"github.com/redoubtdb/redoubt/wal"
)

// A batch is one unit of the log, and runs under one hold of the primary's lock. A larger key is a batch of its own.
const (
	batchKeys  = 512
	batchBytes = 256 << 10
	// stageFrom is the size of a dump above which it is sent in pieces if possible. As one entry of the log, it would
	// delay all later writes for the time of its upload.
	stageFrom = 8 << 20
	// maxDump is the largest value that is sent in one piece, if the primary allows it.
	maxDump = 256 << 20
	// stagedAhead is how many bytes of pieces are sent before their replies are read.
	stagedAhead = 1 << 20
)

var (
	errOtherShard  = errors.New("the primary does not write the log that is being read")
	errLongElement = errors.New("raise proto-max-bulk-len or maxmemory-clients on the primary")
)

// writer sends the steps of a part over one connection.
type writer struct {
	*applying
	queue     *stepQueue
	conn      *wire.Conn
	log       shardLog
	record    *Status // the shard's
	elsewhere int     // steps that other shards have done
	maxBulk   int

	watching int    // the number of steps in a WATCH whose reply is unread
	request  []byte // for reuse
}

func (w *writer) report(doing string) {
	w.progress(doing, int64(w.elsewhere+w.record.Done()), int64(w.Summary.Steps()))
}

// batch runs the next steps, or the first of them.
func (w *writer) batch(ctx context.Context) error {
	steps, err := w.watched(ctx)
	if err != nil {
		return err
	}
	request := redcon.AppendArray(w.request[:0], 4+5*len(steps))
	request = appendWords(request, "LIVERESTORE", "APPLY", w.Summary.Basis.ID, strconv.Itoa(w.record.Done()))
	for i, st := range steps {
		if w.queue.written(i) {
			request = appendWords(request, "SKIP", "0", "", "0", "")
		} else if request, err = w.appendStep(request, st); err != nil {
			return err
		}
	}

	// The next batch is watched in the same round trip. Alone, that would wait for a commit while applications write.
	if w.queue.first+len(steps) < w.queue.list.count {
		if request, err = w.appendWatch(request, len(steps)); err != nil {
			return err
		}
	}
	if cap(request) <= 4*batchBytes {
		w.request = request
	}
	if err := w.conn.SendBytes(request); err != nil {
		return err
	}
	reply, err := w.reply()
	if err != nil {
		return err
	}
	if err := w.count(steps, reply.List); err != nil {
		return err
	}
	if len(reply.List) < len(steps) && w.watching > 0 {
		// The next batch begins with the step that failed, so the wrong keys are being watched.
		w.watching = 0
		_, err = w.reply()
	}
	return err
}

func (w *writer) reply() (respreply.Reply, error) {
	reply, err := w.conn.Next()
	return reply, errors.Join(err, reply.Err)
}

// watched returns the next batch, once the primary watches its keys and the queue knows all earlier writes to them.
func (w *writer) watched(ctx context.Context) ([]step, error) {
	if err := w.queue.advance(ctx, w.record.Done()); err != nil {
		return nil, err
	}
	if w.watching == 0 {
		request, err := w.appendWatch(nil, 0)
		if err != nil {
			return nil, err
		}
		if err := w.conn.SendBytes(request); err != nil {
			return nil, err
		}
	}
	steps := w.queue.front[:w.watching]
	w.watching = 0
	reply, err := w.reply()
	if err != nil {
		return nil, err
	}
	return steps, w.readWrites(ctx, tail{uint64(reply.At(0).Int()), reply.At(1).Int()})
}

// appendWatch appends the WATCH of the batch that begins at an index of the queue.
func (w *writer) appendWatch(request []byte, from int) ([]byte, error) {
	steps, err := w.queue.batch(from, w.restorer.batchKeys)
	if err != nil {
		return nil, err
	}
	w.watching = len(steps)
	unwritten := make([]step, 0, len(steps))
	for i, st := range steps {
		if !w.queue.written(from + i) {
			unwritten = append(unwritten, st)
		}
	}
	request = appendWords(redcon.AppendArray(request, 2+2*len(unwritten)), "LIVERESTORE", "WATCH")
	for _, st := range unwritten {
		request = appendWords(request, strconv.Itoa(st.db))
		request = redcon.AppendBulk(request, st.key)
	}
	return request, nil
}

// count records the outcomes of the first steps of a batch.
func (w *writer) count(steps []step, outcomes []respreply.Reply) error {
	if len(outcomes) == 0 || len(outcomes) > len(steps) {
		return final{fmt.Errorf("the primary reported %d outcomes for %d keys", len(outcomes), len(steps))}
	}
	for i, r := range outcomes {
		outcome := keyspace.StepOutcome(r.Int())
		w.record.count(outcome, 1)
		switch outcome {
		case keyspace.StepSkipped:
			w.result.SkippedKeys.add(steps[i].db, steps[i].key)
		case keyspace.StepDenied:
			w.result.DeniedKeys.add(steps[i].db, steps[i].key)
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

// appendStep appends the arguments of a step. It stages a large value first.
func (w *writer) appendStep(request []byte, st step) ([]byte, error) {
	action := [...]string{create: "CREATE", overwrite: "REPLACE", remove: "DELETE"}[st.action]
	dump, err := w.stageIfLarge(st)
	if err != nil {
		return nil, err
	}
	request = appendWords(request, action, strconv.Itoa(st.db))
	request = redcon.AppendBulk(request, st.key)
	request = redcon.AppendBulkInt(request, st.expireAt)
	return redcon.AppendBulk(request, dump), nil
}

// stageIfLarge returns the dump to send with a step, or nil if it has staged the value.
func (w *writer) stageIfLarge(st step) ([]byte, error) {
	fitsRequest := len(st.dump) <= min(w.maxBulk, maxDump)
	if fitsRequest && len(st.dump) <= w.restorer.stageFrom {
		return st.dump, nil
	}

	err := w.stage(st)
	if fitsRequest && (respreply.Code(err) == "OOM" || errors.Is(err, errLongElement)) {
		// The dump may still succeed: it needs no room next to the old value, and it is compressed.
		return st.dump, nil
	}
	return nil, err
}

// stage builds a value in the staging key. Its progress and errors do not name the key, because a control plane logs
// them and stores them in etcd.
func (w *writer) stage(st step) error {
	ks := keyspace.New(keyspace.Config{Databases: 1})
	defer ks.Close()
	if err := rdb.Restore(st.dump, ks, ks.DB(0), st.key, keyspace.NoExpire); err != nil {
		return final{fmt.Errorf("decode the value of a key: %w", err)}
	}
	value, _ := ks.DB(0).Lookup(st.key)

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
		w.report(fmt.Sprintf("restoring a large key (%d MiB sent)", sent>>20))
		return errors.Join(refused, err)
	}
	values := datatype.Writer{Emit: func(args ...[]byte) error {
		pieces = redcon.AppendArray(pieces, 5+len(args))
		pieces = appendWords(pieces, "LIVERESTORE", "STAGE", w.Summary.Basis.ID, strconv.Itoa(st.db), string(st.key), place, string(args[0]))
		for _, arg := range args[2:] {
			if len(arg) > w.maxBulk {
				return final{fmt.Errorf("a key has an element of %d bytes: %w", len(arg), errLongElement)}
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
	from := w.queue.read.Seq
	w.queue.read, err = w.log.Log.Read(ctx, w.queue.read, to.seq, func(e *wal.Entry, in logread.Place) error {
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
			return w.queue.markWritten(&c)
		})
	})
	if err == nil && (w.queue.read.Seq != to.seq || w.queue.read.Epoch != to.epoch) {
		return fmt.Errorf("%w: it is at entry %d of epoch %d, the log at %v", errOtherShard, to.seq, to.epoch, w.queue.read)
	}
	return err
}
