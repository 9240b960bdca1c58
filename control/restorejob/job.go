// Package restorejob makes and applies the plan of a live restore in a child process of a control plane.
//
// The parent calls [Run], and the child [Serve]. The parent writes the [Job] to the child's standard input, and keeps that
// open. The child stops when it closes, so it does not outlive its parent. It answers with lines of JSON: progress and
// log records, and last the outcome. Both are the same program, so this protocol has no versions.
//
// The child needs no fence, because two processes that apply one plan never repeat a step (package restore).
package restorejob

import (
	"errors"
	"slices"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/jobs/restore"
	"github.com/redoubtdb/redoubt/snapshot"
)

// Command is the hidden command of the program that calls Serve.
const Command = "restore-job"

var (
	// ErrNoSpace means that the disk has no room for the plan's temporary files.
	ErrNoSpace = errors.New("the control plane has too little temporary disk space for the restore")
	// ErrDied means that the child has ended without an outcome.
	ErrDied = errors.New("the restore's process has ended unexpectedly")
)

// Job is the work of one child. It plans Request or Basis, or without either the cluster's unfinished restore.
type Job struct {
	Actor   string           `json:"actor"` // whom the log records as the user
	Request *restore.Request `json:"request,omitempty"`
	Basis   *restore.Basis   `json:"basis,omitempty"`
	Apply   bool             `json:"apply,omitempty"` // otherwise the job changes nothing
}

// Outcome is what a job has achieved, also if it has failed.
type Outcome struct {
	Summary restore.Summary `json:"summary"`
	Result  *restore.Result `json:"result,omitempty"` // nil unless the plan was applied
}

// message is a line of the child's output. It has progress, a log record, or an outcome with its error.
type message struct {
	Progress *progress `json:"progress,omitempty"`
	Log      string    `json:"log,omitempty"`
	Outcome  *Outcome  `json:"outcome,omitempty"`
	Failure  *failure  `json:"failure,omitempty"`
}

type progress struct {
	Doing string `json:"doing"`
	Done  int64  `json:"done"`
	Total int64  `json:"total"`
}

// kinds are the errors that errors.Is still recognizes in the parent.
var kinds = []error{
	ErrNoSpace, etcdfence.ErrNotInitialized, snapshot.ErrOutOfReach, snapshot.ErrInconsistent,
	restore.ErrRequest, restore.ErrNoFlush, restore.ErrUnfinished, restore.ErrResharded, restore.ErrNone, restore.ErrCancelled,
	restore.ErrMemory, restore.ErrImporting, restore.ErrIndexRefused, restore.ErrDenied,
}

// failure is an error of the child.
type failure struct {
	Text  string   `json:"text"`
	Kinds []string `json:"kinds,omitempty"` // by their texts
}

func failureOf(err error) *failure {
	if err == nil {
		return nil
	}
	f := &failure{Text: err.Error()}
	for _, kind := range kinds {
		if errors.Is(err, kind) {
			f.Kinds = append(f.Kinds, kind.Error())
		}
	}
	return f
}

func (f *failure) Error() string { return f.Text }

func (f *failure) Is(target error) bool { return slices.Contains(f.Kinds, target.Error()) }
