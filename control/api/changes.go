package api

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"time"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/jobs/changes"
)

// maxFilters bounds a stream's patterns, and its databases.
const maxFilters = 32

func (a *API) changesRoute() route {
	return route{http.MethodGet, "/v1/clusters/{name}/changes", wire.ReadData, a.ofData(a.changes)}
}

func (a *API) changes(r *request, c *wire.Resource[spec.Cluster]) (reply, error) {
	o, err := changeOptions(r.URL.RawQuery, time.Now().UTC())
	if err != nil {
		return reply{}, err
	}
	if a.data == nil {
		return reply{}, errNoData
	}
	return reply{stream: func(ctx context.Context) error { return a.streamChanges(ctx, r, c, o) }}, nil
}

// changeOptions reads a query strictly: a filter that was dropped would give more than is asked for.
func changeOptions(query string, now time.Time) (o changes.Options, err error) {
	q, err := url.ParseQuery(query)
	if err != nil {
		return o, malformed("cannot parse the query: %v", err)
	}
	switches := map[string]*bool{"values": &o.Values, "deltas": &o.Deltas, "snapshot": &o.Snapshot, "once": &o.Once}
	for name, values := range q {
		switch {
		case len(values) > maxFilters:
			return o, malformed("%.40q may be given at most %d times", name, maxFilters)
		case name == "match":
			o.Match = values
		case name == "db":
			if o.DBs, err = parseDatabases(values); err != nil {
				return o, err
			}
		case name != "from" && name != "max_value" && switches[name] == nil:
			return o, malformed("unknown parameter %.40q: valid parameters are from, match, db, values, max_value, deltas, snapshot and once", name)
		case len(values) > 1:
			return o, malformed("%s is given twice", name)
		case name == "from":
			if o.From, err = changes.ParseStart(values[0], now); err != nil {
				return o, malformed("from: %v", err)
			}
		case name == "max_value":
			if o.MaxValue, err = strconv.ParseInt(values[0], 10, 64); err != nil || o.MaxValue < 1 {
				return o, malformed("max_value must be a positive number of bytes")
			}
		default:
			if *switches[name], err = strconv.ParseBool(values[0]); err != nil {
				return o, malformed("%s must be true or false", name)
			}
		}
	}
	return o, nil
}

// streamChanges answers with a cluster's changes. It returns an error only while nothing was answered.
func (a *API) streamChanges(ctx context.Context, r *request, c *wire.Resource[spec.Cluster], o changes.Options) error {
	o.Budget = a.streams.memory
	out, err := a.streamLines(ctx, r, a.changesRoute(), c, func(ctx context.Context, out *lines, begin func()) error {
		return a.data.Changes(ctx, c.Spec.Name, masterKeys(c), o, func(b changes.Batch) error {
			begin()
			return out.batch(ctx, b)
		})
	})
	if out == nil {
		return err
	}
	why := "stream complete"
	if err != nil {
		p, _, _ := problemOf(err)
		why = p.Detail
	}
	r.event.Action, r.event.Changes = "cluster.changes-end", nil
	r.event.Reason = fmt.Sprintf("%s; %d changes, up to position %s", why, out.changes, out.resume)
	a.record(r, a.changesRoute(), nil)
	out.end(ctx, r, wire.StreamNote{Resume: out.resume}, err)
	return nil
}

func reportedStatus(c *wire.Resource[spec.Cluster]) (status spec.ClusterStatus) {
	_ = json.Unmarshal(c.Status, &status) // there is none until the reconciler has looked
	return status
}

// masterKeys are all that a cluster's log may be encrypted under.
func masterKeys(c *wire.Resource[spec.Cluster]) []string {
	status := reportedStatus(c)
	if key := c.Spec.EncryptionKey(); key != "" && !slices.Contains(status.EncryptionKeys, key) {
		return append(status.EncryptionKeys, key)
	}
	return status.EncryptionKeys
}
