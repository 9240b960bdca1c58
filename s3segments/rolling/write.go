package rolling

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/redoubtdb/redoubt/s3segments"
)

const (
	// WritesPerKey leaves room below 1,000 versions for retries and concurrent writers.
	WritesPerKey = 250
	// overlap is how many writes to a new key the first one outlasts. A reader that has listed only that must still find it.
	overlap = 12

	// A Writer looks for the work of others every listEvery, and after a pause of maxPause.
	listEvery = time.Minute
	maxPause  = 10 * time.Second
)

// Options are optional.
type Options struct {
	Metadata map[string]string
	// Notice replaces the first key's content once the value has moved on, for readers that would draw the wrong
	// conclusion from its absence. Without one, the key is deleted.
	Notice []byte
	// CountEvery saves requests for a value that others rarely write. For that long, the Writer trusts its own count
	// of the writes to a key. It still follows their move to another key within a minute.
	CountEvery time.Duration
}

// firstKey is the state of a value's first key.
type firstKey int

const (
	absent firstKey = iota
	hasValue
	hasNotice
	full // the store has refused a write
)

// Writer writes one value. It is safe for concurrent use.
type Writer struct {
	store   *s3segments.Store
	name    string
	options Options

	turn            chan struct{} // a mutex for the rest, whose waiters can give up
	next            int           // the number of the next write
	first           firstKey
	obsolete        []string // once there is another key
	listed, written time.Time
	counted         time.Time // when next was read from the bucket
}

// NewWriter does no I/O. The name is the value's first key, and ends in ".json".
func NewWriter(store *s3segments.Store, name string, o Options) *Writer {
	return &Writer{store: store, name: name, options: o, turn: make(chan struct{}, 1)}
}

// Write replaces the value. It takes one request if it soon follows the previous one.
func (w *Writer) Write(ctx context.Context, body []byte) error {
	select {
	case w.turn <- struct{}{}:
		defer func() { <-w.turn }()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	look := w.next%WritesPerKey == 0 || time.Since(w.listed) >= listEvery || time.Since(w.written) >= max(maxPause, w.options.CountEvery)
	if w.written = (time.Time{}); look {
		if err := w.locate(ctx); err != nil {
			return err
		}
	}
	n, err := w.advance(ctx, body)
	if err != nil {
		return err
	}
	w.next, w.written = n+1, time.Now()
	if n < WritesPerKey {
		w.first = hasValue
		return nil
	}
	w.tendFirst(ctx, n, body, look)
	if n%WritesPerKey == 0 {
		_ = w.store.Delete(ctx, w.obsolete...) // a mirror may forbid deletions, and the next move tries again
		w.obsolete = nil
	}
	return nil
}

// locate continues from the last write in the bucket.
func (w *Writer) locate(ctx context.Context) error {
	l, err := listOne(ctx, w.store, w.name)
	if err != nil {
		return err
	}
	v := l.values[w.name]
	// An earlier release may have written the first key, so next to another it must always be examined.
	if sole := v.first.Key == "" || v.newest.Key == ""; sole && time.Since(w.counted) < w.options.CountEvery &&
		cmp.Or(v.newest.Key, v.first.Key) == keyOf(w.name, w.next/WritesPerKey) {
		w.listed = time.Now()
		return nil
	}
	w.counted = time.Time{}
	w.next, w.first, w.obsolete = 0, absent, v.older
	for _, key := range []string{v.first.Key, v.newest.Key} {
		if key == "" {
			continue
		}
		info, err := w.store.Head(ctx, key)
		if err != nil && !s3segments.Classify(err).OfObject() { // a write replaces a bad object
			return err
		}
		_, index := parseKey(key)
		last, _ := strconv.Atoi(info.Metadata[writeField]) // earlier releases store none
		w.next = max(last, index*WritesPerKey) + 1
		if info.Metadata[writeField] == noticeMark {
			w.first = hasNotice
		} else if index == 0 {
			w.first = hasValue
		}
	}
	w.listed, w.counted = time.Now(), time.Now()
	return nil
}

// advance stores the value, under the next key if necessary, and returns the write's number.
func (w *Writer) advance(ctx context.Context, body []byte) (int, error) {
	index := w.next / WritesPerKey
	err := w.put(ctx, index, strconv.Itoa(w.next), body)
	if n := (index + 1) * WritesPerKey; refused(err) && w.put(ctx, index+1, strconv.Itoa(n), body) == nil {
		return n, nil
	}
	return w.next, err
}

// tendFirst copies write n to the first key, until that is retired. Readers do not need that key, so a failure is not
// the write's. A store may forbid deletions for good, so they are tried only after a listing.
func (w *Writer) tendFirst(ctx context.Context, n int, body []byte, listed bool) {
	if listed && n%WritesPerKey >= overlap {
		w.retireFirst(ctx)
	}
	if w.first != hasValue {
		return
	}

	err := w.put(ctx, 0, strconv.Itoa(n), body)
	if refused(err) {
		// The key takes no more versions, so its value is now stale.
		w.first = full
		w.retireFirst(ctx)
	}
}

func (w *Writer) retireFirst(ctx context.Context) {
	switch notice := w.options.Notice; {
	case notice == nil && w.first != absent && w.store.Delete(ctx, w.name) == nil:
		w.first = absent
	case notice != nil && w.first != hasNotice && w.put(ctx, 0, noticeMark, notice) == nil:
		w.first = hasNotice
	}
}

func (w *Writer) put(ctx context.Context, index int, write string, body []byte) error {
	metadata := map[string]string{writeField: write}
	maps.Copy(metadata, w.options.Metadata)
	return w.store.Put(ctx, keyOf(w.name, index), body, s3segments.PutOptions{Metadata: metadata})
}

var overloaded = []int{http.StatusRequestTimeout, http.StatusTooManyRequests, http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout}

// refused reports whether an error may mean that a key has too many versions. Stores have no common code for that.
func refused(err error) bool {
	var answer interface{ HTTPStatusCode() int }
	return errors.As(err, &answer) && answer.HTTPStatusCode() >= http.StatusBadRequest && !slices.Contains(overloaded, answer.HTTPStatusCode())
}
