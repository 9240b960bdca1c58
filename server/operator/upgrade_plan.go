package operator

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/redoubtdb/redoubt/control/health"
	"github.com/redoubtdb/redoubt/control/health/condition"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/server/roster"
	"github.com/redoubtdb/redoubt/wal/level"
)

// redundancyCodes are the conditions under which the next restart could interrupt a cluster. Other warnings, such as
// that versions differ, do not stop an upgrade.
var redundancyCodes = []string{
	condition.NotRedundant, condition.VoterDown, condition.AgentDown, condition.NoControlPlane, condition.NoPrimary, condition.SlotsUnserved,
	condition.ReplicaBehind, condition.EndpointDown, condition.PrimaryUnreachable, condition.BucketUnreachable, condition.NodePortsFiltered,
}

// upgradeStep is the latest restart of an upgrade. It is kept in etcd, so that a repeated command waits for the same
// redundancy as the one that was interrupted, and does not accept what the restart has broken.
type upgradeStep struct {
	Version    string   `json:"version"`
	Server     string   `json:"server"`
	Weaknesses []string `json:"weaknesses"` // the keys of those that existed before the restart
}

// weakness is something that reduces redundancy.
type weakness struct {
	key     string // the same in every check
	cluster string // "" if it concerns none
	message string
}

// upgradeFacts are what the next step of an upgrade is decided from.
type upgradeFacts struct {
	target   string // the version to upgrade to
	self     string // the ID of the machine that runs the command
	survey   roster.Survey
	noQuorum bool   // if so, only the survey is known
	leader   uint64 // the ID of etcd's leader; 0 if it is unknown
	machines []health.Machine
	clusters []health.Cluster
	health   wire.Health
	step     upgradeStep // zero if there is none
}

func (f upgradeFacts) version(m roster.Machine) string { return f.survey.Statuses[m.ID].Version }

// outdated returns the servers that still need a restart, in a safe order. Servers without a vote come first, so that a
// bad version shows where it costs least. etcd's leader is last, so that the leadership moves only once.
func (f upgradeFacts) outdated() []roster.Machine {
	rank := func(m roster.Machine) int {
		member, _ := f.survey.MemberOf(m)
		switch {
		case f.survey.Role(m) != roster.Voter:
			return 0
		case member.ID != f.leader:
			return 1
		}
		return 2
	}
	all := slices.DeleteFunc(slices.Clone(f.survey.Machines), func(m roster.Machine) bool { return f.version(m) == f.target })
	slices.SortStableFunc(all, func(a, b roster.Machine) int { return cmp.Compare(rank(a), rank(b)) })
	return all
}

// silent returns the servers that do not answer.
func (f upgradeFacts) silent() []roster.Machine {
	return slices.DeleteFunc(slices.Clone(f.survey.Machines), f.survey.Up)
}

// restarted reports whether the recorded step belongs to this upgrade, and has taken effect.
func (f upgradeFacts) restarted() bool {
	m, exists := f.survey.ByName(f.step.Server)
	return exists && f.step.Version == f.target && f.version(m) == f.target
}

// inTransition reports whether a restart explains why the installation is not ready.
func (f upgradeFacts) inTransition() bool {
	return f.restarted() || slices.ContainsFunc(f.machines, func(m health.Machine) bool { return m.Restarting })
}

// weaknesses lists what reduces redundancy now.
func (f upgradeFacts) weaknesses() (all []weakness) {
	for _, c := range slices.Concat(f.health.Conditions, f.health.Pending) {
		if slices.Contains(redundancyCodes, c.Code) {
			key := strings.Join([]string{c.Code, c.Cluster, c.Machine, c.Part}, "/")
			all = append(all, weakness{key, c.Cluster, describeCondition(c)})
		}
	}
	for _, c := range f.clusters {
		if c.ShouldServe() {
			all = append(all, missingNodes(c)...)
		}
	}
	return all
}

