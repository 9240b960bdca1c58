package rdb

import (
	"io"
	"runtime"
	"sync"
	"sync/atomic"

	"github.com/redoubtdb/redoubt/data/keyspace"
)

// runs load keys on all processors. Load reads the file and cuts it into runs of whole
// records of keys, about as long as its buffer. Each run is decoded by one of several
// goroutines, into a batch of its own, and one more takes the batches into the keyspace, in
// the file's order. So what is wrong in a file is found and told as if it were read from
// front to back.
//
// How many runs are on their way is bounded, and with them memory.
type runs struct {
	ks    *keyspace.Keyspace
	merge bool

	todo  chan *run // to be decoded
	order chan *run // the same, to be taken in
	idle  chan *run
	made  int
	most  int
	last  *run // has the last key that was read, unless nil

	all    sync.WaitGroup // goroutines
	ahead  sync.WaitGroup // runs that are not taken in yet
	failed atomic.Bool
	err    error // the first in the file; to be read once ahead is done
	empty  int   // values without elements
}

// run is a piece of a file with whole records of keys.
type run struct {
	buf  []byte
	d    decoder
	done chan error
}

func startRuns(ks *keyspace.Keyspace, merge bool) *runs {
	workers := runtime.GOMAXPROCS(0)
	r := &runs{ks: ks, merge: merge, most: 2*workers + 1}
	r.todo, r.order, r.idle = make(chan *run, r.most), make(chan *run, r.most), make(chan *run, r.most)
	for range workers {
		r.all.Go(func() {
			for run := range r.todo {
				run.done <- run.d.keys()
			}
		})
	}
	r.all.Go(func() {
		for run := range r.order {
			err := <-run.done
			if r.err == nil {
				if r.err = r.take(run, err); r.err != nil {
					r.failed.Store(true)
				}
			}
			run.d.out.Clear()
			r.idle <- run
			r.ahead.Done()
		}
	})
	return r
}

// take moves what was decoded into the keyspace. err is what ended the decoding.
func (r *runs) take(run *run, err error) error {
	if twice := take(run.d.out, r.merge); twice != nil {
		return twice
	}
	r.empty += run.d.info.EmptyKeys
	r.ks.Reclaim() // tables that grow leave buckets behind
	return err
}

// next is a run to be filled.
func (r *runs) next() *run {
	if r.made == r.most {
		return <-r.idle
	}
	select {
	case run := <-r.idle:
		return run
	default:
		r.made++
		return &run{done: make(chan error, 1)}
	}
}

// put hands over a run.
func (r *runs) put(run *run) {
	r.last = run
	r.ahead.Add(1)
	r.todo <- run
	r.order <- run
}

// drain waits until all runs are in the keyspace, and returns what was wrong with the first
// that is not.
func (r *runs) drain() error {
	r.ahead.Wait()
	return r.err
}

func (r *runs) stop() {
	close(r.todo)
	close(r.order)
	r.all.Wait()
}

// keys decodes all that is in the decoder's buffer, records of keys.
func (d *decoder) keys() error {
	for d.in.pos < d.in.end {
		op, err := d.in.byte()
		if err != nil {
			return err
		}
		if err := d.record(op); err != nil {
			return err
		}
	}
	return nil
}

// cut hands over the whole records of keys that come next in the file, and reports whether
// there are any. If not, the next record is something else, or larger than the buffer.
func (d *decoder) cut() bool {
	if d.alone || d.withinKey() {
		return false
	}
	in, n := d.in, 0
	for {
		more, short := wholeKeys(in.buf[in.pos+n:in.end], d.valkey, d.skip != nil)
		n += more
		if !short || n >= len(in.buf)/2 || !in.more() {
			break
		}
	}
	if n == 0 {
		return false
	}
	if d.runs == nil {
		d.runs = startRuns(d.ks, d.merge)
	}
	run := d.runs.next()
	out := run.d.out
	if out == nil {
		out = d.db.NewBatch()
	}
	out.For(d.db)
	// The run takes the buffer, and what is behind it goes to the next one.
	was := *in
	run.d = decoder{
		in: &input{err: io.EOF, buf: was.buf, pos: was.pos, summed: was.pos, end: was.pos + n, base: was.base, size: was.size, unpack: run.unpack()},
		ks: d.ks, db: d.db, out: out, expire: keyspace.NoExpire, maxString: d.maxString, merge: d.merge, key: run.d.key, field: run.d.field, elements: run.d.elements,
		valkey: d.valkey, number: d.number,
	}
	in.pos += n
	in.sum()
	if run.buf == nil {
		run.buf = make([]byte, len(was.buf))
	}
	in.buf, run.buf = run.buf, was.buf
	in.base += int64(in.pos)
	in.end = copy(in.buf, was.buf[in.pos:was.end])
	in.pos, in.summed = 0, 0
	d.runs.put(run)
	return true
}

// unpack is the scratch buffer of the run before.
func (r *run) unpack() []byte {
	if r.d.in == nil {
		return nil
	}
	return r.d.in.unpack
}
