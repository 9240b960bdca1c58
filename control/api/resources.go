package api

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"reflect"
	"slices"
	"strconv"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/store"
	"github.com/redoubtdb/redoubt/control/wire"
)

// endpoint is the routes of one kind of resource: S is what is stored, In what is asked
// for and Out what is shown.
type endpoint[S, In, Out any] struct {
	api   *API
	kind  string
	store store.Resources[S]
	name  func(*In) *string // where the name is
	blank func() In         // what a request is put over
	input func(*S) In       // what is stored, as it was asked for
	// keep puts into a PUT what stays though it was left out; nil: nothing.
	keep func(was *S, in *In, given fields)
	// build makes what is stored; was is nil when it is new.
	build func(r *request, was *S, in *In) (S, error)
	show  func(*S) Out
	// repeat returns the operation of an update that has changed nothing, or "". If it is nil, there is never one.
	repeat func(r *request, now *wire.Resource[S]) (string, error)
	// status answers with what the status of each is, as all of them are now; nil: what
	// is stored is.
	status func(context.Context, *reach) (func(*wire.Resource[S]) any, error)
}

// plain is an endpoint of a kind that is asked for, stored and shown alike.
func plain[S any](a *API, kind string, c store.Resources[S], name func(*S) *string) *endpoint[S, S, S] {
	return &endpoint[S, S, S]{
		api: a, kind: kind, store: c, name: name,
		blank: func() (s S) { return s },
		input: func(s *S) S { return *s },
		build: func(_ *request, _ *S, in *S) (S, error) { return *in, nil },
		show:  func(s *S) S { return *s },
	}
}

func (e *endpoint[S, In, Out]) routes() []route {
	all, one := "/v1/"+e.kind, "/v1/"+e.kind+"/{name}"
	return []route{
		{http.MethodGet, all, wire.Read, e.list},
		{http.MethodPost, all, wire.Operate, e.create},
		{http.MethodGet, one, wire.Read, e.get},
		{http.MethodPut, one, wire.Operate, e.replace},
		{http.MethodPatch, one, wire.Operate, e.patch},
		{http.MethodDelete, one, wire.Operate, e.delete},
		{http.MethodPost, one + "/plan-update", wire.Operate, dryRun(e.patch)},
		{http.MethodPost, one + "/plan-delete", wire.Operate, dryRun(e.delete)},
	}
}

// view is a resource as it is shown.
func (e *endpoint[S, In, Out]) view(r *wire.Resource[S]) *wire.Resource[Out] {
	return &wire.Resource[Out]{
		Version: r.Version, Spec: e.show(&r.Spec), Status: r.Status,
		Created: r.Created, Updated: r.Updated, Deleting: r.Deleting, Operation: r.Operation,
	}
}

func (e *endpoint[S, In, Out]) answer(status int, r *wire.Resource[S]) reply {
	return reply{status: status, body: e.view(r), version: r.Version}
}

// fill sets the statuses of what was read.
func (e *endpoint[S, In, Out]) fill(ctx context.Context, x *reach, all []wire.Resource[S]) error {
	if e.status == nil {
		return nil
	}
	of, err := e.status(ctx, x)
	if err != nil {
		return err
	}
	for i := range all {
		if all[i].Status, err = json.Marshal(of(&all[i])); err != nil {
			return fmt.Errorf("status of %s: %w", e.kind, err)
		}
	}
	return nil
}

func (e *endpoint[S, In, Out]) nameOf(s *S) string {
	in := e.input(s)
	return *e.name(&in)
}

// page is one of what a token sees, so that not even where it ends names anything else.
func (e *endpoint[S, In, Out]) page(ctx context.Context, x *reach, after string, limit int) (found []wire.Resource[S], more bool, err error) {
	if x == nil {
		return e.store.List(ctx, after, limit)
	}
	found, _, err = e.store.List(ctx, after, 0)
	found = slices.DeleteFunc(found, func(r wire.Resource[S]) bool { return !x.sees(e.kind, e.nameOf(&r.Spec)) })
	return found[:min(limit, len(found))], len(found) > limit, err
}

func (e *endpoint[S, In, Out]) list(r *request) (reply, error) {
	after, limit, err := r.page()
	if err != nil {
		return reply{}, err
	}
	x, err := e.api.reachOf(r)
	if err != nil {
		return reply{}, err
	}
	found, more, err := e.page(r.Context(), x, after, limit)
	if err != nil {
		return reply{}, err
	}
	if err := e.fill(r.Context(), x, found); err != nil {
		return reply{}, err
	}
	page := wire.List[wire.Resource[Out]]{Items: make([]wire.Resource[Out], len(found))}
	for i := range found {
		page.Items[i] = *e.view(&found[i])
	}
	if more {
		page.Next = e.nameOf(&found[len(found)-1].Spec)
	}
	return ok(page), nil
}

