package main

import (
	"testing"

	"github.com/redoubtdb/redoubt/test/faults/workload"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// TestShortCampaign is a round with every workload and every check, and a few faults of nodes, etcd and S3.
// It leaves the login and TLS to the long rounds, because the handshakes of a failover take much CPU time.
func TestShortCampaign(t *testing.T) {
	runRound(t, &config{think: workload.Think, etcds: 1, bare: true, only: []string{
		"kill-primary", "stop-primary-long", "hand-overs", "kill-etcd-leader", "drop-primary-from-etcd", "kill-s3", "power-loss",
	}})
}

// TestCampaign is one round: every fault once, every workload, every check.
func TestCampaign(t *testing.T) {
	testenv.Exhaustive(t)
	runRound(t, &config{think: workload.Think, etcds: 1})
}

// TestShardedCampaign is a short round with three shards: every kind of resharding, and a few faults aimed at moves.
func TestShardedCampaign(t *testing.T) {
	testenv.Exhaustive(t)
	runRound(t, &config{think: 10 * workload.Think, shards: 3, etcds: 1, only: []string{"kill-primary-known", "stop-primary-long", "kill-all-nodes", "hand-overs"}})
}

func runRound(t *testing.T, c *config) {
	testenv.NeedsPrograms(t)
	c.seed, c.rounds, c.laps, c.scale, c.stdout = testenv.Seed(t, 1), 1, 1, 1, t.Output()
	if err := c.check(nil); err != nil {
		t.Fatal(err)
	}
	if err := c.run(t.Context()); err != nil {
		t.Fatal(err)
	}
}
