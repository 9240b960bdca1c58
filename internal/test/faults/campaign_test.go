package main

import (
	"os"
	"strconv"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/internal/test/faults/workload"
	"github.com/redoubtdb/redoubt/internal/test/testenv"
)

// TestCampaign is one round: every fault once, every workload, every check.
func TestCampaign(t *testing.T) {
	runRound(t, &config{think: workload.Think, etcds: 1})
}

// TestShardedCampaign is a short round with three shards: every kind of resharding, and a few faults aimed at moves.
func TestShardedCampaign(t *testing.T) {
	runRound(t, &config{think: 10 * workload.Think, shards: 3, etcds: 1, only: []string{"kill-primary-known", "stop-primary-long", "kill-all-nodes", "hand-overs"}})
}

// runRound uses another seed each time; REDOUBT_FAULTS_SEED repeats one.
func runRound(t *testing.T, c *config) {
	testenv.NeedsPrograms(t)
	c.seed, c.rounds, c.laps, c.scale, c.stdout = uint64(time.Now().UnixNano()/1e6), 1, 1, 1, t.Output()
	if s := os.Getenv("REDOUBT_FAULTS_SEED"); s != "" {
		seed, err := strconv.ParseUint(s, 10, 64)
		if err != nil {
			t.Fatalf("REDOUBT_FAULTS_SEED=%q: %v", s, err)
		}
		c.seed = seed
	}
	if err := c.check(nil); err != nil {
		t.Fatal(err)
	}
	if err := c.run(t.Context()); err != nil {
		t.Fatal(err)
	}
}