// missingNodes has one weakness for each node that a shard lacks. ReplicaMissing would not do: it excuses a node that
// is starting, and does not tell one missing replica from two.
func missingNodes(c health.Cluster) (all []weakness) {
	serving := map[int]int{}
	for _, n := range c.Nodes {
		if n.Role != etcdfence.RoleLoading && n.Repair.Quarantine == "" {
			serving[n.Shard]++
		}
	}

	wanted := 1 + c.Spec.NumReplicasPerShard
	for _, shard := range c.Status.Shards {
		number := shard.Number()
		message := fmt.Sprintf("cluster %s: shard %d has %d of %d nodes", c.Spec.Name, number, serving[number], wanted)
		for i := serving[number]; i < wanted; i++ {
			all = append(all, weakness{fmt.Sprintf("node/%s/%d/%d", c.Spec.Name, number, i), c.Spec.Name, message})
		}
	}
	return all
}

func describeCondition(c wire.Condition) string {
	if c.Cluster == "" {
		return c.Message
	}
	return "cluster " + c.Cluster + ": " + c.Message
}

// stepFor returns the record of a server's restart.
func (f upgradeFacts) stepFor(m roster.Machine) upgradeStep {
	step := upgradeStep{Version: f.target, Server: m.Name}
	for _, w := range f.weaknesses() {
		step.Weaknesses = append(step.Weaknesses, w.key)
	}
	return step
}

// checkSettled says why the upgrade can neither restart the next server nor end.
func (f upgradeFacts) checkSettled() error {
	err := cmp.Or(f.checkRunning(), checkAllReady(f.survey))
	if err != nil {
		return err
	}
	if len(f.outdated()) == 0 && !f.restarted() {
		return nil // there is nothing to do, whatever the health
	}

	for _, c := range f.clusters {
		if c.Err != nil {
			return fmt.Errorf("cluster %s cannot be checked: %w", c.Spec.Name, c.Err)
		}
	}
	for _, c := range f.health.Conditions {
		if c.Severity == wire.SeverityCritical {
			return fmt.Errorf("health is critical: %s", describeCondition(c))
		}
	}
	for _, m := range f.machines {
		// Until the announcement of a restart is withdrawn, the health check excuses that server.
		if m.Restarting {
			return fmt.Errorf("server %s is finishing its restart", m.Name)
		}
	}
	if f.restarted() {
		return f.checkRecovered()
	}
	return nil
}

// checkRunning names a stopped server on this machine before the lost quorum that it may cause.
func (f upgradeFacts) checkRunning() error {
	for _, m := range f.silent() {
		if m.ID == f.self && !m.Removing && !f.inTransition() {
			return fmt.Errorf("server %s, on this machine, does not answer: run `systemctl start redoubt-server`, which starts the installed version", m.Name)
		}
	}
	if f.noQuorum {
		// Not a Refusal, because a quorum can return by itself.
		return errors.New("etcd has no quorum: `redoubt status` shows why")
	}
	return nil
}

// checkAllReady needs every server, also one without a vote. It may be down because of the new version, and the clusters
// are not upgraded without it anyway.
func checkAllReady(s roster.Survey) error {
	if s.Recovering {
		return roster.Refusal("finish `redoubt recover --all` first")
	}
	for _, m := range s.Machines {
		switch problem := s.Statuses[m.ID].Problem; {
		case m.Removing:
			return fmt.Errorf("server %s is still being removed", m.Name)
		case !s.Up(m):
			return fmt.Errorf("an upgrade needs every server, and %s does not answer: run `systemctl start redoubt-server` there, or repair its network. If it is lost for good, remove it", m.Name)
		case problem != "":
			return fmt.Errorf("server %s is not ready: %s", m.Name, problem)
		case s.Role(m) == roster.Voter && !s.Healthy(m):
			return fmt.Errorf("the etcd member of server %s follows no leader", m.Name)
		}
	}
	return nil
}

// checkRecovered requires that redundancy is at least what it was before the recorded restart.
func (f upgradeFacts) checkRecovered() error {
	for _, m := range f.machines {
		if m.Name == f.step.Server && (m.Vitals == nil || !m.Vitals.BucketChecked) {
			return fmt.Errorf("server %s is checking the bucket", m.Name)
		}
	}
	for _, w := range f.weaknesses() {
		if !slices.Contains(f.step.Weaknesses, w.key) && !f.rollsOut(w.cluster) {
			return fmt.Errorf("redundancy is lower than before the restart of %s: %s", f.step.Server, w.message)
		}
	}
	return nil
}

