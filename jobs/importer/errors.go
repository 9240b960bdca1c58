package importer

import (
	"errors"
	"fmt"

	"github.com/redoubtdb/redoubt/jobs/importer/sink"
)

var (
	// ErrNotEmpty says that the cluster has data and no import is under way.
	ErrNotEmpty = sink.ErrNotEmpty
	// ErrNoImport says that there is no import to go on with, or to end.
	ErrNoImport = sink.ErrNoImport
	// ErrResharding says that no import can begin until a resharding has ended.
	ErrResharding = sink.ErrResharding
	// ErrInterrupted says that an import may have begun or ended on some shards only. Run, End and TakeOver all repair that.
	ErrInterrupted = errors.New("some shards may still reject writes")
	// ErrSwitch says that the switch was refused or failed. The sources take writes, and an import
	// that was under way still is.
	ErrSwitch = errors.New("not switched")

	// errAnew says that the stream has something that only a new copy can bring over.
	errAnew = errors.New("restarting the copy")
)

// refusal is an error that somebody has to act on.
type refusal struct{ error }

func (r refusal) Unwrap() error { return r.error }

func refusef(format string, args ...any) error { return refusal{fmt.Errorf(format, args...)} }

// Permanent tells whether somebody has to act before it is worth calling Run again.
func Permanent(err error) bool {
	_, refused := errors.AsType[refusal](err)
	return refused || errors.Is(err, ErrSwitch) || sink.Final(err)
}

// atSource and atTarget say where an error comes from, if there is one.
func atSource(s Server, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("source %v: %w", s, err)
}

func atTarget(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("target: %w", err)
}
