package s3segments

import (
	"errors"
	"fmt"

	"github.com/redoubtdb/redoubt/wal"
)

// Fault is what a failed read proves about an object.
type Fault int

const (
	// FaultNone: the read has succeeded.
	FaultNone Fault = iota
	// FaultOutage: nothing is known about the object, because other requests fail too, or because the error has another
	// cause altogether. The caller waits, or returns the error.
	FaultOutage
	// FaultUnreadable: the store does not deliver the object, although it delivers others. That may be temporary, so a
	// caller may use or add another copy, but must not delete or give up anything because of it.
	FaultUnreadable
	// FaultDamaged: the object is missing, or has the wrong bytes.
	FaultDamaged
)

// OfObject reports whether the fault is the object's own, so that another copy may help.
func (f Fault) OfObject() bool { return f == FaultUnreadable || f == FaultDamaged }

// Classify returns the Fault of an error from reading. If the error joins several, an unreadable object takes precedence
// over damage, because the damaged one may not be needed once the other can be read again.
func Classify(err error) Fault {
	switch {
	case err == nil:
		return FaultNone
	case errors.Is(err, wal.ErrNewerFormat): // reading another copy would hide what was written
		return FaultOutage
	case errors.Is(err, ErrUnreadable):
		return FaultUnreadable
	case isNamedDamage(err), errors.Is(err, ErrDamaged), errors.Is(err, wal.ErrCorrupt):
		return FaultDamaged
	}
	return FaultOutage
}

func isNamedDamage(err error) bool {
	_, named := errors.AsType[*DamagedError](err)
	return named || errors.Is(err, ErrNotFound)
}

// MissingOrDamaged reports a FaultDamaged that is an ErrNotFound or a *DamagedError.
func MissingOrDamaged(err error) bool { return Classify(err) == FaultDamaged && isNamedDamage(err) }

// UnreadableError names an object that the store does not deliver. It is an ErrUnreadable.
type UnreadableError struct {
	Key    string // relative to the cluster's prefix
	Reason string // in short, and the same for each request
	Err    error  // of the last request
}

func (e *UnreadableError) Error() string { return fmt.Sprintf("%s is unreadable: %s", e.Key, e.Reason) }

// Is makes errors.Is(e, ErrUnreadable) true.
func (e *UnreadableError) Is(target error) bool { return target == ErrUnreadable }

// Unwrap returns the cause.
func (e *UnreadableError) Unwrap() error { return e.Err }

// faultyKey returns the object that an error blames, or "".
func faultyKey(err error) string {
	if e, ok := errors.AsType[*DamagedError](err); ok {
		return e.Key
	}
	if e, ok := errors.AsType[*UnreadableError](err); ok {
		return e.Key
	}
	return ""
}
