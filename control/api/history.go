package api

import (
	"context"
	"fmt"
	"net/http"
	"strconv"
	"time"
	"unicode/utf8"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/text/moment"
	"github.com/redoubtdb/redoubt/jobs/changes"
	"github.com/redoubtdb/redoubt/snapshot/logread"
)

// History finds the changes of a key in a cluster's log.
type History interface {
	// History works as changes.Source.History does. keys are the cluster's master keys.
	History(ctx context.Context, cluster string, keys []string, o changes.HistoryOptions, fn func(*changes.Change) error) (logread.Searched, error)
}

const (
	// progressEvery is how often a search reports its progress.
	progressEvery = 500 * time.Millisecond
	// A summary keeps this many commands of a change, arguments of a command, and bytes of an argument.
	summaryCommands, summaryArguments, summaryBytes = 10, 16, 256
	// maxSummaries bounds the parameter last.
	maxSummaries = 200
)

// historyQuery is a request for a key's history.
type historyQuery struct {
	changes.HistoryOptions
	last   int               // 0: all changes in full
	before *changes.Position // nil: up to the end of the log
}

func (a *API) historyRoute() route {
	return route{http.MethodGet, "/v1/clusters/{name}/history", wire.ReadData, a.ofData(a.keyHistory)}
}

func (a *API) keyHistory(r *request, c *wire.Resource[spec.Cluster]) (reply, error) {
	q, err := r.historyQuery(time.Now().UTC())
	if err != nil {
		return reply{}, err
	}
	if a.history == nil {
		return reply{}, errNoData
	}
	return reply{stream: func(ctx context.Context) error {
		var last wire.StreamNote
		out, err := a.streamLines(ctx, r, a.historyRoute(), c, func(ctx context.Context, out *lines, begin func()) (err error) {
			last, err = a.searchHistory(ctx, c, q, out, begin)
			return err
		})
		if out == nil {
			return err
		}
		out.end(ctx, r, last, err)
		return nil
	}}, nil
}

func (r *request) historyQuery(now time.Time) (h historyQuery, _ error) {
	q, err := r.query("db", "key", "db", "since", "last", "before")
	if err != nil {
		return h, err
	}
	if h.Key = []byte(q.Get("key")); !q.Has("key") {
		return h, errNoKey
	}
	if q.Has("since") {
		if h.Since, err = moment.Parse(q.Get("since"), now); err != nil {
			return h, malformed("since: %v", err)
		}
	}
	if q.Has("last") {
		if h.last, err = strconv.Atoi(q.Get("last")); err != nil || h.last < 1 || h.last > maxSummaries {
			return h, malformed("last must be an integer from 1 to %d", maxSummaries)
		}
	}
	if q.Has("before") {
		p, err := changes.ParsePosition(q.Get("before"))
		if err != nil {
			return h, malformed("before: %v", err)
		}
		h.before = &p
	}
	h.DBs, err = parseDatabases(q["db"])
	return h, err
}

// searchHistory writes the changes, and returns the last line.
func (a *API) searchHistory(ctx context.Context, c *wire.Resource[spec.Cluster], q historyQuery, out *lines, begin func()) (last wire.StreamNote, _ error) {
	reported := time.Now()
	q.Progress = func(at logread.Searched) {
		if time.Since(reported) >= progressEvery {
			begin()
			reported = time.Now()
			progress := wire.SearchProgress{Segments: at.Segments, Checked: at.Asked, Matching: at.Matching, Read: at.Read}
			_ = out.send(ctx, noteLine(wire.StreamNote{Search: &progress})) // a client that is gone ends ctx
		}
	}
	var truncated []byte
	q.Truncated = func(shard int, oldest uint64) {
		truncated = append(truncated, noteLine(wire.StreamNote{Shard: &shard, Oldest: oldest})...)
	}
	var newest []*changes.Change
	searched, err := a.history.History(ctx, c.Spec.Name, masterKeys(c), q.HistoryOptions, func(change *changes.Change) error {
		switch {
		case q.before != nil && change.Position.Compare(*q.before) >= 0:
			return nil
		case q.last == 0:
			begin()
			return out.send(ctx, change.AppendJSON(nil))
		case len(newest) == q.last:
			newest, last.Earlier = newest[1:], last.Earlier+1
		}
		newest = append(newest, summarize(*change, q.Key))
		return nil
	})
	if err != nil {
		return last, err
	}
	var text []byte
	for _, change := range newest {
		text = change.AppendJSON(text)
	}
	begin()
	last.Oldest = searched.Oldest
	return last, out.send(ctx, append(text, truncated...))
}

// summarize shortens a change of a key as SLOWLOG shortens commands. The result shares no large buffer with c.
func summarize(c changes.Change, key []byte) *changes.Change {
	all := c.Effects
	c.Effects = nil
	for _, f := range all[:min(len(all), summaryCommands)] {
		short := changes.Effect{DB: f.DB, Keys: []changes.Bytes{}, Expired: f.Expired}
		if len(f.Keys) > 0 {
			short.Keys = append(short.Keys, key)
		}
		for _, arg := range f.Command[:min(len(f.Command), summaryArguments)] {
			short.Command = append(short.Command, shorten(arg))
		}
		if more := len(f.Command) - summaryArguments; more > 0 {
			short.Command = append(short.Command, fmt.Appendf(nil, "... (%d more arguments)", more))
		}
		c.Effects = append(c.Effects, short)
	}
	if more := len(all) - summaryCommands; more > 0 {
		c.Effects = append(c.Effects, changes.Effect{DB: all[0].DB, Keys: []changes.Bytes{}, Command: []changes.Bytes{fmt.Appendf(nil, "... (%d more commands)", more)}})
	}
	return &c
}

func shorten(arg changes.Bytes) changes.Bytes {
	if len(arg) <= summaryBytes {
		return arg
	}
	n := summaryBytes
	for n > summaryBytes-utf8.UTFMax && !utf8.RuneStart(arg[n]) {
		n--
	}
	return fmt.Appendf(nil, "%s... (%d more bytes)", []byte(arg[:n]), len(arg)-n)
}
