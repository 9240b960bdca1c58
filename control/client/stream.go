package client

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/redoubtdb/redoubt/control/wire"
)

// maxSilence is how long a stream may send nothing. The server sends a line at least every 10 seconds.
const maxSilence = time.Minute

// ErrBroken is the error for a stream that ended without its last line.
var ErrBroken = errors.New("the connection to the control plane was lost")

// Line is a line of a stream: a change or a note.
type Line struct {
	// Change is the JSON of a change, as `redoubt changes --json` prints it; nil for a note.
	Change json.RawMessage
	Note   wire.StreamNote
	// More reports that the next line has begun to arrive.
	More bool
}

// ChangesQuery selects changes. Its fields correspond to the flags of `redoubt changes`.
type ChangesQuery struct {
	From                           string
	Match                          []string
	DBs                            []int
	Values, Deltas, Snapshot, Once bool
	MaxValue                       int64 // 0: the server's default
}

// Changes streams a cluster's changes to fn, until fn fails, ctx ends or, with Once, the log does. After ErrBroken
// or wire.ProblemBusy, call it again with the last position as From.
func (r *Clusters) Changes(ctx context.Context, name string, q ChangesQuery, fn func(Line) error) error {
	query := url.Values{"match": q.Match, "db": decimals(q.DBs), "from": {q.From}}
	for name, on := range map[string]bool{"values": q.Values, "deltas": q.Deltas, "snapshot": q.Snapshot, "once": q.Once} {
		if on {
			query.Set(name, "true")
		}
	}
	if q.MaxValue > 0 {
		query.Set("max_value", strconv.FormatInt(q.MaxValue, 10))
	}
	return r.c.stream(ctx, call{method: http.MethodGet, path: []string{r.kind, name, "changes"}, query: query}, fn)
}

// HistoryQuery selects the changes of one key.
type HistoryQuery struct {
	Key   []byte
	DBs   []int     // none: all
	Since time.Time // zero: the whole retained log
}

// History streams the changes of a key to fn, oldest first.
func (r *Clusters) History(ctx context.Context, name string, q HistoryQuery, fn func(Line) error) error {
	query := url.Values{"key": {string(q.Key)}, "db": decimals(q.DBs)}
	if !q.Since.IsZero() {
		query.Set("since", q.Since.UTC().Format(time.RFC3339Nano))
	}
	return r.c.stream(ctx, call{method: http.MethodGet, path: []string{r.kind, name, "history"}, query: query}, fn)
}

// LostWritesQuery selects the writes that a promotion has lost.
type LostWritesQuery struct {
	Promotion uint64 // 0: the latest
	Match     []string
	DBs       []int
}

// LostWrites streams them to fn, from the control plane of the former primary region. The last line has Note.Lost.
func (r *Clusters) LostWrites(ctx context.Context, name string, q LostWritesQuery, fn func(Line) error) error {
	query := url.Values{"promotion": {strconv.FormatUint(q.Promotion, 10)}, "match": q.Match, "db": decimals(q.DBs)}
	return r.c.stream(ctx, call{method: http.MethodGet, path: []string{r.kind, name, "lost-writes"}, query: query}, fn)
}

func decimals(numbers []int) (texts []string) {
	for _, n := range numbers {
		texts = append(texts, strconv.Itoa(n))
	}
	return texts
}

// stream calls fn for each line, including the last one unless that has an error. Only the start is retried.
func (c *Client) stream(ctx context.Context, k call, fn func(Line) error) error {
	reading, stop := context.WithCancel(ctx)
	defer stop()
	var body io.ReadCloser
	err := c.retry(ctx, k, func(request []byte) (err error) {
		body, err = c.send(reading, k, request)
		refused, ok := errors.AsType[*Error](err)
		if ok && refused.Resume != "" {
			// In the next attempt, "now" would skip the changes in between.
			k.query.Set("from", refused.Resume)
		}
		return err
	})
	if err != nil {
		return err
	}
	defer body.Close()
	for in := bufio.NewReaderSize(watched{body, stop}, 256<<10); ; {
		text, err := in.ReadBytes('\n')
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if err != nil {
			return fmt.Errorf("%w: %w", ErrBroken, err)
		}
		line := Line{More: in.Buffered() > 0}
		if bytes.HasPrefix(text, []byte(`{"position":`)) {
			line.Change = text
		} else if err := json.Unmarshal(text, &line.Note); err != nil {
			return fmt.Errorf("this client version cannot parse the response: %w", err)
		}
		if p := line.Note.Error; p != nil {
			return classify(&Error{Problem: *p, Request: k.String()})
		}
		if err := fn(line); err != nil || line.Note.End {
			return err
		}
	}
}

// watched is a body that calls silent when a read gets nothing for maxSilence.
type watched struct {
	body   io.Reader
	silent func()
}

func (w watched) Read(b []byte) (int, error) {
	defer time.AfterFunc(maxSilence, w.silent).Stop()
	return w.body.Read(b)
}
