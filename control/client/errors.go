package client

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/text/printable"
)

// mayBeOlder follows the refusal of a path or a field that the control plane does not know.
const mayBeOlder = " (if the control plane is older than this program, upgrade it)"

// Error is an answer that says what is wrong.
type Error struct {
	wire.Problem
	Request    string        // method and path
	RetryAfter time.Duration // 0: not said
}

func (e *Error) Error() string { return printable.Line(e.Detail) }

// NotFoundError: what was named is not there.
type NotFoundError struct{ Err *Error }

func (e *NotFoundError) Error() string {
	if e.isUnknownPath() {
		return e.Err.Error() + mayBeOlder
	}
	return e.Err.Error()
}

// isUnknownPath tells an unknown path from an unknown resource. Only the text differs.
func (e *NotFoundError) isUnknownPath() bool {
	return strings.Contains(e.Err.Detail, "/v1/openapi.json")
}

func (e *NotFoundError) Unwrap() error { return e.Err }

// ConflictError: somebody else has changed it; Version is that which it has now.
type ConflictError struct {
	Err     *Error
	Version int64
}

func (e *ConflictError) Error() string { return e.Err.Error() }
func (e *ConflictError) Unwrap() error { return e.Err }

// InvalidError: fields have values that cannot be.
type InvalidError struct {
	Err    *Error
	Fields []spec.Problem
}

func (e *InvalidError) Error() string {
	if len(e.Fields) == 0 {
		return e.Err.Error()
	}
	text := spec.Problems(e.Fields).Error()
	if slices.ContainsFunc(e.Fields, func(p spec.Problem) bool { return p.Message == "unknown field" }) {
		return text + mayBeOlder
	}
	return text
}

func (e *InvalidError) Unwrap() error { return e.Err }

// OperationError: an operation that was waited for has failed.
type OperationError struct{ Operation wire.Operation }

func (e *OperationError) Error() string {
	return fmt.Sprintf("%s of %s failed: %s", e.Operation.Kind, e.Operation.Resource, printable.Text(e.Operation.Error))
}
