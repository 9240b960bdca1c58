package restorejob

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/internal/sys/child"
	"github.com/redoubtdb/redoubt/jobs/restore"
)

// The real child is tested in cmd/cli.

// runScript runs a shell script in place of the child. It gets a message as its argument.
func runScript(ctx context.Context, script string, m message, report restore.Progress) (Outcome, error) {
	line, err := json.Marshal(m)
	if err != nil {
		return Outcome{}, err
	}
	command := func(ctx context.Context) *child.Cmd {
		return child.Command(ctx, "/bin/sh", []string{"-c", "read -r job; " + script, "sh", string(line)}, nil, "")
	}
	return Run(ctx, command, Job{}, report, slog.New(slog.DiscardHandler))
}

func TestErrorsAndResultsReachTheParent(t *testing.T) {
	sent := fmt.Errorf("shard 1: %w", errors.Join(restore.ErrMemory, ErrNoSpace))
	m := message{Outcome: &Outcome{Result: &restore.Result{Status: restore.Status{Created: 3}}}, Failure: failureOf(sent)}
	outcome, err := runScript(t.Context(), `printf '%s\n' "$1"`, m, nil)
	if err == nil || err.Error() != sent.Error() || outcome.Result == nil || outcome.Result.Created != 3 {
		t.Fatalf("got %+v, %v", outcome, err)
	}
	for _, kind := range kinds {
		if errors.Is(err, kind) != errors.Is(sent, kind) {
			t.Errorf("the parent is wrong about %q", kind)
		}
	}
}

func TestChildThatEndsWithoutAnOutcome(t *testing.T) {
	for script, want := range map[string]string{
		`kill -9 $$`:                           "OOM killer",
		`echo "redoubt: no etcd" >&2; exit 1`:  ": no etcd",
		`exit 0`:                               "exit status 0",
		`echo garbage; read -r closed; exit 3`: "exit status 3",
	} {
		_, err := runScript(t.Context(), script, message{}, nil)
		if !errors.Is(err, ErrDied) || !strings.HasSuffix(err.Error(), want) {
			t.Errorf("%s: %v", script, err)
		}
	}
}

func TestChildEndsWithTheContext(t *testing.T) {
	ctx, stop := context.WithCancelCause(t.Context())
	defer stop(nil)
	m := message{Progress: &progress{Doing: "working"}}
	_, err := runScript(ctx, `printf '%s\n' "$1"; read -r never`, m, func(doing string, _, _ int64) { stop(errors.New(doing)) })
	if err == nil || err.Error() != "working" {
		t.Errorf("got %v", err)
	}
}
