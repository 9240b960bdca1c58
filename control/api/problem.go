package api

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/redoubtdb/redoubt/control/regions"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/store"
	"github.com/redoubtdb/redoubt/control/token"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/etcd/etcderr"
)

// refusal is an error that is the answer as it is.
type refusal struct {
	status      int
	kind, title string
	detail      string
	retryAfter  int // seconds; 0: not said
	resume      string
	health      *wire.Health
}

func (e *refusal) Error() string { return e.detail }

var (
	errUnauthenticated = &refusal{status: http.StatusUnauthorized, kind: wire.ProblemUnauthenticated, title: "No valid token",
		detail: "send a valid token for this control plane in the header Authorization: Bearer rdt_..."}
	errTooMany = &refusal{status: http.StatusTooManyRequests, kind: wire.ProblemTooMany, title: "Too many failed logins",
		detail: "too many requests without a valid token from this address: wait and try again", retryAfter: 5}
	errBusy = &refusal{status: http.StatusServiceUnavailable, kind: wire.ProblemBusy, title: "Busy",
		detail: "too many requests are in progress: try again", retryAfter: 1}
	errIssuerAway = &refusal{status: http.StatusServiceUnavailable, kind: wire.ProblemBusy, title: "Issuer unavailable",
		detail: token.ErrIssuerAway.Error() + ": try again, or see the control plane's log", retryAfter: 2}
	errNoRoute = &refusal{status: http.StatusNotFound, kind: wire.ProblemNotFound, title: "Not found",
		detail: "unknown path: /v1/openapi.json lists all paths"}
	errMethod = &refusal{status: http.StatusMethodNotAllowed, kind: wire.ProblemMethod, title: "Method not allowed",
		detail: "this path does not support this method: see the Allow header"}
	errTooLarge = &refusal{status: http.StatusRequestEntityTooLarge, kind: wire.ProblemTooLarge, title: "Too large",
		detail: fmt.Sprintf("the body must not exceed %d bytes", maxBody)}
	errMediaType = &refusal{status: http.StatusUnsupportedMediaType, kind: wire.ProblemMediaType, title: "Not JSON",
		detail: "the body must be JSON, with Content-Type: application/json"}
	errVersionRequired = &refusal{status: http.StatusPreconditionRequired, kind: wire.ProblemVersionRequired, title: "Version required",
		detail: "specify the version that this change is based on, in the version field or the If-Match header"}
	errPlain = &refusal{status: http.StatusForbidden, kind: wire.ProblemForbidden, title: "TLS required",
		detail: "passwords are accepted only over TLS"}
)

func malformed(format string, args ...any) error {
	return &refusal{status: http.StatusBadRequest, kind: wire.ProblemMalformed, title: "Malformed request", detail: fmt.Sprintf(format, args...)}
}

func tooWeak(has, needs wire.Role) error {
	return &refusal{status: http.StatusForbidden, kind: wire.ProblemForbidden, title: "Insufficient role",
		detail: fmt.Sprintf("the token's role is %s, but this request needs %s", has, needs)}
}

// problemOf is the answer to an error; known is false for those that nobody has
// thought of, whose text is not for clients.
func problemOf(err error) (p wire.Problem, retryAfter int, known bool) {
	set := func(code int, kind, title string) {
		p = wire.Problem{Type: kind, Title: title, Status: code, Detail: err.Error()}
	}
	var (
		refused  *refusal
		problems spec.Problems
		version  *store.VersionError
		inUse    *store.InUseError
		deleting *store.DeletingError
	)
	switch {
	case errors.As(err, &refused):
		set(refused.status, refused.kind, refused.title)
		retryAfter = refused.retryAfter
		p.Resume, p.Health = refused.resume, refused.health
	case errors.As(err, &problems):
		set(http.StatusUnprocessableEntity, wire.ProblemInvalid, "Invalid fields")
		p.Errors = problems
	case errors.As(err, &version):
		set(http.StatusConflict, wire.ProblemVersion, "Version conflict")
		p.Version = version.Version
	case errors.As(err, &inUse):
		set(http.StatusConflict, wire.ProblemInUse, "In use")
	case errors.As(err, &deleting):
		set(http.StatusConflict, wire.ProblemDeleting, "Being deleted")
		p.Operation = deleting.Operation
	case errors.As(err, new(*store.ProtectedError)):
		set(http.StatusConflict, wire.ProblemProtected, "Deletion protection")
	case errors.Is(err, store.ErrExists):
		set(http.StatusConflict, wire.ProblemExists, "Already exists")
	case errors.Is(err, store.ErrBuiltIn):
		set(http.StatusConflict, wire.ProblemBuiltIn, "Built-in resource")
	case errors.Is(err, store.ErrNotFound), errors.Is(err, token.ErrNotFound), errors.Is(err, errNoHost):
		set(http.StatusNotFound, wire.ProblemNotFound, "Not found")
	case errors.Is(err, store.ErrBusy):
		set(http.StatusServiceUnavailable, wire.ProblemBusy, "Busy")
		retryAfter = 1
	case errors.As(err, new(regions.Failure)):
		set(http.StatusServiceUnavailable, wire.ProblemUnavailable, "etcd or a bucket is unavailable")
		return p, 1, false
	case fromEtcd(err):
		set(http.StatusServiceUnavailable, wire.ProblemUnavailable, "etcd is unavailable")
		p.Detail = "etcd is not responding. If the request was a change, it may or may not have been applied: check the resource and try again"
		return p, 1, false
	default:
		set(http.StatusInternalServerError, wire.ProblemInternal, "Internal error")
		p.Detail = "internal error in the control plane: search its log for this request's instance ID"
		return p, 0, false
	}
	return p, retryAfter, true
}

// fromEtcd tells errors that say that etcd cannot do it now.
func fromEtcd(err error) bool {
	if errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled) {
		return true
	}
	var e rpctypes.EtcdError
	if errors.As(err, &e) || etcderr.Dropped(err) {
		return true
	}
	s, ok := status.FromError(err)
	return ok && s.Code() != codes.OK && s.Code() != codes.Unknown
}
