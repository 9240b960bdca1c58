package health

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/control/health/condition"
	"github.com/redoubtdb/redoubt/control/health/probe"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/internal/telemetry/insight"
	"github.com/redoubtdb/redoubt/relay/observer"
)

func confirmed(o insight.Outcome) insight.Verdict {
	return insight.Verdict{Outcome: o, For: condition.RefusalGrace}
}

// probing gives the named machines these results, and the others good ones. edits change those of the named.
func (f *fixture) probing(names string, endpoint, primary insight.Outcome, edits ...func(*probe.Cluster)) *fixture {
	f.cluster.Status.PrimaryPort = 1
	results := func(endpoint, primary insight.Outcome) probe.Cluster {
		return probe.Cluster{
			Endpoint:  probe.Result{Verdict: confirmed(endpoint), Node: "primary"},
			Primaries: map[int]probe.Result{0: {Verdict: confirmed(primary), Node: "primary"}},
		}
	}
	for _, m := range f.Installation.Machines {
		c := results(insight.Accepted, insight.Accepted)
		if strings.Contains(names, m.Name) {
			c = results(endpoint, primary)
			for _, edit := range edits {
				edit(&c)
			}
		}
		m.Vitals.Probes = &probe.Report{Running: time.Hour, Clusters: map[string]probe.Cluster{"shop": c}}
	}
	return f
}

// refusing makes the primary refuse writes, which all machines see.
func (f *fixture) refusing(o insight.Outcome) *fixture {
	f.primary.Vitals.Writes = confirmed(o)
	return f.probing("abc", o, o)
}

func (f *fixture) inClusterMode() *fixture {
	f.cluster.Spec.ClusterMode, f.cluster.Nodes[0].Address, f.machine.Address = spec.ModeEnabled, "a:1", "a"
	return f
}

var _ = register(pathCases())