func (e *endpoint[S, In, Out]) get(r *request) (reply, error) {
	name, err := r.name()
	if err != nil {
		return reply{}, err
	}
	x, err := e.api.reachOf(r)
	if err != nil {
		return reply{}, err
	}
	if err := x.mayRead(e.kind, name); err != nil {
		return reply{}, err
	}
	found, err := e.store.Get(r.Context(), name)
	if err != nil {
		return reply{}, e.api.explainMissing(r, e.kind, name, err)
	}
	one := []wire.Resource[S]{*found}
	if err := e.fill(r.Context(), x, one); err != nil {
		return reply{}, err
	}
	return e.answer(http.StatusOK, &one[0]), nil
}

func (e *endpoint[S, In, Out]) create(r *request) (reply, error) {
	fields, err := r.fields()
	if err != nil {
		return reply{}, err
	}
	in := e.blank()
	if err := fields.over(&in, false).Err(); err != nil {
		return reply{}, err
	}
	r.event.Resource = ref(e.kind, *e.name(&in))
	x, err := e.api.reachOf(r)
	if err != nil {
		return reply{}, err
	}
	if err := x.mayStore(e.kind, *e.name(&in), &in, true); err != nil {
		return reply{}, err
	}
	s, err := e.build(r, nil, &in)
	if err != nil {
		return reply{}, err
	}
	key, err := r.idempotencyKey()
	if err != nil {
		return reply{}, err
	}
	r.changes(nil, &s) // for when it is not known what came of it
	made, err := e.store.CreateOnce(r.Context(), r.by(), key, s)
	if err != nil {
		return reply{}, err
	}
	r.changes(nil, &made.Spec)
	r.event.Operation = made.Operation
	out := e.answer(http.StatusCreated, made)
	out.location = "/v1/" + e.kind + "/" + *e.name(&in)
	return out, nil
}

// replace is PUT: what is left out is as if it had never been given.
func (e *endpoint[S, In, Out]) replace(r *request) (reply, error) {
	return e.change(r, func(*S) In { return e.blank() }, false)
}

// patch is PATCH: what is left out stays, as in RFC 7396.
func (e *endpoint[S, In, Out]) patch(r *request) (reply, error) {
	return e.change(r, e.input, true)
}

func (e *endpoint[S, In, Out]) change(r *request, from func(*S) In, merge bool) (reply, error) {
	name, err := r.name()
	if err != nil {
		return reply{}, err
	}
	fields, err := r.fields()
	if err != nil {
		return reply{}, err
	}
	version, err := r.version(fields)
	if err != nil {
		return reply{}, err
	}
	if version == nil && !r.dryRun {
		return reply{}, errVersionRequired
	}
	if e.kind == wire.ACLs && merge {
		if err := r.takeDroppedUsers(fields); err != nil {
			return reply{}, err
		}
	}
	x, err := e.api.reachOf(r)
	if err != nil {
		return reply{}, err
	}
	if err := x.mayChange(e.kind, name); err != nil {
		return reply{}, err
	}
	now, err := e.store.Get(r.Context(), name)
	if err != nil {
		return reply{}, err
	}
	if version == nil {
		version = &now.Version
	}
	if now.Version != *version && now.Deleting == nil {
		return reply{}, &store.VersionError{Resource: e.kind + "/" + name, Version: now.Version}
	}
	in := from(&now.Spec)
	if e.keep != nil {
		e.keep(&now.Spec, &in, fields)
	}
	problems := fields.over(&in, merge)
	if given := e.name(&in); *given == "" {
		*given = name
	} else if *given != name {
		problems = append(problems, spec.Problem{Path: "name", Message: "must be " + strconv.Quote(name) + ", as in the path, or omitted: names cannot be changed"})
	}
	if err := problems.Err(); err != nil {
		return reply{}, err
	}
	if err := x.mayStore(e.kind, name, &in, false); err != nil {
		return reply{}, err
	}
	s, err := e.build(r, &now.Spec, &in)
	if err != nil {
		return reply{}, err
	}
	if err := e.api.checkPaired(r, &now.Spec, &s); err != nil {
		return reply{}, err
	}
	if err := e.api.checkNodesForTokens(r, &s); err != nil {
		return reply{}, err
	}
	r.updates(&now.Spec, &s) // for when it is not known what came of it
	changed, err := e.writer(r).With(r.drops.conditions, r.drops.ops).Update(r.Context(), r.by(), name, *version, s)
	if err != nil {
		return reply{}, err
	}
	if r.dryRun {
		effects, err := e.api.effectsOfUpdate(r, &now.Spec, &changed.Spec)
		return r.plan(changed.Version != now.Version, effects), err
	}
	r.updates(&now.Spec, &changed.Spec)
	if changed.Operation == "" && e.repeat != nil {
		changed.Operation, err = e.repeat(r, changed)
		if err != nil {
			return reply{}, err
		}
	}
	r.event.Operation = changed.Operation
	return e.answer(http.StatusOK, changed), nil
}

