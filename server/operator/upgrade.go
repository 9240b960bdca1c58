package operator

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/health"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdkeys"
	"github.com/redoubtdb/redoubt/server/etcdstate"
	"github.com/redoubtdb/redoubt/server/peer"
	"github.com/redoubtdb/redoubt/server/roster"
	"github.com/redoubtdb/redoubt/server/setup"
	"github.com/redoubtdb/redoubt/server/timing"
)

const (
	// upgradeKey has the latest upgradeStep. It expires after upgradeTTL, in case the upgrade is finished in another way.
	upgradeKey = etcdkeys.ServerUpgrade
	upgradeTTL = 24 * time.Hour
	// absenceTime is how long a server may be silent before the upgrade is refused. It covers two surveys.
	absenceTime = 3 * time.Second
)

// Upgrade restarts the servers that do not run the target version yet, one at a time. It first checks that all have it
// installed. After each restart, it waits until redundancy is as it was before, and it stops at the first problem.
func (in *Installation) Upgrade(ctx context.Context, target string, p Preview) error {
	return upgrade{site: in, target: target, report: in.report}.run(ctx, p)
}

// upgradeSite is the I/O of an upgrade.
type upgradeSite interface {
	observeUpgrade(ctx context.Context, target string) (upgradeFacts, error)
	installedVersions(context.Context, roster.Survey) (map[string]string, error)
	checkStarts(context.Context, roster.Survey, []roster.Machine) error
	restartFor(ctx context.Context, step upgradeStep, decided roster.Survey) (roster.Status, error)
	finishUpgrade(context.Context)
}

// upgrade is one run of the command.
type upgrade struct {
	site   upgradeSite
	target string
	report func(string)
}

func (u upgrade) run(ctx context.Context, p Preview) error {
	f, err := u.prepare(ctx)
	if err != nil {
		return fmt.Errorf("nothing was restarted: %w", err)
	}
	p.Show(f.describe())
	if p.DryRun {
		return nil
	}

	// The order is decided again after each restart, because etcd's leadership may have moved.
	for len(f.outdated()) > 0 {
		f, err = u.restartNext(ctx, f)
		if err != nil {
			return fmt.Errorf("%w\nThe upgrade has stopped: fix that, and repeat the command to continue", err)
		}
	}
	u.site.finishUpgrade(ctx)
	return nil
}

// prepare finishes the wait of an interrupted command, and checks everything that can be known before a restart.
func (u upgrade) prepare(ctx context.Context) (upgradeFacts, error) {
	f, err := u.awaitSettled(ctx, false)
	if err != nil {
		return f, err
	}
	err = f.checkReleases()
	if err != nil {
		return f, err
	}
	installed, err := u.site.installedVersions(ctx, f.survey)
	if err != nil {
		return f, err
	}
	err = f.checkPlan(installed)
	if err != nil {
		return f, err
	}
	return f, u.site.checkStarts(ctx, f.survey, f.outdated())
}

// restartNext upgrades one server, and returns the facts after it.
func (u upgrade) restartNext(ctx context.Context, f upgradeFacts) (upgradeFacts, error) {
	outdated, total := f.outdated(), len(f.survey.Machines)
	m := outdated[0]
	u.report(fmt.Sprintf("Restarting server %s (%d of %d).", m.Name, total-len(outdated)+1, total))
	status, err := u.site.restartFor(ctx, f.stepFor(m), f.survey)
	if err != nil {
		return f, err
	}
	if status.Version != u.target {
		return f, fmt.Errorf("server %s runs %s after its restart: install %s there", m.Name, status.Version, u.target)
	}

	u.report(fmt.Sprintf("Server %s runs %s. Waiting until redundancy is as before.", m.Name, u.target))
	return u.awaitSettled(ctx, true)
}

// awaitSettled returns facts that checkSettled accepts. Unless a restart explains the wait, it gives up after a few seconds.
func (u upgrade) awaitSettled(ctx context.Context, afterRestart bool) (f upgradeFacts, err error) {
	began := time.Now()
	report := func(why string) {
		// A short wait ends with the same text as its error.
		if afterRestart {
			u.report(why)
		}
	}

	err = timing.Retry(ctx, readyTimeout, report, func(ctx context.Context) (err error) {
		f, err = u.site.observeUpgrade(ctx, u.target)
		if err == nil {
			err = f.checkSettled()
		}
		afterRestart = afterRestart || f.inTransition()
		if err == nil || afterRestart || ctx.Err() != nil {
			return err
		}

		patience := refusalTime
		if len(f.silent()) > 0 {
			patience = absenceTime
		}
		if time.Since(began) > patience {
			return roster.Refusal(err.Error())
		}
		return err
	})
	return f, err
}

