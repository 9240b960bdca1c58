package api

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/token"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/sys/cadence"
	"github.com/redoubtdb/redoubt/internal/telemetry/audit"
)

const (
	// auditEvery is how often what has no request of its own is recorded.
	auditEvery = 2 * time.Second
	// maxFloods are how many addresses are counted apart.
	maxFloods = 1000
)

var verbs = map[string]string{
	http.MethodGet: "read", http.MethodPost: "create", http.MethodPut: "update", http.MethodPatch: "update", http.MethodDelete: "delete",
}

// record makes the audit event of a request that has ended, unless that only read what it may.
// It goes by the route, so that none can be forgotten; handlers add to request.event.
func (a *API) record(r *request, route route, err error) {
	if a.access.Audit == nil {
		return
	}
	e := r.event
	e.Address, e.Via, e.Client, e.Request = r.from, r.via, token.Redact(r.UserAgent()), r.id
	if err != nil {
		p, _, known := problemOf(err)
		e.Outcome, e.Reason = audit.Failed, cmp.Or(e.Reason, p.Detail)
		switch {
		case !known:
			e.Outcome = audit.Unknown
		case p.Status == http.StatusUnauthorized || p.Status == http.StatusForbidden:
			e.Outcome = audit.Denied
		case len(p.Errors) > 0:
			// What is wrong may be a password in the wrong place.
			e.Reason = "invalid:"
			for _, field := range p.Errors {
				e.Reason += " " + field.Path
			}
		}
		if known {
			e.Changes = nil
		}
	}
	switch {
	case errors.Is(err, errTooMany):
		a.floods.add(hostOf(r.from))
		return
	case r.token == nil && e.Outcome == audit.Denied:
		e.Action = "api.login"
	case r.token == nil, route.path == "", (route.method == http.MethodGet || r.dryRun) && e.Outcome != audit.Denied && !r.givesData:
		return
	default:
		e.Actor = r.by()
		describe(&e, route, cmp.Or(r.PathValue("name"), r.PathValue("id")))
	}
	e.Reason, e.Resource, e.Cluster = token.Redact(e.Reason), token.Redact(e.Resource), token.Redact(e.Cluster)
	a.access.Audit.Record(e)
}

// describe says what a request to /v1/kind[/name[/verb]] does, and to what.
func describe(e *audit.Event, route route, name string) {
	parts := strings.Split(strings.TrimPrefix(route.path, "/v1/"), "/")
	kind, verb := parts[0], verbs[route.method]
	if len(parts) > 2 {
		verb = parts[2]
	}
	e.Action = cmp.Or(e.Action, strings.TrimSuffix(kind, "s")+"."+verb)
	if name != "" {
		e.Resource = ref(kind, name)
	}
	if cluster, ok := strings.CutPrefix(e.Resource, wire.Clusters+"/"); ok {
		e.Cluster = cluster
	}
}

// changes notes that a request makes one thing of another, field by field; either may be nil.
func (r *request) changes(from, to any) {
	r.event.Changes = differences(from, to)
	for _, v := range []any{from, to} {
		if s, ok := v.(*spec.Snapshot); ok {
			r.event.Cluster = s.ClusterName
		}
	}
}

func differences(from, to any) map[string]audit.Change {
	was, is := membersOf(from), membersOf(to)
	all := map[string]audit.Change{}
	for _, side := range []fields{was, is} {
		for name := range side {
			if !bytes.Equal(was[name], is[name]) {
				all[name] = audit.Change{From: was[name], To: is[name]}
			}
		}
	}
	// Of passwords there is only that they changed, and how many there are.
	if c, ok := all["password_hashes"]; ok {
		delete(all, "password_hashes")
		all["passwords"] = audit.Change{From: hidden(c.From), To: hidden(c.To)}
	}
	return all
}

// membersOf are the fields of a value of our own types, all of which marshal.
func membersOf(v any) (f fields) {
	b, _ := json.Marshal(v)
	_ = json.Unmarshal([]byte(token.Redact(string(b))), &f)
	return f
}

// hidden is a list of as many texts as another, which say nothing.
func hidden(list json.RawMessage) json.RawMessage {
	var all []string
	if json.Unmarshal(list, &all) != nil {
		return nil
	}
	for i := range all {
		all[i] = "(secret)"
	}
	b, _ := json.Marshal(all)
	return b
}

// floods counts, by address, the failed logins that are too many for a line each.
type floods struct {
	mu   sync.Mutex
	from map[string]int64
}

func (f *floods) add(address string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.from == nil {
		f.from = map[string]int64{}
	}
	if f.from[address] == 0 && len(f.from) >= maxFloods {
		address = ""
	}
	f.from[address]++
}

func (f *floods) record(to *audit.Log) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for address, n := range f.from {
		to.Record(audit.Event{Action: "api.login", Outcome: audit.Denied, Address: address, Count: n, Reason: "too many failed logins"})
	}
	f.from = nil
}

// keepAudit records what has no request of its own, until ctx ends.
func (a *API) keepAudit(ctx context.Context) {
	if a.access.Audit == nil {
		return
	}
	defer a.floods.record(a.access.Audit)
	for ctx.Err() == nil {
		a.announceTokens(ctx)
		select {
		case <-time.After(cadence.Until(auditEvery)):
		case <-ctx.Done():
		}
		a.floods.record(a.access.Audit)
	}
}

func (a *API) announceTokens(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	err := a.tokens.Announce(ctx, func(b token.Bootstrapped) {
		a.access.Audit.Record(audit.Event{Action: "token.bootstrap", Actor: b.Actor, Resource: "tokens/" + b.Token.ID, Changes: differences(nil, b.Token)})
	})
	if err != nil && !errors.Is(err, context.Canceled) {
		a.log.Warn("tokens created with --bootstrap may be missing from the audit log", "err", err)
	}
}