func pathCases() []deriveCase {
	const fine, down, cutOff, full = insight.Accepted, insight.Down, insight.Unreachable, insight.MaxClients
	silent := observer.Answer{Err: errors.New("x")}
	return []deriveCase{
		{"good probes", "", func(f *fixture) { f.probing("", fine, fine) }},
		{"maxclients", "critical ClientsRefused shop", func(f *fixture) {
			f.probing("abc", insight.RelayFull, full)
			f.primary.Vitals.Admits, f.primary.Vitals.FailuresPerMinute = confirmed(full), 1000
		}},
		{"maxclients without servers", "critical ClientsRefused shop", func(f *fixture) { f.Installation, f.primary.Vitals.Admits = nil, confirmed(full) }},
		{"maxclients for a moment", "", func(f *fixture) { f.primary.Vitals.Admits.Outcome = full }},
		{"maxclients just raised", "", func(f *fixture) { f.probing("abc", full, full) }},
		{"nothing to evict", "critical MemorySpace shop", func(f *fixture) { f.refusing(insight.OutOfMemory).primary.Vitals.Policy = "volatile-lru" }},
		{"paused", "critical WritesRefused shop", func(f *fixture) { f.refusing(insight.Paused) }},
		{"paused for a moment", "", func(f *fixture) { f.primary.Vitals.Writes.Outcome = insight.Paused }},
		{"paused, as only probes know", "critical WritesRefused shop", func(f *fixture) { *f.refusing(insight.Paused).primary = silent }},
		{"stuck leader", "critical WritesRefused shop", func(f *fixture) { f.refusing(insight.NoPrimary) }},
		{"endless command", "critical WritesRefused shop", func(f *fixture) { f.refusing(insight.Busy).primary.Busy = true }},
		{"slow commands", "", func(f *fixture) { f.refusing(insight.Busy) }},
		{"full log", "critical WritesRefused shop", func(f *fixture) { f.refusing(insight.LogFull) }},
		{"full log of a full etcd", "critical EtcdSpace a", func(f *fixture) { f.refusing(insight.LogFull).machine.Vitals.EtcdFull = true }},
		{"probed script", "critical ScriptBlocksNode shop", func(f *fixture) { f.refusing(insight.BusyScript).cluster.Nodes[0].SlowScript.Name = "x" }},
		{"probed export", "critical WritesStopped shop", func(f *fixture) { f.refusing(insight.WritesStopped).cluster.Nodes[0].WriteStop.Target = "x" }},
		{"standby of an export", "warning WritesStopped shop", func(f *fixture) { f.refusing(insight.Standby).cluster.Nodes[0].WriteStop.Target = "x" }},
		{"probed standby", "", func(f *fixture) { f.refusing(insight.Standby) }},
		{"probed import", "", func(f *fixture) { f.refusing(insight.Importing) }},
		{"importer reconnects", "", func(f *fixture) { f.refusing(insight.ImportStalled) }},
		{"source reconnects", "", func(f *fixture) { f.refusing(insight.ImportSourceLost) }},
		{"import without its source", "warning WritesStopped shop", func(f *fixture) {
			f.refusing(insight.ImportSourceLost).primary.Vitals.Writes.For = condition.ImportGrace
		}},
		{"abandoned import", "critical WritesStopped shop", func(f *fixture) {
			f.refusing(insight.ImportStalled).primary.Vitals.Writes.For = condition.ImportGrace
		}},
		{"probed without a primary", "critical NoPrimary shop", func(f *fixture) { f.probing("abc", insight.NoPrimary, down).shard.Leader = nil }},

		{"port taken", "warning EndpointDown bshop", func(f *fixture) { f.probing("b", down, fine) }},
		{"relay restarts", "", func(f *fixture) { f.probing("b", down, fine, func(c *probe.Cluster) { c.Endpoint.For-- }) }},
		{"relay of a restarting server", "", func(f *fixture) { f.probing("a", down, fine).machine.Restarting = true }},
		{"relay cut off", "warning EndpointDown bshop", func(f *fixture) { f.probing("b", cutOff, down) }},
		{"relay full", "warning EndpointDown bshop", func(f *fixture) { f.probing("b", insight.RelayFull, fine) }},
		{"no relay", "critical EndpointDown ashop, critical EndpointDown bshop, critical EndpointDown cshop", func(f *fixture) { f.probing("abc", down, fine) }},
		{"packet filter", "critical PrimaryUnreachable shop", func(f *fixture) { *f.probing("abc", cutOff, down).primary = silent }},
		{"packet filter that one machine has yet to meet", "", func(f *fixture) {
			earlier := probe.Result{Verdict: insight.Verdict{Outcome: fine}, Node: "primary", Age: probe.Every}
			f.probing("bc", cutOff, down).machine.Vitals.Probes.Clusters["shop"].Primaries[0] = earlier
		}},
		{"former primary", "", func(f *fixture) {
			f.probing("abc", cutOff, down)
			f.shard.Leader.ID, f.cluster.Nodes[0].ID = "next", "next"
		}},
		{"one machine misses a shard", "warning EndpointDown bshop", func(f *fixture) { f.inClusterMode().probing("b", fine, down) }},
		{"only its machine reaches the primary", "critical PrimaryUnreachable shop", func(f *fixture) {
			f.cluster.Nodes[0].Address, f.machine.Address = "a:1", "a"
			f.probing("bc", cutOff, down)
		}},
		{"only its machine reaches a shard", "critical PrimaryUnreachable shop", func(f *fixture) { f.inClusterMode().probing("bc", fine, down) }},

		{"name missing", "critical CertificateInvalid shop", func(f *fixture) { f.probing("abc", insight.Certificate, fine) }},
		{"node not trusted", "critical CertificateInvalid shop", func(f *fixture) { f.probing("abc", fine, insight.Certificate) }},
		{"served too early", "critical CertificateInvalid shop", func(f *fixture) { f.probing("abc", insight.CertificateDates, fine) }},
		{"prober's clock", "", func(f *fixture) { f.probing("b", insight.CertificateDates, insight.CertificateDates) }},

		{"one bad client", "warning ConnectionsFailing shop", func(f *fixture) { f.primary.Vitals.FailuresPerMinute = 1e6 }},
		{"few failures", "", func(f *fixture) { f.primary.Vitals.FailuresPerMinute = condition.FailuresPerMinute - 1 }},
		{"failures at relays", "warning ConnectionsFailing shop", func(f *fixture) {
			f.probing("ab", fine, fine, func(c *probe.Cluster) { c.FailuresPerMinute = condition.FailuresPerMinute })
		}},

		{"one dropped reply", "warning RepliesDropped shop", func(f *fixture) { f.primary.Vitals.DroppedWrites = 1 }},
		{"dropped at a shutdown", "warning RepliesDropped shop", func(f *fixture) { f.replicaExited(time.Minute, insight.DroppedAtShutdown) }},
		{"dropped at a shutdown long ago", "", func(f *fixture) { f.replicaExited(condition.DroppedReplyShown, insight.DroppedAtShutdown) }},
		{"another exit", "", func(f *fixture) { f.replicaExited(time.Minute, "x") }},
		{"dropped before a failover", "warning RepliesDropped shop", func(f *fixture) {
			v := f.cluster.Nodes[1].Answer.Vitals
			v.DroppedWrites, v.SinceDroppedWrite = 1, condition.DroppedReplyShown-time.Second
		}},
		{"dropped long ago", "", func(f *fixture) {
			f.primary.Vitals.DroppedWrites, f.primary.Vitals.SinceDroppedWrite = 100, condition.DroppedReplyShown
		}},

		{"a long wait", "warning ClientsWaiting shop", func(f *fixture) { f.primary.Vitals.LongestWaits = waited("commits", condition.LongWait) }},
		{"a throttled write", "", func(f *fixture) { f.primary.Vitals.LongestWaits = waited("log_head", 1500*time.Millisecond) }},
		{"a long wait on a replica", "warning ClientsWaiting shop", func(f *fixture) {
			f.cluster.Nodes[1].Answer.Vitals.LongestWaits = waited("client_memory", time.Minute)
		}},

		{"too old to be probed", "unknown ReportMissing shop", func(f *fixture) { f.probing("abc", insight.Unknown, insight.Unknown) }},
		{"too old to probe", "unknown ReportMissing shop", func(f *fixture) { f.probing("", fine, fine).machine.Vitals.Probes = nil }},
		{"old probe", "unknown ReportMissing shop", func(f *fixture) { f.probing("b", fine, fine, func(c *probe.Cluster) { c.Endpoint.Age = time.Hour }) }},
		{"never probed", "unknown ReportMissing shop", func(f *fixture) { f.probing("", fine, fine).machine.Vitals.Probes.Clusters = nil }},
		{"just created", "", func(f *fixture) { f.probing("abc", "", "").cluster.Created = now }},
		{"server has just started", "", func(f *fixture) { f.probing("a", "", "").machine.Vitals.Probes.Running = time.Second }},
		{"long creation has just ended", "", func(f *fixture) { f.probing("abc", "", "").lasting(time.Second) }},
		{"listed and never probed", "unknown ReportMissing shop", func(f *fixture) { f.probing("b", "", "").lasting(probe.Every) }},
		{"never probed, and created in the future", "unknown ReportMissing shop", func(f *fixture) { f.probing("b", "", "").cluster.Created = now.Add(day) }},

		{"writes have resumed", "", func(f *fixture) { f.refusing(fine).cluster.Nodes[0].WriteStop.Target = "x" }},
		{"script has ended", "", func(f *fixture) { f.refusing(fine).cluster.Nodes[0].SlowScript.Name = "x" }},
	}
}

