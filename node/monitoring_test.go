package node

import (
	"strings"
	"testing"
)

// redis_exporter reads keys with commands and scripts, and never sends READONLY.
func TestImplicitReadonly(t *testing.T) {
	t.Parallel()
	primary := startNode(t, nil)
	talk(t, primary).Expect([2]string{"RPUSH jobs a b", ":2"})
	cfg := primary.cfg
	cfg.NodeID, cfg.Listen, cfg.Metrics, cfg.ReplicaFreshReads = "replica", "127.0.0.1:0", nil, true
	replica := runNode(t, cfg)
	waitRole(t, replica, RoleReplica)
	c := talk(t, replica)
	for _, step := range [][2]string{
		{"LLEN jobs", "-READONLY"}, {"CONFIG SET replica-implicit-readonly yes", "+OK"}, {"LLEN jobs", ":2"},
		{"EVAL return(redis.call(ARGV[1],ARGV[2])) 0 LLEN jobs", ":2"}, {"DEL jobs", "-READONLY"},
		{"CLIENT CAPA redirect", "+OK"}, {"LLEN jobs", "-RE"}, // REDIRECT, or READONLY until it knows the primary
	} {
		if got := c.Ask(step[0]); !strings.HasPrefix(got, step[1]) {
			t.Errorf("%s: %s, want %s", step[0], got, step[1])
		}
	}
}

func TestErrorStatsAreWellFormed(t *testing.T) {
	t.Parallel()
	n := startNode(t, nil)
	c := talk(t, n)
	c.Ask("FT.SEARCH idx:books *")
	c.Ask("FT.SEARCH films *")
	if info := infoOf(t, n); strings.Contains(info, "books") || strings.Contains(info, "films") || !strings.Contains(info, "errorstat_ERR:count=") {
		t.Error(info)
	}
}
