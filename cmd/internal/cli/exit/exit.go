package exit

import (
	"context"
	"errors"

	"github.com/redoubtdb/redoubt/cmd/internal/cli/usage"
	apiclient "github.com/redoubtdb/redoubt/control/client"
	"github.com/redoubtdb/redoubt/internal/app/admin"
	"github.com/redoubtdb/redoubt/internal/app/dev"
)

// ErrUnhealthy: `redoubt doctor` found something that has to be done.
var ErrUnhealthy = errors.New("the cluster needs attention")

// IgnoreCanceled drops an error that only says that ctx ended.
func IgnoreCanceled(ctx context.Context, err error) error {
	if ctx.Err() != nil && errors.Is(err, context.Canceled) {
		return nil
	}
	return err
}

// Exit codes, part of what scripts rely on.
const (
	OK       = 0
	Failed   = 1 // it was tried and did not work; trying again may help
	Usage    = 2 // the command line, environment or configuration is wrong
	NotFound = 3 // what was named is not there, or what is there is damaged
)

const Help = `Exit codes: 0 success; 1 failure; 2 invalid usage or configuration; 3 not found, or a
check found damage.`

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
	case errors.As(err, &missing), errors.Is(err, ErrDamage), errors.Is(err, ErrUnhealthy), errors.Is(err, dev.ErrNotRunning), admin.IsMissingOrDamaged(err):
		return NotFound
	}
	return Failed
}

// ErrDamage: a check found that what is stored is not what was written.
var ErrDamage = errors.New("damage was found")