func (in *Installation) observeUpgrade(ctx context.Context, target string) (f upgradeFacts, err error) {
	s, quorum := in.Survey(ctx)
	f = upgradeFacts{target: target, self: in.State.Self.ID, survey: s, noQuorum: !quorum}
	if !quorum {
		return f, nil
	}
	f.step, err = in.readUpgradeStep(ctx)
	if err != nil || s.Recovering {
		return f, err
	}

	// The health check would wait for each silent server several times, and cannot change the result.
	if len(f.silent()) > 0 {
		transitions := etcdstate.ReadTransitions(ctx, in.etcd)
		for _, m := range s.Machines {
			f.machines = append(f.machines, health.Machine{MachineHealth: wire.MachineHealth{Name: m.Name}, Restarting: transitions[m.ID] == roster.Restarting})
		}
		return f, nil
	}

	f.leader = in.etcdLeader(ctx, s)
	facts := in.HealthFacts(ctx, "")
	if facts.Fleet == nil {
		return f, etcdstate.ErrNoQuorum
	}
	f.machines, f.clusters, f.health = facts.Installation.Machines, facts.Fleet.Clusters, health.Derive(facts)
	return f, facts.Fleet.Err
}

// etcdLeader returns the leader's member ID, or 0. Only the order of the restarts depends on it.
func (in *Installation) etcdLeader(ctx context.Context, s roster.Survey) uint64 {
	ctx, cancel := context.WithTimeout(ctx, timing.EtcdTimeout)
	defer cancel()
	for _, m := range s.With(roster.Voter) {
		if !s.Healthy(m) {
			continue
		}
		status, err := in.etcd.Status(ctx, m.ClientURL())
		if err == nil {
			return status.Leader
		}
	}
	return 0
}

// installedVersions returns what upgradeFacts.checkPlan takes.
func (in *Installation) installedVersions(ctx context.Context, s roster.Survey) (map[string]string, error) {
	question, err := in.Dir.Secrets()
	if err != nil {
		return nil, err
	}
	question.Settings = setup.WithVersionQuestion(question.Settings)

	installed := map[string]string{}
	for _, m := range s.Machines {
		limited, cancel := context.WithTimeout(ctx, preflightTimeout)
		_, err := peer.Preflight.Call(limited, in.peers, m, peer.Proposal{Next: &question, Restart: true})
		cancel()
		if err == nil { // the program has ignored the question
			installed[m.ID] = ""
			continue
		}
		version, answered := setup.AnsweredVersion(err.Error())
		if !answered {
			return nil, fmt.Errorf("server %s: %w", m.Name, err)
		}
		installed[m.ID] = version
	}
	return installed, nil
}

// checkStarts requires that the installed programs of some servers accept their files.
func (in *Installation) checkStarts(ctx context.Context, s roster.Survey, servers []roster.Machine) error {
	s.Machines = servers
	_, err := in.preflight(ctx, s, peer.Proposal{Restart: true})
	return err
}

// restartFor records a step, and restarts its server.
func (in *Installation) restartFor(ctx context.Context, step upgradeStep, decided roster.Survey) (status roster.Status, err error) {
	check := func(s roster.Survey, m roster.Machine) error {
		return cmp.Or(checkUndisturbed(decided, s), s.CheckRestart(m))
	}
	err = in.exclusively(ctx, "the restart", step.Server, check, func(s roster.Survey, m roster.Machine) error {
		err := in.saveUpgradeStep(ctx, step)
		if err != nil {
			return err
		}
		status, err = in.restartLocked(ctx, s, m)
		return err
	})
	return status, err
}

func (in *Installation) saveUpgradeStep(ctx context.Context, step upgradeStep) error {
	value, err := json.Marshal(step)
	if err != nil {
		return err
	}
	return in.write(ctx, func(ctx context.Context) error {
		lease, err := in.etcd.Grant(ctx, int64(upgradeTTL.Seconds()))
		if err != nil {
			return err
		}
		_, err = in.etcd.Put(ctx, upgradeKey, string(value), clientv3.WithLease(lease.ID))
		return err
	})
}

func (in *Installation) readUpgradeStep(ctx context.Context) (step upgradeStep, _ error) {
	ctx, cancel := context.WithTimeout(ctx, timing.EtcdTimeout)
	defer cancel()
	r, err := in.etcd.Get(ctx, upgradeKey)
	if err == nil && len(r.Kvs) > 0 {
		err = json.Unmarshal(r.Kvs[0].Value, &step)
	}
	if err != nil {
		return step, fmt.Errorf("cannot read the progress of the upgrade: %w", err)
	}
	return step, nil
}

func (in *Installation) finishUpgrade(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, timing.EtcdTimeout)
	defer cancel()
	_, _ = in.etcd.Delete(ctx, upgradeKey) // otherwise it expires
}
