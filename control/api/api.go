package api

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/console"
	"github.com/redoubtdb/redoubt/control/controlstate"
	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/control/imports"
	"github.com/redoubtdb/redoubt/control/keywrap"
	"github.com/redoubtdb/redoubt/control/live"
	"github.com/redoubtdb/redoubt/control/regions"
	"github.com/redoubtdb/redoubt/control/restores"
	"github.com/redoubtdb/redoubt/control/store"
	"github.com/redoubtdb/redoubt/control/token"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/telemetry/audit"
	"github.com/redoubtdb/redoubt/internal/text/bytesize"
	"github.com/redoubtdb/redoubt/s3segments"
)

const (
	// requestTimeout bounds the work on one request.
	requestTimeout = 15 * time.Second
	// maxRequests are worked on at once; others wait for queueTimeout.
	maxRequests  = 128
	queueTimeout = time.Second
)

// Config is what an API needs. All of it stays the caller's to close.
type Config struct {
	Etcd   *clientv3.Client
	Store  *store.Store
	Tokens *token.Store
	Hosts  Hosts
	// Objects is where clusters have their segments and snapshots. It is only read.
	Objects s3segments.Config
	Data    Data       // nil: nothing is restored to a moment, and no changes are served
	History History    // nil: the history of keys is not served
	Lost    LostWrites // nil: they are not served
	// Restores opens the objects of clusters for live restores; nil: there are none.
	Restores restores.Objects
	// Reserved are names of clusters that somebody else runs on the same etcd and object
	// storage: they are refused for new clusters, but shown and checked.
	Reserved []string
	Logger   *slog.Logger // default: nothing is logged
	Access   Access
	// Keys wrap the logins of imports' sources; nil: they are stored as they are.
	Keys *keywrap.Keys
	// State is the copy of the state in object storage; nil: there is none.
	State *controlstate.Keeper
	// Preflight runs a check on all machines; nil: new master keys are accepted untried.
	Preflight func(context.Context, fleet.Preflight) ([]MachineResult, error)
	// Outage returns the last check of this machine's server if that has found no quorum, or else nil. It may be nil.
	Outage func(context.Context) *wire.Health
}

// Access says how clients are known, what is recorded of them, and what protects their data
// unasked. The zero value is fit for use.
type Access struct {
	// Identities are let in by their ID tokens; nil: nobody is.
	Identities *token.Identities
	// TrustedProxies are those whose X-Forwarded-For is believed.
	TrustedProxies []netip.Prefix
	// Audit is told of changes, refusals and failed logins; nil: nobody is.
	Audit *audit.Log
	// DefaultKMSKeyARN is given to new clusters that name no key.
	DefaultKMSKeyARN string
	// OwnKMSKeyARN stands in for an empty DefaultKMSKeyARN if the installation has a store.Founding.
	OwnKMSKeyARN string
	// DefaultsVersion is given to new clusters that name none and have no source. 0 selects that of the store.Founding.
	DefaultsVersion int
	// NoFinalSnapshots deletes a cluster without a final snapshot unless the request names one.
	NoFinalSnapshots bool
	// ChangesMemory bounds what the streams of changes hold together (changes.Budget).
	ChangesMemory bytesize.Size
	// MirrorStores are the only stores of other regions that clusters may name.
	MirrorStores map[string]s3segments.Config
}

// API answers requests. It is safe for concurrent use and has nothing to close: Serve ends
// the connections to nodes that it makes.
type API struct {
	etcd     *clientv3.Client
	store    *store.Store
	tokens   *token.Store
	hosts    Hosts
	live     *live.Viewer
	imports  imports.Requests
	regions  *regions.Service
	data     Data
	history  History
	lost     LostWrites
	restores *restores.Service // nil without Config.Restores
	streams  *streams
	reserved []string
	log      *slog.Logger
	access   Access
	state    *controlstate.Keeper

	preflight func(context.Context, fleet.Preflight) ([]MachineResult, error)
	outage    func(context.Context) *wire.Health

	mux    *http.ServeMux
	table  []route
	slots  chan struct{}
	logins *logins
	floods floods
	well   wellness
	quorum quorumWatch
}

// New makes an API.
func New(c Config) *API {
	a := &API{
		data: c.Data, history: c.History, lost: c.Lost, streams: newStreams(cmp.Or(c.Access.ChangesMemory, DefaultChangesMemory)),
		etcd: c.Etcd, store: c.Store, tokens: c.Tokens, hosts: c.Hosts, reserved: c.Reserved, log: c.Logger, access: c.Access,
		mux: http.NewServeMux(), slots: make(chan struct{}, maxRequests), logins: newLogins(), state: c.State, preflight: c.Preflight,
		outage: c.Outage,
	}
	if a.log == nil {
		a.log = slog.New(slog.DiscardHandler)
	}
	a.live = live.New(c.Etcd, c.Objects, a.log, c.Reserved...)
	a.imports = imports.Requests{Etcd: c.Etcd, Store: c.Store, Keys: c.Keys, Importing: a.live.Importing}
	a.regions = &regions.Service{Etcd: c.Etcd, Store: c.Store, Own: c.Objects, Others: c.Access.MirrorStores, Logger: a.log}
	if c.Restores != nil {
		a.restores = &restores.Service{Etcd: c.Etcd, Store: c.Store, Objects: c.Restores, Dial: a.live.DialShard, Logger: a.log}
	}
	a.table = a.routes()
	for _, r := range a.table {
		a.mux.Handle(r.method+" "+r.path, a.serve(r))
	}
	a.mux.Handle("/", a.serve(route{role: wire.Read, handle: a.nowhere}))
	return a
}

