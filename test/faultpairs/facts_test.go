package faultpairs

import (
	"errors"
	"time"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/control/health"
	"github.com/redoubtdb/redoubt/control/health/condition"
	"github.com/redoubtdb/redoubt/control/health/probe"
	"github.com/redoubtdb/redoubt/control/reconcile"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/telemetry/insight"
	"github.com/redoubtdb/redoubt/jobs/admin"
	"github.com/redoubtdb/redoubt/server/rolemove"
	"github.com/redoubtdb/redoubt/server/roster"
)

const (
	// lasted is the age of each fault when it is measured. It exceeds the grace periods of probes.
	lasted = time.Minute
	// tail is the end of the log. A replica that has loaded has caught up.
	tail = 1000
)

func (w *world) view() roster.View {
	v := roster.View{Generation: 1}
	for _, m := range w.machines {
		v.Machines = append(v.Machines, m.Machine)
		if m.member.ID != 0 {
			v.Members = append(v.Members, m.member)
		}
	}
	return v
}

// survey has the statuses of the machines that answer one of them.
func (w *world) survey(from int) roster.Survey {
	s := roster.Survey{View: w.view(), Statuses: map[string]roster.Status{}}
	settings := &roster.Settings{AutomaticMoves: roster.MovesOn}
	for i, m := range w.machines {
		if !w.linked(from, i) {
			continue
		}
		status := roster.Status{Version: version, View: s.View, Quorum: w.hasQuorum(i), HasData: m.data != 0, Lost: m.lost, Settings: settings}
		switch {
		case !status.Quorum:
			status.Problem = "waiting for etcd's quorum"
		case w.follows(i):
			status.Serving = m.member.ID
		case m.member.ID != 0:
			status.Problem = "waiting for its etcd member"
		}
		s.Statuses[m.ID] = status
	}
	return s
}

// syncs are the measurements of a machine's etcd member.
func (w *world) syncs(i int) health.Syncs {
	if !w.memberRuns(i) {
		return nil
	}
	all := make(health.Syncs, condition.VerySlowSyncRounds)
	for round := range all {
		all[round] = w.machines[i].fsync
	}
	return all
}

// hears reports whether a machine gets another's answer, if need be through a third.
func (w *world) hears(from, i int) bool {
	return w.anyMachine(func(via int) bool { return w.linked(from, via) && w.linked(via, i) })
}

// unreached names the voters that do not answer a machine.
func (w *world) unreached(i int) (names []string) {
	for j, m := range w.machines {
		if w.isVoter(j) && !w.linked(i, j) {
			names = append(names, m.Name)
		}
	}
	return names
}

// report is a machine's answer to another. That of a silent machine has only its name.
func (w *world) report(from, i int) rolemove.Report {
	m := &w.machines[i]
	r := rolemove.Report{Machine: m.Name}
	if !w.hears(from, i) {
		r.Dead = !m.registered
		return r
	}
	r.Forwarded, r.Unreached = !w.linked(from, i), w.unreached(i)
	r.LostBucket = m.mark != nil && m.mark.NoBucket != "" && w.now.Sub(m.marked) >= rolemove.UnfitAfter
	r.EtcdHasLeader, r.EtcdStalled, r.Syncs = w.follows(i), !w.follows(i), w.syncs(i)
	for _, a := range m.attempts {
		r.Attempts = append(r.Attempts, rolemove.Attempt{Move: a.Move, Age: w.now.Sub(a.at)})
	}
	return r
}

// trial has all machines try the bucket and the nodes' ports.
func (w *world) trial(from int) []rolemove.Report {
	result := func(works bool) rolemove.Result {
		if works {
			return rolemove.Works
		}
		return rolemove.Fails
	}
	reports := make([]rolemove.Report, len(w.machines))
	for i := range w.machines {
		reports[i] = w.report(from, i)
		if !w.hears(from, i) {
			continue
		}
		reports[i].Paths = rolemove.Paths{Bucket: result(!w.machines[i].noBucket), Ports: map[string]rolemove.Result{}}
		for n := range w.nodes {
			reports[i].Ports[w.nodes[n].address] = result(w.connects(i, &w.nodes[n]))
		}
		if m := &w.machines[from]; m.mark != nil { // it opens these ports for the trial
			for _, port := range m.mark.Ports {
				reports[i].Ports[m.At(port)] = result(w.linked(i, from) && (i == from || !m.filtered))
			}
		}
	}
	return reports
}

