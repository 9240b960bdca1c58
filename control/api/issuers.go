package api

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/control/issuerkeys"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/store"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/crypto/idtoken"
	"github.com/redoubtdb/redoubt/internal/crypto/idtoken/fetch"
)

// tryIssuerFor leaves the rest of requestTimeout to etcd.
const tryIssuerFor = 10 * time.Second

// issuerRoutes let only an admin without a scope change an issuer, because the control plane requests its URL.
func (a *API) issuerRoutes() []route {
	e := plain(a, wire.Issuers, a.store.Issuers, func(s *spec.Issuer) *string { return &s.Name })
	e.build, e.status = a.tryIssuer, a.issuerStatus

	routes := e.routes()
	for i, r := range routes {
		if r.method != http.MethodGet {
			routes[i].role, routes[i].handle = wire.Admin, unlimited(r.handle)
		}
	}
	return routes
}

// tryIssuer refuses a new source of keys that does not work. Other changes are accepted during an outage.
func (a *API) tryIssuer(r *request, was, in *spec.Issuer) (spec.Issuer, error) {
	next := *in
	next.Default()
	if len(next.Validate()) > 0 {
		return next, nil // the store reports that
	}

	if was != nil && was.URL != next.URL {
		return next, nil // the store refuses that
	}
	if err := a.warnOfInheritedUsers(r, next); err != nil {
		return next, err
	}

	source := next.Source()
	if source.Static() || was != nil && was.Keys == "" && was.Source().ID() == source.ID() {
		return next, nil
	}
	ctx, cancel := context.WithTimeout(r.Context(), tryIssuerFor)
	defer cancel()
	if _, err := fetch.Keys(ctx, source); err != nil {
		const advice = "Check the URL and the CA. If the servers cannot reach the issuer, give its keys instead"
		return next, spec.Problems{{Path: "url", Message: fmt.Sprintf("cannot fetch the issuer's keys: %v. %s", err, advice)}}
	}
	return next, nil
}

// warnOfInheritedUsers names the users that keep the other region's copy of an issuer, because they have no resource here.
func (a *API) warnOfInheritedUsers(r *request, issuer spec.Issuer) error {
	all, err := a.pairedClusters(r)
	for _, p := range all {
		for _, key := range slices.Sorted(maps.Keys(p.inherited)) {
			trust := idtoken.TrustOf(p.inherited[key])
			if p.frozen() || trust == nil || trust.Issuer.URL != issuer.URL || p.local[key] != "" {
				continue
			}
			name := strings.TrimPrefix(key, "users/")
			r.warn(fmt.Sprintf("cluster %s has user %s from the other region, with that region's settings of this issuer: "+
				"to apply these, run `redoubt user create %[2]s --cluster %[1]s --issuer %[3]s` with its other flags", p.Name, name, issuer.Name))
		}
	}
	return err
}

func (a *API) issuerStatus(ctx context.Context, _ *reach) (func(*wire.Resource[spec.Issuer]) any, error) {
	records, err := issuerkeys.Records(ctx, a.etcd)
	return func(r *wire.Resource[spec.Issuer]) any {
		source := r.Spec.Source()
		return statusOfIssuer(source, records[source.ID()], time.Now())
	}, err
}

func statusOfIssuer(source idtoken.Issuer, record idtoken.Record, now time.Time) spec.IssuerStatus {
	if source.Static() {
		record = idtoken.Record{Keys: source.Keys}
	}
	s := spec.IssuerStatus{Status: spec.IssuerActive, KeyIDs: []string{}, Fetched: record.Fetched, Error: record.Error}
	keys, err := idtoken.ParseKeys(record.Keys)
	if err == nil {
		s.KeyIDs = keys.IDs()
	}
	if !record.Fetched.IsZero() {
		s.Expires = record.Expiry(source)
	}

	switch {
	case source.Static():
	case record.URL == "":
		s.Status = spec.IssuerPending
	case !now.Before(s.Expires):
		s.Status = spec.IssuerExpired
	case record.Error != "":
		s.Status = spec.IssuerFailing
	}
	return s
}

// checkTokenUser refuses a user whose tokens nodes would not accept. It leaves other problems to the store.
func (a *API) checkTokenUser(ctx context.Context, was, u *spec.User) error {
	if u.Authentication != spec.ByToken || was != nil && sameTokens(was, u) {
		return nil // nothing may delay turning a user off
	}
	issuer, err := a.store.Issuers.Get(ctx, u.Issuer)
	if err != nil {
		return unlessNotFound(err)
	}
	if err := idtoken.CheckOwnAudience(u.Audience, issuer.Spec.URL); err != nil {
		return spec.Problems{{Path: "audience", Message: err.Error()}}
	}
	return nil
}

func sameTokens(a, b *spec.User) bool {
	return a.Issuer == b.Issuer && a.Audience == b.Audience && a.Subject == b.Subject && maps.Equal(a.Claims, b.Claims)
}

// checkNodesForTokens refuses an update that gives a cluster a user with tokens while one of its nodes is too old for
// it. next points to a spec.
func (a *API) checkNodesForTokens(r *request, next any) error {
	issuers, _, err := a.store.Issuers.List(r.Context(), "", 1)
	if err != nil || len(issuers) == 0 {
		return err
	}
	clusters, err := a.store.Clusters.All(r.Context())
	if err != nil {
		return err
	}

	for _, c := range clusters {
		if c.Deleting != nil || !mayUse(&c.Spec, next) {
			continue
		}
		added, err := a.addedTokenUser(r.Context(), c.Spec, next)
		if err != nil {
			return unlessNotFound(err) // the store reports a reference to nothing
		}
		if added == "" {
			continue
		}

		nodes, err := etcdfence.OpenCluster(a.etcd, c.Spec.Name, etcdfence.Options{Logger: a.log}).Nodes(r.Context())
		if err != nil {
			return err
		}
		if i := slices.IndexFunc(nodes, func(n etcdfence.NodeInfo) bool { return !n.TokenLogins }); i >= 0 {
			return wrongPhase(fmt.Sprintf("user %s logs in with tokens, and node %s is too old for that: first upgrade cluster %s", added, nodes[i].ID, c.Spec.Name))
		}
	}
	return nil
}

// addedTokenUser returns a user that takes tokens in a cluster only after an update, or "".
func (a *API) addedTokenUser(ctx context.Context, c spec.Cluster, next any) (string, error) {
	before, err := a.settingsOf(ctx, c, nil)
	if err != nil {
		return "", err
	}
	after, err := a.settingsOf(ctx, c, next)
	if err != nil {
		return "", err
	}

	had := before.TokenRules()
	for _, name := range slices.Sorted(maps.Keys(after.TokenRules())) {
		if had[name] == "" {
			return name, nil
		}
	}
	return "", nil
}

// issuersOf returns the issuers that some users name, once a resource is changed. changed points to its spec, or is nil.
func (a *API) issuersOf(ctx context.Context, users []spec.User, changed any) (map[string]spec.Issuer, error) {
	issuers := map[string]spec.Issuer{}
	for _, u := range users {
		if _, known := issuers[u.Issuer]; known || u.Issuer == "" {
			continue
		}
		found, err := a.store.Issuers.Get(ctx, u.Issuer)
		if errors.Is(err, store.ErrNotFound) {
			continue // such a user is published without its tokens
		}
		if err != nil {
			return nil, err
		}
		if next, ok := changed.(*spec.Issuer); ok && next.Name == u.Issuer {
			found.Spec = *next
		}
		issuers[u.Issuer] = found.Spec
	}
	return issuers, nil
}
