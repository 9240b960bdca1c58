package main

import (
	"cmp"
	"context"
	"errors"
	"regexp"
	"time"

	"github.com/redoubtdb/redoubt/test/testenv"
)

// jobs is the number of BullMQ jobs in one measurement.
func (b *bencher) jobs() int { return cmp.Or(b.requests, max(int(3000*b.seconds), 1)) }

func (b *bencher) bullMQWorkload(tb testenv.TB) timedWorkload {
	program := findBullMQ(tb)
	return timedWorkload{"EVALSHA of BullMQ's scripts, per job", func(ctx context.Context, s timedServer) (sample, string, error) {
		if err := errors.Join(s.client.FlushAll(ctx).Err(), s.client.ConfigResetStat(ctx).Err()); err != nil {
			return sample{}, "", err
		}
		_, result, err := program.run(ctx, s.addr, b.jobs())
		if err != nil {
			return sample{}, "", err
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