// registration is what a node says about itself in etcd.
func (w *world) registration(n *node) etcdfence.NodeInfo {
	info := etcdfence.NodeInfo{ID: n.Node, Address: n.address, AZ: w.machines[n.machine].AZ, Role: "loading", Version: version, Started: n.agent.Started}
	if n.loaded {
		info.Role, info.Applied = "replica", tail
	}
	if n.Node == w.primary {
		info.Role = "primary"
		if w.machines[n.machine].noBucket { // only a primary uses the bucket often enough to notice
			info.ObjectStorage = "away"
		}
	}
	return info
}

// shardFacts is what a machine gathers to review the primary.
func (w *world) shardFacts(from int) rolemove.ShardFacts {
	f := rolemove.ShardFacts{Shard: rolemove.Shard{Cluster: clusterName}, Tail: tail, Reports: w.trial(from)}
	for i := range w.nodes {
		n := &w.nodes[i]
		if !w.isRegistered(n) {
			continue
		}
		found := rolemove.Node{NodeInfo: w.registration(n), Machine: w.machines[n.machine].Name}
		if n.Node == w.primary {
			f.Primary = found
		} else {
			f.Replicas = append(f.Replicas, found)
		}
	}
	return f
}

var engines = []string{version}

func (m *machine) host() fleet.Host {
	return fleet.Host{ID: m.Name, AZ: m.AZ, Address: m.Address, Memory: 4 << 30, FirstPort: 7000, LastPort: 7099, FirstEndpointPort: 6379, Engines: engines, Unfit: m.mark}
}

// reconcilerInput is what the control plane on a machine knows.
func (w *world) reconcilerInput(from int) reconcile.Input {
	shard := reconcile.Shard{Initialized: true, Tail: tail}
	if w.primary != "" {
		shard.Leader = &etcdfence.Leader{NodeID: w.primary, Epoch: w.epoch}
	}
	in := reconcile.Input{
		Now: w.now, Cluster: reconcile.Cluster{Name: clusterName, Version: 1, Spec: w.cluster, Status: w.status},
		Shards: map[int]reconcile.Shard{0: shard}, Unreachable: map[string]string{}, Reached: map[string]bool{},
	}
	for i := range w.machines {
		m := &w.machines[i]
		in.Hosts = append(in.Hosts, reconcile.Host{Host: m.host(), Alive: m.registered, Since: m.since})
	}

	reports := w.trial(from)
	for i := range w.nodes {
		n := &w.nodes[i]
		assigned := reconcile.Assigned{Host: w.machines[n.machine].Name, Assignment: n.Assignment}
		if n.agent.Node != "" {
			assigned.Status = new(n.agent)
		}
		in.Assigned = append(in.Assigned, assigned)
		if w.isRegistered(n) {
			in.Nodes = append(in.Nodes, w.registration(n))
			in.Unreachable[n.Node] = rolemove.UnreachableSuccessor(reports, n.address)
			in.Reached[n.Node] = in.Unreachable[n.Node] == ""
		}
	}
	return in
}

func verdict(o insight.Outcome) insight.Verdict {
	if o.Fails() {
		return insight.Verdict{Outcome: o, Detail: string(o), For: lasted}
	}
	return insight.Verdict{Outcome: o}
}

// writeOutcome is a primary's answer to a write. Without the bucket, its log head fills up in the end.
func (w *world) writeOutcome(primary *node) insight.Outcome {
	if w.machines[primary.machine].noBucket {
		return insight.LogFull
	}
	return insight.Accepted
}