// rollsOut reports whether the servers have begun to upgrade a cluster, which restarts its nodes. They do so right after
// the last restart, but only if that cluster is healthy.
func (f upgradeFacts) rollsOut(cluster string) bool {
	return len(f.outdated()) == 0 && slices.ContainsFunc(f.clusters, func(c health.Cluster) bool {
		return c.Spec.Name == cluster && c.Spec.EngineVersion == f.target && c.Status.ObservedVersion != c.Version
	})
}

// checkPlan refuses an upgrade that could not finish. installed has the version of each server's installed program by
// machine ID, which is "" if that is too old to say.
func (f upgradeFacts) checkPlan(installed map[string]string) error {
	var errs []error
	for _, m := range f.survey.Machines {
		switch version := installed[m.ID]; {
		case spec.CompareEngines(f.version(m), f.target) > 0:
			errs = append(errs, fmt.Errorf("server %s runs %s, which is newer than this program: install that version here", m.Name, f.version(m)))
		case version != f.target:
			errs = append(errs, fmt.Errorf("server %s has %s installed, but this program is %s: install the same package on all servers",
				m.Name, cmp.Or(version, "an earlier release"), f.target))
		}
	}
	for _, m := range f.outdated() {
		errs = append(errs, f.survey.CheckRestart(m))
	}
	if len(f.outdated()) > 0 {
		errs = append(errs, f.checkLevels())
	}
	return errors.Join(errs...)
}

// checkLevels refuses clusters that run at a level which this version does not write. That includes pinned ones, because
// the control planes and their jobs no longer allow for such a level either.
func (f upgradeFacts) checkLevels() error {
	var errs []error
	for _, c := range f.clusters {
		var nodes []etcdfence.NodeInfo
		for _, n := range c.Nodes {
			nodes = append(nodes, n.NodeInfo)
		}
		if etcdfence.RunsBelowOldest(nodes) {
			errs = append(errs, fmt.Errorf("cluster %s is held below format level %d: %s", c.Spec.Name, level.Oldest, level.AdviceBelowOldest(c.Spec.Name)))
		}
	}
	return errors.Join(errs...)
}

// describe says what the upgrade will do.
func (f upgradeFacts) describe() []string {
	var names, notes []string
	for _, m := range f.outdated() {
		names = append(names, m.Name)
		if f.survey.Role(m) == roster.Voter && len(f.survey.With(roster.Voter)) == 1 {
			notes = append(notes, fmt.Sprintf("Writes pause while %s restarts, because it is etcd's only voter.", m.Name))
		}
	}
	if len(names) == 0 {
		return append([]string{"No server needs a restart."}, f.rolloutNotes()...)
	}

	for _, w := range f.weaknesses() {
		notes = append(notes, "Redundancy is already reduced: "+w.message+".")
	}
	return append([]string{
		fmt.Sprintf("Servers restart into %s one at a time, with planned failovers: %s.", f.target, strings.Join(names, ", ")),
		"Their relays restart too, which closes their clients' connections.",
	}, slices.Compact(notes)...)
}

// rolloutNotes says why the clusters do not follow the servers, as after a rollback. Only etcd's leader reports that.
func (f upgradeFacts) rolloutNotes() []string {
	for _, m := range f.survey.Machines {
		if why := f.survey.Statuses[m.ID].Rollout; why != "" {
			return []string{"Rollout: " + why + "."}
		}
	}
	return nil
}

// checkUndisturbed refuses a restart that was decided before another one, whose effects nobody has waited for.
func checkUndisturbed(decided, now roster.Survey) error {
	for _, m := range now.Machines {
		if now.Up(m) && !now.Statuses[m.ID].Started.Equal(decided.Statuses[m.ID].Started) {
			return roster.Refusef("server %s has just restarted, but not for this command", m.Name)
		}
	}
	return checkAllReady(now)
}