func (e *endpoint[S, In, Out]) delete(r *request) (reply, error) {
	name, err := r.name()
	if err != nil {
		return reply{}, err
	}
	fields, err := r.optionalFields()
	if err != nil {
		return reply{}, err
	}
	var o store.DeleteOptions
	if o.Version, err = r.version(fields); err != nil {
		return reply{}, err
	}
	var d wire.DeleteCluster
	if e.kind == wire.Clusters {
		err = fields.over(&d, false).Err()
	} else {
		err = fields.over(&struct{}{}, false).Err()
	}
	if err != nil {
		return reply{}, err
	}
	x, err := e.api.reachOf(r)
	if err != nil {
		return reply{}, err
	}
	if err := x.mayDelete(e.kind, name); err != nil {
		return reply{}, err
	}
	if e.kind == wire.Clusters {
		if err := e.api.settleDeletion(r, name, d, &o); err != nil {
			return reply{}, err
		}
	}
	if e.kind == wire.Users {
		check := store.Precondition(func(context.Context) ([]clientv3.Cmp, error) { return nil, e.api.checkInheritedUser(r, name) })
		o.Check = &check
	}
	gone, err := e.writer(r).Delete(r.Context(), r.by(), name, o)
	if err != nil {
		return reply{}, e.api.explainMissing(r, e.kind, name, err)
	}
	if r.dryRun {
		return r.plan(true, e.effectsOfDeletion(r, gone, o)), nil
	}
	audited := wire.DeleteCluster{SkipFinalSnapshot: d.SkipFinalSnapshot}
	if gone.Deleting != nil {
		audited.FinalSnapshotName = gone.Deleting.FinalSnapshotName
	}
	r.changes(&gone.Spec, audited)
	r.event.Operation = gone.Operation
	if gone.Deleting != nil {
		return e.answer(http.StatusAccepted, gone), nil
	}
	return e.answer(http.StatusOK, gone), nil
}

// users takes passwords and hashes them.
func (a *API) users() *endpoint[spec.User, wire.UserInput, wire.User] {
	return &endpoint[spec.User, wire.UserInput, wire.User]{
		api: a, kind: wire.Users, store: a.store.Users,
		name:  func(u *wire.UserInput) *string { return &u.Name },
		blank: func() wire.UserInput { return wire.UserInput{} },
		input: func(u *spec.User) wire.UserInput {
			return wire.UserInput{
				Name: u.Name, AccessString: u.AccessString, Authentication: u.Authentication, Tags: maps.Clone(u.Tags),
				Issuer: u.Issuer, Audience: u.Audience, Subject: u.Subject, Claims: maps.Clone(u.Claims),
			}
		},
		build:  a.buildCheckedUser,
		show:   wire.ViewUser,
		status: a.userStatus,
	}
}

func (a *API) acls() *endpoint[spec.ACL, spec.ACL, spec.ACL] {
	e := plain(a, wire.ACLs, a.store.ACLs, func(s *spec.ACL) *string { return &s.Name })
	e.status = a.aclStatus
	return e
}

func (a *API) parameterGroups() *endpoint[spec.ParameterGroup, spec.ParameterGroup, spec.ParameterGroup] {
	e := plain(a, wire.ParameterGroups, a.store.ParameterGroups, func(s *spec.ParameterGroup) *string { return &s.Name })
	e.status, e.build = a.groupStatus, a.checkGroupChange
	return e
}

// fieldNames are the names that a type has in JSON, and where they are.
func fieldNames(t reflect.Type) map[string]int {
	names := map[string]int{}
	for i := range t.NumField() {
		if name := jsonName(t.Field(i)); name != "" {
			names[name] = i
		}
	}
	return names
}