func TestFailingEndpointShowsInItsMachinesState(t *testing.T) {
	if state, _ := Derive(healthy().probing("b", insight.Down, insight.Accepted).Facts).OfMachine("b"); state != warning {
		t.Error(state)
	}
}

func waited(budget string, d time.Duration) map[string]time.Duration {
	return map[string]time.Duration{budget: d}
}

func TestLongWaitNamesItsBudgetAndRemedy(t *testing.T) {
	for budget, want := range map[string]struct{ waitsFor, advice string }{
		"client_memory":   {"room in maxmemory-clients", "Raise maxmemory-clients"},
		"write_replies":   {"other clients to read", "paused workers"},
		"stored_replies":  {"relays to acknowledge", "network to the relays"},
		"commits":         {"etcd to commit", "etcd's disks"},
		"log_head":        {"room in the log head", "raise head-limit"},
		"of_a_newer_node": {"a shared budget", "the budget that the message names"},
	} {
		managed, byHand := healthy(), healthyByHand()
		managed.primary.Vitals.LongestWaits = waited(budget, 12340*time.Millisecond)
		byHand.Unmanaged[0].Nodes[0].Answer.Vitals.LongestWaits = managed.primary.Vitals.LongestWaits
		for node, facts := range map[string]Facts{"primary": managed.Facts, "a": byHand.Facts} {
			got := Derive(facts).Conditions
			if len(got) != 1 {
				t.Fatalf("%s on %s: %+v", budget, node, got)
			}
			message, advice := got[0].Message, got[0].Advice
			if !strings.Contains(message, "a client of "+node+" has waited 12.3 s for "+want.waitsFor) || !strings.HasSuffix(message, "("+budget+")") {
				t.Errorf("%s: the message is %q", budget, message)
			}
			if !strings.Contains(advice, want.advice) {
				t.Errorf("%s on %s: the advice is %q", budget, node, advice)
			}
		}
	}
}

func TestEachBudgetHasItsOwnCondition(t *testing.T) {
	f := healthy()
	f.primary.Vitals.LongestWaits = waited("commits", time.Minute)
	f.Previous = Derive(f.Facts).Conditions
	f.Now = now.Add(time.Second)
	f.primary.Vitals.LongestWaits["client_memory"] = time.Minute
	if got := Derive(f.Facts).Conditions; len(got) != 2 || got[0].Since.Equal(got[1].Since) {
		t.Errorf("%+v", got)
	}
}

func (f *fixture) replicaExited(ago time.Duration, why string) {
	exit := &fleet.Exit{At: now.Add(-ago), Code: 1, Log: []string{"redoubt: " + why}}
	f.cluster.Processes = []Process{{Assignment: fleet.Assignment{Node: "replica"}, Status: fleet.Status{LastExit: exit}}}
}
