package restorejob

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/redoubtdb/redoubt/jobs/restore"
	"github.com/redoubtdb/redoubt/relay/observer"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
)

// progressEvery is how often progress is sent within a phase.
const progressEvery = 100 * time.Millisecond

// Serve reads a job from in, runs it on the cluster that open returns, and writes the answers to out. It stops early
// when in ends. A goroutine reads in until then, so the process should exit afterwards.
//
// The job's own error is among the answers. The result only says that they could not be exchanged.
func Serve(ctx context.Context, in io.Reader, out io.Writer, open func(*slog.Logger) *clusterlog.Cluster) error {
	var j Job
	if err := json.NewDecoder(in).Decode(&j); err != nil {
		return fmt.Errorf("read the job: %w", err)
	}
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	go func() {
		_, _ = io.Copy(io.Discard, in)
		stop()
	}()

	answers := &answers{lines: json.NewEncoder(out)}
	log := slog.New(slog.NewTextHandler(answers, &slog.HandlerOptions{Level: slog.LevelWarn}))
	outcome, err := j.run(ctx, open(log), answers.progress)
	if errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) {
		err = fmt.Errorf("%w: free some, or restore fewer keys at a time (%w)", ErrNoSpace, err)
	}
	return answers.send(message{Outcome: &outcome, Failure: failureOf(err)})
}

func (j Job) run(ctx context.Context, c *clusterlog.Cluster, report restore.Progress) (Outcome, error) {
	primaries := observer.New(c.Shard(0).Fence)
	defer primaries.Close() // otherwise its registration expires
	r := restore.Open(c, 0, restore.Primary{Dial: func(ctx context.Context, shard int) (net.Conn, error) {
		return primaries.DialShard(ctx, c.Shard(shard).Fence, j.Actor)
	}})
	if !j.Apply {
		r.Hold = 0
	}

	plan, err := j.plan(ctx, r, report)
	if err != nil {
		return Outcome{}, err
	}
	defer plan.Close()
	if !j.Apply {
		return Outcome{Summary: plan.Summary}, nil
	}
	result, err := plan.Apply(ctx, report)
	return Outcome{Summary: plan.Summary, Result: &result}, err
}

func (j Job) plan(ctx context.Context, r *restore.Restorer, report restore.Progress) (*restore.Plan, error) {
	switch {
	case j.Request != nil:
		return r.Plan(ctx, *j.Request, report)
	case j.Basis != nil:
		return r.Replan(ctx, *j.Basis, report)
	}
	return r.Resume(ctx, report)
}

// answers is the child's output. It is safe for concurrent use.
type answers struct {
	mu    sync.Mutex
	lines *json.Encoder

	// Of the last progress that was sent. Progress comes one call at a time.
	doing string
	sent  time.Time
}

func (a *answers) send(m message) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.lines.Encode(m)
}

// Write sends a log record.
func (a *answers) Write(record []byte) (int, error) {
	return len(record), a.send(message{Log: strings.TrimSpace(string(record))})
}

func (a *answers) progress(doing string, done, total int64) {
	if doing == a.doing && time.Since(a.sent) < progressEvery {
		return
	}
	a.doing, a.sent = doing, time.Now()
	_ = a.send(message{Progress: &progress{doing, done, total}}) // if the parent is gone, the input ends too
}
