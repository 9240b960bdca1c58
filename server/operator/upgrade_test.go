package operator

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/control/health"
	"github.com/redoubtdb/redoubt/control/health/condition"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/region/pairing/fitness"
	"github.com/redoubtdb/redoubt/server/roster"
	"github.com/redoubtdb/redoubt/test/bubble"
	"github.com/redoubtdb/redoubt/wal/level"
)

const oldVersion, newVersion = "v1.0.0", "v1.1.0"

// fakeSite has the voters a, b and c, of which a leads, and the worker d. Its cluster has a primary and two replicas.
type fakeSite struct {
	upgradeFacts
	installed    map[string]string
	badFiles     error
	afterRestart func(name string)
	beforeCheck  func()
	restarts     []string
	printed      []string
}

func newFakeSite() *fakeSite {
	s := &fakeSite{installed: map[string]string{}, afterRestart: func(string) {}, beforeCheck: func() {}}
	s.target, s.leader, s.survey.Statuses = newVersion, 1, map[string]roster.Status{}
	for i, name := range []string{"a", "b", "c", "d"} {
		m, id := roster.Machine{ID: name, Name: name, Address: name}, uint64(i+1)
		s.survey.Machines = append(s.survey.Machines, m)
		if name != "d" {
			s.survey.Members = append(s.survey.Members, roster.Member{ID: id, RaftURL: m.RaftURL(), Started: true})
		}
		s.survey.Statuses[name] = roster.Status{Version: oldVersion, Serving: id, Settings: &roster.Settings{Notifies: true}}
		s.machines = append(s.machines, health.Machine{MachineHealth: wire.MachineHealth{Name: name}, Vitals: &health.Vitals{BucketChecked: true}})
		s.installed[name] = newVersion
	}
	s.clusters = []health.Cluster{{
		Spec: spec.Cluster{Name: "shop", EngineVersion: oldVersion, NumReplicasPerShard: 2}, Version: 1,
		Status: spec.ClusterStatus{ObservedVersion: 1, Shards: []spec.ShardStatus{{Name: spec.ShardName(0)}}},
	}}
	s.setRoles("primary replica replica")
	return s
}

func (s *fakeSite) setRoles(roles string) {
	s.clusters[0].Nodes = nil
	for role := range strings.FieldsSeq(roles) {
		s.clusters[0].Nodes = append(s.clusters[0].Nodes, health.Node{NodeInfo: etcdfence.NodeInfo{Role: role, TokenLogins: true, Upgrade: etcdfence.NodeUpgrade{Finalized: level.Oldest}}})
	}
}

func (s *fakeSite) edit(name string, change func(*roster.Status)) {
	status := s.survey.Statuses[name]
	change(&status)
	s.survey.Statuses[name] = status
}

func (s *fakeSite) raise(code string, severity wire.Severity) {
	s.health.Conditions = append(s.health.Conditions, wire.Condition{Code: code, Severity: severity, Message: code})
}

// after makes a change when a server has restarted.
func (s *fakeSite) after(server string, change func()) {
	s.afterRestart = func(name string) {
		if name == server {
			change()
		}
	}
}

func (s *fakeSite) observeUpgrade(context.Context, string) (upgradeFacts, error) {
	s.beforeCheck()
	return s.upgradeFacts, nil
}

func (s *fakeSite) installedVersions(context.Context, roster.Survey) (map[string]string, error) {
	return s.installed, nil
}

func (s *fakeSite) checkStarts(context.Context, roster.Survey, []roster.Machine) error {
	return s.badFiles
}

func (s *fakeSite) restartFor(_ context.Context, step upgradeStep, _ roster.Survey) (roster.Status, error) {
	if len(s.restarts) > 2*len(s.machines) {
		return roster.Status{}, errors.New("the restarts do not end")
	}
	s.step, s.restarts = step, append(s.restarts, step.Server)
	s.edit(step.Server, func(status *roster.Status) { status.Version = s.installed[step.Server] })
	status := s.survey.Statuses[step.Server]
	s.afterRestart(step.Server)
	return status, nil
}

func (s *fakeSite) finishUpgrade(context.Context) { s.step = upgradeStep{} }

// expect runs the command, and checks all restarts so far, and the error unless failure is "".
func (s *fakeSite) expect(t *testing.T, dryRun bool, restarts, failure string) {
	t.Helper()
	show := func(effects []string) { s.printed = append(s.printed, effects...) }
	u := upgrade{site: s, target: newVersion, report: func(line string) { show([]string{line}) }}
	err := u.run(t.Context(), Preview{Show: show, DryRun: dryRun})
	if (err == nil) != (failure == "") || err != nil && !strings.Contains(err.Error(), failure) {
		t.Errorf("got the error %v, want %q", err, failure)
	}
	if got := strings.Join(s.restarts, " "); got != restarts {
		t.Errorf("restarted %q, want %q", got, restarts)
	}
}

