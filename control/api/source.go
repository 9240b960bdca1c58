package api

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/store"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/jobs/changes"
)

// Data is what clusters have in their logs and in object storage.
type Data interface {
	// CheckMoment refuses with spec.Problems when the past that c asks for cannot be had.
	CheckMoment(ctx context.Context, c *spec.Cluster) error
	// CheckFiles tells which of a cluster's snapshot_uris may not be read, and which are not there.
	CheckFiles(ctx context.Context, uris []string) (refused, missing spec.Problems, err error)
	// CheckComplete refuses snapshot_uris that lack a file of their snapshot's manifest.
	CheckComplete(ctx context.Context, uris []string) (refused spec.Problems, err error)
	// Changes delivers those of a cluster, as changes.Stream.Run does. keys are its master keys.
	Changes(ctx context.Context, cluster string, keys []string, o changes.Options, deliver func(changes.Batch) error) error
}

var (
	errNoData = &refusal{status: http.StatusNotFound, kind: wire.ProblemNotFound, title: "Not found",
		detail: "this control plane has no access to cluster data"}
	errDataAway = &refusal{status: http.StatusServiceUnavailable, kind: wire.ProblemBusy, title: "Data unavailable",
		detail: "the data cannot be read right now, possibly because the bucket is unavailable: see `redoubt status` or the control plane's log", retryAfter: 2}
)

// unread is the answer to an error of Data.
func (a *API) unread(r *request, err error) error {
	_, invalid := errors.AsType[spec.Problems](err)
	if _, refused := errors.AsType[*refusal](err); invalid || refused || err == nil {
		return err
	}
	a.log.Warn("cannot read cluster data", "request", r.id, "err", err)
	return errDataAway
}

// settleSource completes and judges what a new cluster begins with. The store says what is wrong
// with the fields themselves, and what they name in vain.
func (a *API) settleSource(r *request, c *spec.Cluster) error {
	if len(c.ValidateSource()) > 0 {
		return nil
	}
	if c.RestoreFrom == "" {
		// A file that cannot be looked at now is tried again when it is needed.
		refused, _, _ := a.checkFiles(r, c)
		return refused.Err()
	}
	source, err := a.store.Clusters.Get(r.Context(), c.RestoreFrom)
	if errors.Is(err, store.ErrNotFound) {
		return noSource(c)
	}
	if err != nil {
		return err
	}
	if err := checkDrill(c, &source.Spec); err != nil {
		return err
	}
	if c.KMSKeyARN == "" { // a copy is no less protected unless that is asked for
		c.KMSKeyARN, c.EncryptSnapshots = source.Spec.KMSKeyARN, c.EncryptSnapshots || source.Spec.EncryptSnapshots
	}
	// A request that is sent again means the moment of the first time; the store tells whether it is one.
	if made, err := a.store.Clusters.Get(r.Context(), c.Name); err == nil && c.RestoreIsRelative() && made.Deleting == nil {
		c.RestoreAt = made.Spec.RestoreAt
		return nil
	} else if err != nil && !errors.Is(err, store.ErrNotFound) {
		return err
	}
	return a.fixMoment(r, c)
}

// checkDrill refuses a drill that would not get its source's logins.
func checkDrill(c, source *spec.Cluster) error {
	switch {
	case !c.Drill:
		return nil
	case source.Drill:
		return spec.Problems{{Path: "restore_from", Message: "is a drill itself: name " + source.RestoreFrom}}
	case c.ACLName != source.ACLName || c.ParameterGroupName != source.ParameterGroupName:
		return spec.Problems{{Path: "drill", Message: "needs the acl_name and parameter_group_name of cluster " + source.Name}}
	}
	return nil
}

func noSource(c *spec.Cluster) spec.Problems {
	return spec.Problems{{Path: "restore_from", Message: "there is no cluster " + c.RestoreFrom + ": a deleted cluster can only be restored from a snapshot"}}
}

func (a *API) fixMoment(r *request, c *spec.Cluster) error {
	if a.data == nil {
		return errNoData
	}
	c.FixRestore(time.Now())
	return a.unread(r, a.data.CheckMoment(r.Context(), c))
}

func (a *API) checkFiles(r *request, c *spec.Cluster) (refused, missing spec.Problems, err error) {
	if a.data == nil {
		return nil, nil, errNoData
	}
	ctx, cancel := context.WithTimeout(r.Context(), requestTimeout/2)
	defer cancel()
	refused, missing, err = a.data.CheckFiles(ctx, c.SnapshotURIs)
	if err == nil && len(refused) == 0 && !c.AllowIncomplete {
		refused, err = a.data.CheckComplete(ctx, c.SnapshotURIs)
	}
	return refused, missing, a.unread(r, err)
}

// checkSource tells a plan what a creation would find, to those who may ask for that creation.
func (a *API) checkSource(r *request) (reply, error) {
	name, err := r.name()
	if err != nil {
		return reply{}, err
	}
	fields, err := r.optionalFields()
	if err != nil {
		return reply{}, err
	}
	var s wire.Source
	if err := fields.over(&s, false).Err(); err != nil {
		return reply{}, err
	}
	c := &spec.Cluster{
		Name: name, SnapshotURIs: s.SnapshotURIs, AllowIncomplete: s.AllowIncomplete,
		RestoreFrom: s.RestoreFrom, RestoreAt: s.RestoreAt, RestoreAtSeq: s.RestoreAtSeq,
	}
	x, err := a.reachOf(r)
	if err != nil {
		return reply{}, err
	}
	if err := x.mayStore(wire.Clusters, name, c, true); err != nil {
		return reply{}, err
	}
	if err := c.ValidateSource().Err(); err != nil {
		return reply{}, err
	}
	if c.RestoreFrom == "" {
		refused, missing, err := a.checkFiles(r, c)
		if len(refused) > 0 {
			return reply{}, refused
		}
		return ok(wire.SourceCheck{Missing: missing}), err
	}
	if _, err := a.store.Clusters.Get(r.Context(), c.RestoreFrom); errors.Is(err, store.ErrNotFound) {
		return ok(wire.SourceCheck{Missing: noSource(c)}), nil
	} else if err != nil {
		return reply{}, err
	}
	return ok(wire.SourceCheck{}), a.fixMoment(r, c)
}
