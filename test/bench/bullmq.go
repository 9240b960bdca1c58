package main

import (
	"context"
	_ "embed"
	"fmt"
	"net"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/test/testenv"
)

//go:embed bullmq.js
var bullMQProgram string

const (
	// bullMQTimeout ends a run in which jobs are lost or stuck.
	bullMQTimeout = 5 * time.Minute
	// bullMQJobs is the number of jobs in a measurement of throughput.
	bullMQJobs = 5000
	// bullMQConcurrency is that of bullmq.js.
	bullMQConcurrency = 50
)

// bullMQ runs bullmq.js.
type bullMQ struct{ node, modules string }

func findBullMQ(tb testenv.TB) bullMQ {
	return bullMQ{testenv.Tool(tb, "node"), filepath.Join(testenv.Root(tb), ".tools", "clients", "node_modules")}
}

// run adds and processes jobs on an empty server. It returns how long that took, and a digest of what is stored.
func (q bullMQ) run(ctx context.Context, addr string, jobs int) (took time.Duration, stored string, err error) {
	ctx, cancel := context.WithTimeout(ctx, bullMQTimeout)
	defer cancel()
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		return 0, "", err
	}
	out, code, err := testenv.Run(ctx, testenv.Command{
		Name: "bullmq", Path: q.node, Env: []string{"NODE_PATH=" + q.modules},
		Args: []string{"--no-warnings", "-e", bullMQProgram, host, port, strconv.Itoa(jobs)},
	})
	if err != nil {
		return 0, "", err
	}
	stored, elapsed, found := strings.Cut(out, "elapsed ")
	if code != 0 || !found {
		return 0, "", fmt.Errorf("BullMQ exited with code %d:\n%s", code, out)
	}
	took, err = time.ParseDuration(strings.TrimSpace(elapsed))
	return took, stored, err
}

// on makes a contestant whose requests are jobs. It deletes the server's data.
func (q bullMQ) on(s *server) contestant {
	return contestant{s.name, func(ctx context.Context, jobs int) (sample, error) {
		if _, err := do(ctx, s.addr, "FLUSHALL"); err != nil {
			return sample{}, fmt.Errorf("%s: %w", s.name, err)
		}
		return s.timed(func() (sample, error) {
			took, _, err := q.run(ctx, s.addr, jobs)
			return sample{Requests: jobs, Ops: float64(jobs) / took.Seconds(), P50: unknown, P99: unknown}, err
		})
	}}
}