func TestUpgrade(t *testing.T) {
	const all, lower = "d b c a", "lower than before the restart of "
	for name, c := range map[string]struct {
		prepare           func(*fakeSite)
		restarts, failure string
	}{
		"the worker is first and the leader last": {func(*fakeSite) {}, all, ""},
		"the leadership moves":                    {func(s *fakeSite) { s.after("b", func() { s.leader = 3 }) }, "d b a c", ""},
		"one server is upgraded already": {func(s *fakeSite) {
			s.edit("b", func(status *roster.Status) { status.Version = newVersion })
		}, "d c a", ""},
		"a replica is missing already": {func(s *fakeSite) { s.setRoles("primary replica") }, all, ""},
		"an unrelated warning": {func(s *fakeSite) {
			s.after("d", func() { s.raise(condition.VersionsDiffer, wire.SeverityWarning) })
		}, all, ""},
		"the cluster's own upgrade begins": {func(s *fakeSite) {
			s.after("a", func() {
				s.clusters[0].Spec.EngineVersion, s.clusters[0].Version = newVersion, 2
				s.setRoles("primary replica loading")
			})
		}, all, ""},

		"a voter is down":  {func(s *fakeSite) { delete(s.survey.Statuses, "c") }, "", "c does not answer"},
		"a worker is down": {func(s *fakeSite) { delete(s.survey.Statuses, "d") }, "", "d does not answer"},
		"a server is not ready": {func(s *fakeSite) {
			s.edit("a", func(status *roster.Status) { status.Problem = "disk full" })
		}, "", "a is not ready: disk full"},
		"two voters":           {func(s *fakeSite) { s.survey.Members = s.survey.Members[:2] }, "", "would break etcd's quorum"},
		"health is critical":   {func(s *fakeSite) { s.raise(condition.DiskSpace, wire.SeverityCritical) }, "", "critical: DiskSpace"},
		"a cluster is unknown": {func(s *fakeSite) { s.clusters[0].Err = errors.New("timeout") }, "", "shop cannot be checked"},
		"an earlier package":   {func(s *fakeSite) { s.installed["a"] = "" }, "", "a has an earlier release installed"},
		"a later package":      {func(s *fakeSite) { s.installed["a"] = "v1.2.0" }, "", "a has v1.2.0 installed"},
		"a newer server": {func(s *fakeSite) {
			s.edit("a", func(status *roster.Status) { status.Version = "v1.2.0" })
		}, "", "newer than this program"},
		"a cluster is held at level 11": {func(s *fakeSite) {
			for i := range s.clusters[0].Nodes {
				s.clusters[0].Nodes[i].Upgrade = etcdfence.NodeUpgrade{Agreed: level.Oldest} // by this region only
			}
		}, "", "880de4ed, run `redoubt upgrade finalize --cluster shop`, in both regions"},
		"a mistake in a file": {func(s *fakeSite) { s.badFiles = errors.New("unknown key") }, "", "unknown key"},

		"a package is replaced after the check": {func(s *fakeSite) {
			s.after("d", func() { s.installed["b"] = oldVersion })
		}, "d b", "b runs v1.0.0 after its restart"},
		"the restarted worker fails": {func(s *fakeSite) { s.after("d", func() { delete(s.survey.Statuses, "d") }) }, "d", "d does not answer"},
		"its restart is still excused": {func(s *fakeSite) {
			s.after("d", func() { s.machines[3].Restarting = true })
		}, "d", "d is finishing its restart"},
		"it has not read the bucket": {func(s *fakeSite) { s.after("d", func() { s.machines[3].Vitals = nil }) }, "d", "checking the bucket"},
		"a second replica is lost": {func(s *fakeSite) {
			s.setRoles("primary replica")
			s.after("b", func() { s.setRoles("primary loading") })
		}, "d b", lower + "b: cluster shop: shard 0 has 1 of 3 nodes"},
		"a relay fails briefly": {func(s *fakeSite) {
			s.after("c", func() { s.health.Pending = []wire.Condition{{Code: condition.EndpointDown}} })
		}, "d b c", lower + "c"},
		"the last restart costs a replica": {func(s *fakeSite) { s.after("a", func() { s.setRoles("primary replica") }) }, all, lower + "a"},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				s := newFakeSite()
				c.prepare(s)
				s.expect(t, false, c.restarts, c.failure)
			})
		})
	}
}

