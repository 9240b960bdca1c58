package scrub

import (
	"errors"

	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/s3segments/damage"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/wal"
)

// problem is what is wrong with an object.
type problem struct {
	text       string
	unreadable bool
	offset     int64 // see damage.Finding
}

var (
	noProblem = problem{}
	missing   = problem{text: "missing"}
)

// describe completes a finding.
func (p problem) describe(f damage.Finding) damage.Finding {
	f.Problem, f.Unreadable, f.Offset = p.text, p.unreadable, p.offset
	return f
}

// mismatchError is the damage that a scrub's own comparisons find.
type mismatchError struct{}

func (mismatchError) Error() string { return "checksum mismatch" }
func (mismatchError) Unwrap() error { return wal.ErrCorrupt }

var errMismatch error = mismatchError{}

// partError says at which offset a file could not be read.
type partError struct {
	error
	offset int64
}

func (e partError) Unwrap() error { return e.error }

// problemOf describes an object's own fault. It returns any other error, which is a failure to look.
func problemOf(err error) (problem, error) {
	if !snapshot.Classify(err).OfObject() {
		return noProblem, err
	}
	if e, ok := errors.AsType[*s3segments.UnreadableError](err); ok {
		part, _ := errors.AsType[partError](err)
		return problem{e.Reason, true, part.offset}, nil
	}
	if errors.Is(err, s3segments.ErrNotFound) || errors.Is(err, snapshot.ErrNotFound) {
		return missing, nil
	}
	if e, ok := errors.AsType[*s3segments.DamagedError](err); ok {
		err = e.Err
	}
	return problem{text: err.Error()}, nil
}
