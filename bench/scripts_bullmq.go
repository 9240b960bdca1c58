package main

import (
	"cmp"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"regexp"
	"strconv"
	"time"

	"github.com/redoubtdb/redoubt/internal/test/testenv"
)

//go:embed bullmq.js
var bullMQProgram string

// bullMQTimeout ends a run in which jobs are lost or stuck.
const bullMQTimeout = 5 * time.Minute

// jobs is the number of BullMQ jobs in one measurement.
func (b *bencher) jobs() int { return cmp.Or(b.requests, max(int(3000*b.seconds), 1)) }

func (b *bencher) bullMQWorkload(tb testenv.TB) scriptWorkload {
	node, modules := testenv.Tool(tb, "node"), filepath.Join(testenv.Root(tb), ".tools", "clients", "node_modules")
	return scriptWorkload{"EVALSHA of BullMQ's scripts, per job", func(ctx context.Context, s scriptServer) (sample, string, error) {
		ctx, cancel := context.WithTimeout(ctx, bullMQTimeout)
		defer cancel()
		host, port, err := net.SplitHostPort(s.addr)
		if err != nil {
			return sample{}, "", err
		}
		if err := errors.Join(s.client.FlushAll(ctx).Err(), s.client.ConfigResetStat(ctx).Err()); err != nil {
			return sample{}, "", err
		}
		result, code, err := testenv.Run(ctx, testenv.Command{
			Name: "bullmq", Path: node, Env: []string{"NODE_PATH=" + modules},
			Args: []string{"--no-warnings", "-e", bullMQProgram, host, port, strconv.Itoa(b.jobs())},
		})
		if err != nil {
			return sample{}, "", err
		}
		if code != 0 {
			return sample{}, "", fmt.Errorf("BullMQ exited with code %d:\n%s", code, result)
		}
		info, err := s.client.Info(ctx, "commandstats").Result()
		if err != nil {
			return sample{}, "", err
		}
		took, err := evalshaTime(info)
		return sample{Requests: b.jobs(), ServerCPU: took / time.Duration(b.jobs())}, result, err
	}}
}

var evalshaStats = regexp.MustCompile(`(?m)^cmdstat_evalsha:calls=\d+,usec=(\d+),`)

// evalshaTime is the total time of EVALSHA in the text of INFO commandstats.
func evalshaTime(info string) (time.Duration, error) {
	m := evalshaStats.FindStringSubmatch(info)
	if m == nil {
		return 0, errors.New("INFO commandstats has no EVALSHA")
	}
	return time.ParseDuration(m[1] + "us")
}
