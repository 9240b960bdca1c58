package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"
)

// scenario is a valid workload of one client that must not hurt the others. It removes its data when it succeeds.
type scenario struct {
	name, about string
	run         func(context.Context, *testCluster) error
}

func scenarios() []scenario {
	return []scenario{
		{"script-memory", "a script writes, exceeds its memory, and is retried", scriptMemory},
		{"effects-limit", "a script and a transaction exceed max-effects-size", effectsLimit},
		{"script-kill", "a script and a function write and loop until they are killed", scriptKill},
		{"script-timeout", "a script writes and loops until script-time-limit", scriptTimeout},
		{"connection-leak", "leaked connections fill one node's maxclients", connectionLeak},
		{"large-index", "a new index exceeds maxmemory", largeIndex},
		{"short-lives", "keys and fields expire as fast as they are written", shortLives},
		{"slow-replay", "a few short commands take long to replay", slowReplay},
	}
}

// runScenarios plays all scenarios in a seeded order, and repeats that until d has passed or one fails.
func (c *testCluster) runScenarios(ctx context.Context, all []scenario, d time.Duration, seed uint64) {
	rng := rand.New(rand.NewPCG(seed, 0))
	c.t.Logf("scenarios: seed %d", seed)
	for began := time.Now(); ; {
		for _, i := range rng.Perm(len(all)) {
			if err := c.play(ctx, all[i]); ctx.Err() != nil {
				return
			} else if err != nil {
				c.t.Errorf("%s: %v", all[i].name, err)
				return
			}
		}
		if time.Since(began) >= d {
			return
		}
	}
}

// play runs a scenario while the good clients work. It fails on a failover, a reload, any error for a good client
// other than BUSY, and a replica that diverges.
func (c *testCluster) play(ctx context.Context, s scenario) error {
	began, before := time.Now(), c.history(ctx)
	primaries := []*member{c.near, c.far}
	working, stop := context.WithCancel(ctx)
	var good sync.WaitGroup
	for _, m := range primaries {
		good.Go(func() { m.good.Run(working) })
	}
	errs := []error{s.run(ctx, c)}
	stop()
	good.Wait()
	answers := 0
	for _, m := range primaries {
		errs = append(append(errs, m.good.Problems()...), m.good.Verify(ctx, m.db))
		answers += m.good.Served().Answers
	}
	if errors.Join(errs...) == nil {
		errs = append(errs, c.awaitReplica(ctx))
	}
	if after := c.history(ctx); after != before {
		errs = append(errs, fmt.Errorf("a failover or reload; before:%s\nafter:%s", before, after))
	}
	c.t.Logf("%s: %v, %d right answers to good clients", s.name, time.Since(began).Round(time.Millisecond), answers)
	return errors.Join(errs...)
}
