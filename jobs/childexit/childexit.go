// Package childexit tells the control plane, by exit code, whether a failed child process is worth retrying.
//
// The documented exit code 1 covers both an outage and, say, a corrupt input file. A child that finds Env in its
// environment exits with one of two more precise codes instead. Scripts do not set it, and get 1.
//
// The message only tells a crash, which is retried, from a usage error.
package childexit

import (
	"errors"
	"os"
	"regexp"
	"slices"

	"github.com/redoubtdb/redoubt/data/aof"
	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/rdb"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/wal"
)

const variable = "REDOUBT_CHILD_EXIT_CODES"

// Env is the environment entry with which a parent asks for the precise codes.
const Env = variable + "=1"

// Exit codes. Different versions exchange them, so they never change.
const (
	failed           = 1
	usage            = 2
	missingOrDamaged = 3
	failedPermanent  = 65 // EX_DATAERR in sysexits.h
	failedTemporary  = 75 // EX_TEMPFAIL
)

// permanentErrors recur until an operator intervenes.
var permanentErrors = []error{
	rdb.ErrCorrupt, rdb.ErrNewerVersion, rdb.ErrUnsupported, rdb.ErrTooLarge, rdb.ErrDuplicate,
	aof.ErrCorrupt, aof.ErrUnsupported, aof.ErrIncomplete, aof.ErrAmbiguous,
	snapshot.ErrNewerFormat, snapshot.ErrNameTaken, snapshot.ErrEtcdBehind, snapshot.ErrForked, snapshot.ErrDataLeft, snapshot.ErrOutOfReach,
	snapshot.ErrIncompleteSet,
	command.ErrBadEffect, wal.ErrNewerFormat, s3segments.ErrNotOwner, etcdfence.ErrSharded,
}

// Refine returns the code with which this process exits after err, given the documented code.
func Refine(code int, err error) int {
	switch {
	case code != failed || os.Getenv(variable) == "":
		return code
	case slices.ContainsFunc(permanentErrors, func(target error) bool { return errors.Is(err, target) }):
		return failedPermanent
	}
	return failedTemporary
}

// crashReport matches what Go's runtime prints before it exits, with the same code as a usage error.
var crashReport = regexp.MustCompile(`(?m)^(panic|fatal error|runtime|SIG[A-Z]+): `)

// IsPermanent reports whether a child that was started with Env would fail in the same way again.
func IsPermanent(code int, message string) bool {
	return code == usage && !crashReport.MatchString(message) || code == missingOrDamaged || code == failedPermanent
}