// probes are a machine's results through its own relay, and at the primary.
func (w *world) probes(i int) *probe.Report {
	endpoint, direct := insight.NoPrimary, insight.NoPrimary
	switch primary := w.primaryNode(); {
	case primary == nil:
	case w.connects(i, primary):
		endpoint, direct = w.writeOutcome(primary), w.writeOutcome(primary)
	default:
		endpoint, direct = insight.Unreachable, insight.Down
	}
	return &probe.Report{Running: time.Hour, Clusters: map[string]probe.Cluster{clusterName: {
		Endpoint:  probe.Result{Verdict: verdict(endpoint), Node: w.primary},
		Primaries: map[int]probe.Result{0: {Verdict: verdict(direct), Node: w.primary}},
	}}}
}

func (w *world) vitals(i int) *health.Vitals {
	m := &w.machines[i]
	v := &health.Vitals{
		Probes: w.probes(i), Stays: m.stays, Syncs: w.syncs(i), EtcdHasLeader: w.follows(i), EtcdQuota: 2 << 30,
		BucketChecked: true, CAExpiry: w.now.AddDate(5, 0, 0),
	}
	v.Unreached = map[string]time.Duration{}
	for _, name := range w.unreached(i) {
		v.Unreached[name] = lasted
	}
	if m.noBucket {
		v.BucketError = "timeout"
	}
	return v
}

// healthFacts is what `redoubt status` gathers on a machine.
func (w *world) healthFacts(from int) health.Facts {
	s := w.survey(from)
	in := &health.Installation{SeenFrom: w.machines[from].Name, Quorum: w.hasQuorum(from)}
	for i, m := range s.Machines {
		seen := health.Machine{
			MachineHealth: wire.MachineHealth{Name: m.Name, Address: m.Address, AZ: m.AZ, Role: string(s.Role(m)), Status: s.Phase(m), Certificates: w.now.AddDate(0, 3, 0)},
			Up:            s.Up(m), Voter: w.isVoter(i), Serving: s.Healthy(m), Problem: s.Statuses[m.ID].Problem,
		}
		if seen.Up {
			seen.Vitals = w.vitals(i)
		}
		in.Machines = append(in.Machines, seen)
	}
	if !in.Quorum {
		return health.Facts{Now: w.now, Installation: in}
	}

	all := &health.Fleet{Elected: true, Hosts: map[string]spec.Host{}, Clusters: []health.Cluster{w.clusterHealth(from)}}
	for i := range w.machines {
		if m := &w.machines[i]; m.registered {
			all.Hosts[m.Name] = m.host()
		}
	}
	return health.Facts{Now: w.now, Installation: in, Fleet: all}
}

func (w *world) clusterHealth(from int) health.Cluster {
	var shard admin.ShardStatus
	if w.primary != "" {
		shard.Leader = &admin.LeaderStatus{Primary: admin.Primary{ID: w.primary}}
	}
	c := health.Cluster{Spec: w.cluster, Status: w.status, Version: 1, Live: &admin.Status{Shards: []admin.ShardStatus{shard}}}
	c.Status.PrimaryPort = 6379

	for i := range w.nodes {
		n := &w.nodes[i]
		c.Processes = append(c.Processes, health.Process{Assignment: n.Assignment, Machine: w.machines[n.machine].Name, Status: n.agent})
		if !w.isRegistered(n) {
			continue
		}
		seen := health.Node{NodeInfo: w.registration(n)}
		if w.connects(from, n) {
			seen.Answer.Report = insight.Report{HeadLimit: 64 << 20, Vitals: &insight.Vitals{Time: w.now}}
		} else {
			seen.Answer.Err = errors.New("dial tcp: timeout")
		}
		if v := seen.Answer.Vitals; v != nil && n.Node == w.primary {
			v.Writes = verdict(w.writeOutcome(n))
			if w.machines[n.machine].noBucket {
				v.StoreError, v.StoreErrorFor = "timeout", lasted
			}
		}
		c.Nodes = append(c.Nodes, seen)
	}
	return c
}