// nowhere answers at paths, and methods of paths, that there are none of.
func (a *API) nowhere(r *request) (reply, error) {
	var allowed []string
	for _, method := range []string{http.MethodGet, http.MethodPost, http.MethodPut, http.MethodPatch, http.MethodDelete} {
		probe := r.Request.Clone(r.Context())
		probe.Method = method
		if _, pattern := a.mux.Handler(probe); pattern != "/" && pattern != "" {
			allowed = append(allowed, method)
		}
	}
	if len(allowed) == 0 {
		return reply{}, errNoRoute
	}
	r.answer.Header().Set("Allow", strings.Join(allowed, ", "))
	return reply{}, errMethod
}

// ServeHTTP implements http.Handler.
func (a *API) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if console.Serve(w, r) {
		return
	}
	// The mux would redirect what is not clean, and say by that what there is.
	if r.URL.Path != cleanPath(r.URL.Path) {
		a.serve(route{role: wire.Read, handle: func(*request) (reply, error) { return reply{}, errNoRoute }}).ServeHTTP(w, r)
		return
	}
	a.mux.ServeHTTP(w, r)
}

func cleanPath(p string) string {
	if !strings.HasPrefix(p, "/") || strings.Contains(p, "//") {
		return ""
	}
	if slices.ContainsFunc(strings.Split(p, "/"), func(s string) bool { return s == "." || s == ".." }) {
		return ""
	}
	return p
}

// acquire waits for a slot; release gives it back.
func (a *API) acquire(ctx context.Context) error {
	t := time.NewTimer(queueTimeout)
	defer t.Stop()
	select {
	case a.slots <- struct{}{}:
		return nil
	case <-t.C:
		return errBusy
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (a *API) release() { <-a.slots }

// admit lets a request in, to wait for its turn where it cannot keep others from theirs:
// before it has a slot. done gives the slot back.
func (a *API) admit(r *request, needs wire.Role) (done func(), err error) {
	end := func() {}
	if text, ok := bearer(r); ok && needs != "" {
		if end, err = a.logins.begin(r.Context(), r.from, text); err != nil {
			return nil, err
		}
	}
	defer end()
	if err := a.acquire(r.Context()); err != nil {
		return nil, err
	}
	if err := a.authenticate(r, needs); err != nil {
		a.release()
		return nil, err
	}
	return a.release, nil
}

// bearer is the text that a request has for a token.
func bearer(r *request) (text string, ok bool) {
	return strings.CutPrefix(r.Header.Get("Authorization"), "Bearer ")
}

// authenticate finds the token of a request, and judges its role.
func (a *API) authenticate(r *request, needs wire.Role) error {
	if needs == "" {
		return nil
	}
	if err := a.checkQuorum(r); err != nil {
		return err
	}
	if err := a.checkState(r.Context()); err != nil {
		return err
	}
	text, ok := bearer(r)
	if !ok {
		r.event.Reason = "no token"
		return a.logins.failed(r.from, "")
	}
	t, err := a.findToken(r.Context(), text)
	if errors.Is(err, token.ErrIssuerAway) {
		a.log.Warn("cannot verify an ID token", "request", r.id, "err", err)
		return errIssuerAway
	}
	if errors.Is(err, token.ErrInvalid) {
		return a.refuseToken(r, text, err)
	}
	if err != nil {
		return err
	}
	a.logins.succeeded(r.from, text)
	r.token = t
	if !t.Role.Includes(needs) {
		return tooWeak(t.Role, needs)
	}
	return nil
}

// findToken checks a stored token or an ID token.
func (a *API) findToken(ctx context.Context, text string) (*wire.Token, error) {
	if isIDToken(text) {
		return a.access.Identities.Authenticate(ctx, text)
	}
	return a.tokens.Authenticate(ctx, text)
}

// refuseToken counts a token that is not valid, and returns its answer.
func (a *API) refuseToken(r *request, text string, why error) error {
	r.event.Reason = why.Error()
	if id := token.IDOf(text); id != "" {
		r.event.Actor = "token " + id
	}
	answer := a.logins.failed(r.from, text)
	if told, ok := errors.AsType[*token.InvalidError](why); ok && errors.Is(answer, errUnauthenticated) {
		more := *errUnauthenticated
		more.detail = told.Why
		return &more
	}
	return answer
}
