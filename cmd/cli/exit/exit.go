// Package exit defines the program's exit codes and maps errors to them. Scripts rely on these codes.
package exit

import (
	"context"
	"errors"

	"github.com/redoubtdb/redoubt/cmd/cli/usage"
	apiclient "github.com/redoubtdb/redoubt/control/client"
	"github.com/redoubtdb/redoubt/dev"
	"github.com/redoubtdb/redoubt/jobs/admin"
)

// Exit codes.
const (
	OK       = 0
	Failed   = 1 // the operation failed; a retry may succeed
	Usage    = 2 // the command line, environment or configuration is wrong
	NotFound = 3 // something does not exist, or a check found damage
)

// Help explains the exit codes in each command's help.
const Help = `Exit codes: 0 success; 1 failure; 2 invalid usage or configuration; 3 not found, or a
check found damage.`

// ErrDamage means that a check found corrupt or missing data.
var ErrDamage = errors.New("damage was found")

// ErrUnhealthy means that `redoubt doctor` found a problem that requires action.
var ErrUnhealthy = errors.New("the cluster needs attention")

// ErrUnsafeStore means that `redoubt store check` found a violation.
var ErrUnsafeStore = errors.New("the store is not safe for Redoubt")

// ErrKeysLeft means that `redoubt restore` has not undone a flush for all keys.
var ErrKeysLeft = errors.New("the flush is not completely undone")

// Code returns the exit code for an error.
func Code(err error) int {
	var usage *usage.Error
	var invalid *apiclient.InvalidError
	var missing *apiclient.NotFoundError
	switch {
	case err == nil:
		return OK
	case errors.As(err, &usage), errors.As(err, &invalid), errors.Is(err, dev.ErrConfig), admin.IsMisconfigured(err):
		return Usage
	case errors.As(err, &missing), errors.Is(err, ErrDamage), errors.Is(err, ErrUnhealthy), errors.Is(err, ErrUnsafeStore),
		errors.Is(err, ErrKeysLeft), errors.Is(err, dev.ErrNotRunning), admin.IsMissingOrDamaged(err):
		return NotFound
	}
	return Failed
}

// IgnoreCanceled returns nil if err only reports that ctx was canceled.
func IgnoreCanceled(ctx context.Context, err error) error {
	if ctx.Err() != nil && errors.Is(err, context.Canceled) {
		return nil
	}
	return err
}
