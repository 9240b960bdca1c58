package wire

import (
	"fmt"
	"log/slog"

	"github.com/redoubtdb/redoubt/control/spec"
)

// Problem is an error of the API, as RFC 9457 has it (application/problem+json).
type Problem struct {
	Type   string `json:"type"` // one of the Problem... constants
	Title  string `json:"title"`
	Status int    `json:"status"`
	Detail string `json:"detail"`
	// Instance is the request, as the server's log names it.
	Instance string `json:"instance"`
	// Errors are all that is wrong, by field, of ProblemInvalid.
	Errors []spec.Problem `json:"errors,omitempty"`
	// Version that the resource has, of ProblemVersion.
	Version int64 `json:"version,omitempty"`
	// Operation that has to end first, of ProblemDeleting.
	Operation string `json:"operation,omitempty"`
	// Resume is where a change stream would have begun, of ProblemBusy. A retry from there misses nothing.
	Resume string `json:"resume,omitempty"`
	// Health says what is wrong, of a ProblemUnavailable that is due to the loss of etcd's quorum.
	Health *Health `json:"health,omitempty"`
}

// Types of problems.
const (
	ProblemInvalid         = "/problems/invalid"          // 422: fields have values that cannot be
	ProblemMalformed       = "/problems/malformed"        // 400: not what the API reads
	ProblemUnauthenticated = "/problems/unauthenticated"  // 401
	ProblemForbidden       = "/problems/forbidden"        // 403: the token's role is too weak, or its scope too narrow
	ProblemNotFound        = "/problems/not-found"        // 404
	ProblemMethod          = "/problems/method"           // 405
	ProblemExists          = "/problems/exists"           // 409: the name is taken
	ProblemVersion         = "/problems/version"          // 409: changed meanwhile
	ProblemGeneration      = "/problems/generation"       // 409: the regions have changed their roles meanwhile
	ProblemInUse           = "/problems/in-use"           // 409: others refer to it
	ProblemDeleting        = "/problems/deleting"         // 409: it is being deleted
	ProblemProtected       = "/problems/protected"        // 409: the cluster has deletion protection
	ProblemBuiltIn         = "/problems/built-in"         // 409: it is there always and as it is
	ProblemPhase           = "/problems/phase"            // 409: the phase of the cluster, import or restore does not allow it
	ProblemUnfinished      = "/problems/unfinished"       // 409: another restore must be resumed or canceled first
	ProblemGone            = "/problems/gone"             // 410: the position or cursor is no longer valid
	ProblemTooLarge        = "/problems/too-large"        // 413
	ProblemMediaType       = "/problems/media-type"       // 415
	ProblemVersionRequired = "/problems/version-required" // 428
	ProblemTooMany         = "/problems/too-many"         // 429: failed logins
	ProblemInternal        = "/problems/internal"         // 500
	ProblemBusy            = "/problems/busy"             // 503: nothing was done, try again
	ProblemHalted          = "/problems/halted"           // 503: nothing was done, and etcd needs a recovery
	ProblemUnavailable     = "/problems/unavailable"      // 503: whether it was done is not known
)

// FailFastHeader asks that a GET request fails within seconds if etcd has no quorum, instead of waiting for one.
const FailFastHeader = "Redoubt-Fail-Fast"

// WarningHeader has a message for the user about a request that succeeded.
const WarningHeader = "Redoubt-Warning"

// Secret is a text that is in JSON and in nothing else: not in logs, not in what fmt
// prints.
type Secret string

const hidden = "(secret)"

// Format implements fmt.Formatter.
func (s Secret) Format(f fmt.State, _ rune) { _, _ = f.Write([]byte(hidden)) }

// LogValue implements slog.LogValuer.
func (s Secret) LogValue() slog.Value { return slog.StringValue(hidden) }