func TestUpgradeNamesWhatIsTooOld(t *testing.T) {
	for failure, prepare := range map[string]func(*fakeSite){
		"server b runs v1.0.0, which is older than release 880de4ed": func(s *fakeSite) {
			s.edit("b", func(status *roster.Status) { status.Settings = &roster.Settings{Preflight: true} })
		},
		"server c runs v1.0.0, which is older": func(s *fakeSite) {
			s.edit("c", func(status *roster.Status) { status.Settings = nil })
		},
		"cluster shop runs v0.9.0 on node n, which is older than release 880de4ed: first run `redoubt cluster update shop --engine-version v1.0.0 --wait`": func(s *fakeSite) {
			s.clusters[0].Nodes[1].NodeInfo = etcdfence.NodeInfo{ID: "n", Role: "replica", Version: "v0.9.0"}
		},
		"cluster shop: the other region runs a release before 880de4ed": func(s *fakeSite) {
			s.clusters[0].Standby = fitness.CheckRelease(&fitness.Report{})
		},
	} {
		s := newFakeSite()
		prepare(s)
		s.expect(t, true, "", failure)
		s.expect(t, false, "", failure)
	}
}

func TestUpgradeDryRun(t *testing.T) {
	s := newFakeSite()
	s.expect(t, true, "", "")
	if !strings.HasSuffix(s.printed[0], ": d, b, c, a.") {
		t.Errorf("the plan is %q", s.printed)
	}
}

func TestUpgradeSaysWhyClustersDoNotFollow(t *testing.T) {
	s := newFakeSite()
	s.expect(t, false, "d b c a", "")
	s.edit("b", func(status *roster.Status) { status.Rollout = "cluster shop was rolled back" })
	s.expect(t, false, "d b c a", "")
	if last := s.printed[len(s.printed)-1]; last != "Rollout: cluster shop was rolled back." {
		t.Errorf("it printed %q", s.printed)
	}
}

// A repeated command must not take the damage of the last restart for the state that it has found.
func TestRepeatedUpgradeAwaitsTheSameRedundancy(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		s := newFakeSite()
		s.after("b", func() { s.setRoles("primary replica loading") })
		s.expect(t, false, "d b", "has 2 of 3 nodes")
		s.expect(t, false, "d b", "has 2 of 3 nodes")

		loaded := time.Now().Add(readyTimeout / 2)
		s.beforeCheck = func() {
			if time.Now().After(loaded) {
				s.setRoles("primary replica replica")
			}
		}
		s.expect(t, false, "d b c a", "")

		s.raise(condition.DiskSpace, wire.SeverityCritical)
		s.expect(t, false, "d b c a", "")
		if !slices.Contains(s.printed, "No server needs a restart.") {
			t.Errorf("it printed %q", s.printed)
		}
	})
}

func TestUpgradeIsRefusedPromptlyAndOnce(t *testing.T) {
	for name, c := range map[string]struct {
		down     []string
		noQuorum bool
		within   time.Duration
		failure  string
	}{
		"another server is down":      {[]string{"c"}, false, 5 * time.Second, "c does not answer: run `systemctl start redoubt-server` there"},
		"this server is stopped":      {[]string{"a"}, false, 5 * time.Second, "a, on this machine, does not answer"},
		"all servers are stopped":     {[]string{"a", "b", "c", "d"}, true, 5 * time.Second, "a, on this machine, does not answer"},
		"the other voters are down":   {[]string{"b", "c"}, true, 5 * time.Second, "etcd has no quorum"},
		"an election may be going on": {nil, true, refusalTime + time.Second, "etcd has no quorum"},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				s, began := newFakeSite(), time.Now()
				s.self, s.noQuorum = "a", c.noQuorum
				for _, name := range c.down {
					delete(s.survey.Statuses, name)
				}

				s.expect(t, false, "", c.failure)
				if took := time.Since(began); took > c.within || len(s.printed) > 0 {
					t.Errorf("the refusal took %v, and followed %q", took, s.printed)
				}
			})
		})
	}
}

func TestUpgradeWaitsForARestartingServer(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		s, back := newFakeSite(), time.Now().Add(time.Minute)
		status := s.survey.Statuses["c"]
		delete(s.survey.Statuses, "c")
		s.machines[2].Restarting = true
		s.beforeCheck = func() {
			if s.machines[2].Restarting && time.Now().After(back) {
				s.survey.Statuses["c"], s.machines[2].Restarting = status, false
			}
		}

		s.expect(t, false, "d b c a", "")
		if !strings.Contains(s.printed[0], "c does not answer") {
			t.Errorf("it printed %q", s.printed)
		}
	})
}

func TestUpgradeYieldsToAnotherRestart(t *testing.T) {
	decided, now := newFakeSite(), newFakeSite()
	must(t, checkUndisturbed(decided.survey, now.survey))
	now.edit("d", func(status *roster.Status) { status.Started = time.Unix(1, 0) })
	if err := checkUndisturbed(decided.survey, now.survey); !roster.IsRefusal(err) {
		t.Errorf("got %v, want a refusal", err)
	}
}
