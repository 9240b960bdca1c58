package api

import (
	"context"
	"errors"
	"net/http"
	"strconv"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/jobs/changes"
)

// LostWrites reads what a region has set aside after the other one was promoted.
type LostWrites interface {
	// Lost works as changes.Source.Lost does. keys are the cluster's master keys.
	Lost(ctx context.Context, cluster string, keys []string, promotion uint64, o changes.Options, fn func(*changes.Change) error) (*changes.LostReport, error)
}

func (a *API) lostWritesRoute() route {
	return route{http.MethodGet, "/v1/clusters/{name}/lost-writes", wire.ReadData, a.ofData(a.lostWrites)}
}

func (r *request) lostWritesQuery() (promotion uint64, o changes.Options, _ error) {
	q, err := r.query("db match", "promotion", "match", "db")
	if err != nil {
		return 0, o, err
	}
	if q.Has("promotion") {
		if promotion, err = strconv.ParseUint(q.Get("promotion"), 10, 64); err != nil {
			return 0, o, malformed("promotion must be the number of a promotion")
		}
	}
	o.Match = q["match"]
	o.DBs, err = parseDatabases(q["db"])
	return promotion, o, err
}

func (a *API) lostWrites(r *request, c *wire.Resource[spec.Cluster]) (reply, error) {
	promotion, o, err := r.lostWritesQuery()
	if err != nil {
		return reply{}, err
	}
	if a.lost == nil {
		return reply{}, errNoData
	}
	return reply{stream: func(ctx context.Context) error {
		var report *changes.LostReport
		out, err := a.streamLines(ctx, r, a.lostWritesRoute(), c, func(ctx context.Context, out *lines, begin func()) (err error) {
			o.Progress = func(string) { begin() }
			report, err = a.lost.Lost(ctx, c.Spec.Name, masterKeys(c), promotion, o, func(change *changes.Change) error {
				begin()
				return out.send(ctx, change.AppendJSON(nil))
			})
			if errors.Is(err, changes.ErrNoPromotion) {
				return &refusal{status: http.StatusNotFound, kind: wire.ProblemNotFound, title: "Not found", detail: err.Error()}
			} else if err == nil {
				begin()
			}
			return err
		})
		if out == nil {
			return err
		}
		out.end(ctx, r, wire.StreamNote{Lost: (*wire.LostWrites)(report)}, err)
		return nil
	}}, nil
}
