package health

import (
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/control/health/condition"
	"github.com/redoubtdb/redoubt/control/health/probe"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/telemetry/insight"
	"github.com/redoubtdb/redoubt/jobs/admin"
)

// The conditions of an application's path. A primary's own verdict says whether it refuses clients or writes, and the
// machines' probes say whether clients get there. Both come with their duration, so a single check can tell an outage
// from a failover. These checks run last, and add nothing that another condition already explains.

// witness is a machine with its results for one cluster.
type witness struct {
	name, address string
	probe.Cluster
}

func lasts(v insight.Verdict) bool { return v.For >= condition.RefusalGrace }

func (s subject) checkPath(c Cluster) {
	witnesses, unprobed := s.witnesses(c)
	serving := map[int]Node{} // the primaries that some machine should reach
	for _, shard := range c.Live.Shards {
		if n, ok := primaryOf(c, shard); ok {
			s := s.in(fmt.Sprint("shard ", shard.Shard))
			if s.checkRefusals(c, n, witnesses); s.checkReachable(c, n, witnesses) {
				serving[shard.Shard] = n
			}
			s.checkFlapping(c, n, witnesses)
		}
	}
	s.checkServedCertificates(witnesses)
	s.checkEndpoints(c, serving, witnesses)
	for _, shard := range c.Live.Shards {
		if n, ok := primaryOf(c, shard); ok {
			s.explainStay(c, n)
		}
	}
	s.checkMissingEndpoint(c)
	s.checkFailureRates(c, witnesses)
	s.checkDroppedReplies(c)
	s.checkWaits(c)
	if len(unprobed) > 0 && !s.reports(unknown, condition.ReportMissing) {
		s.in("probes").advise(condition.ReportMissing, unknown, "it is unknown whether clients can write: "+strings.Join(unprobed, "; "),
			"Probes need etcd, and this version on the servers and nodes. `redoubt server ls` and `redoubt cluster show {cluster}` show the versions.")
	}
	s.checkFirstProbes(c)
}

// checkFirstProbes reports machines that know a cluster, but do not probe it. A cluster can take any time to be created
// or recovered, and is not probed until then, so the limit runs from the first check that misses a result.
func (s subject) checkFirstProbes(c Cluster) {
	var names []string
	for _, m := range s.machines {
		if m.shouldProbe(c) && m.Vitals.Probes != nil {
			if results, listed := m.Vitals.Probes.Clusters[s.cluster]; listed && results.Endpoint.Outcome == "" && s.hadTimeToProbe(m, c) {
				names = append(names, m.Name)
			}
		}
	}
	if len(names) > 0 && !s.reports(unknown, condition.ReportMissing) {
		s.record(s.in("probes").describe(condition.ReportMissing, "it is unknown whether clients can write: the cluster has not been probed from "+enumerate(names),
			"Just after a recovery, check again in a minute. If it lasts, check that server's load and its connection to etcd, then run `redoubt server restart "+names[0]+"`."),
			[]condition.Level{{Severity: condition.Unknown, For: probe.Every}})
	}
}

func (m Machine) shouldProbe(c Cluster) bool {
	return c.hasEndpoint() && m.Up && !m.inTransition() && m.Vitals != nil && m.Status != "removing"
}

func (s subject) hadTimeToProbe(m Machine, c Cluster) bool {
	return min(m.Vitals.Probes.Running, s.now().Sub(c.Created).Abs()) > MaxAge
}

// reports tells whether the cluster or the installation already has one of some conditions.
func (s subject) reports(severity wire.Severity, codes ...string) bool {
	return slices.ContainsFunc(s.health.Conditions, func(c wire.Condition) bool {
		return (c.Cluster == s.cluster || c.Cluster == "") && c.Severity == severity && slices.Contains(codes, c.Code)
	})
}

// witnesses returns the machines with current results, and why others that should have some do not.
func (s subject) witnesses(c Cluster) (all []witness, unprobed []string) {
	for _, m := range s.machines {
		if !m.shouldProbe(c) {
			continue
		}
		report := m.Vitals.Probes
		if report == nil {
			unprobed = append(unprobed, "server "+m.Name+" runs an earlier version")
			continue
		}
		switch results, listed := report.Clusters[s.cluster]; {
		case !listed && s.hadTimeToProbe(m, c), results.Endpoint.Age > MaxAge:
			unprobed = append(unprobed, "server "+m.Name+" has no recent probe")
		case results.Endpoint.Outcome != "":
			w := witness{m.Name, m.Address, results}
			all = append(all, w)
			if r, ok := w.lasting(insight.Unknown); ok && !slices.Contains(unprobed, r.Detail) {
				unprobed = append(unprobed, r.Detail)
			}
		}
	}
	return all, unprobed
}

// lasting returns the first result with an outcome that has lasted.
func (w witness) lasting(o insight.Outcome) (probe.Result, bool) {
	results := []probe.Result{w.Endpoint}
	for _, shard := range slices.Sorted(maps.Keys(w.Primaries)) {
		results = append(results, w.Primaries[shard])
	}
	if i := slices.IndexFunc(results, func(r probe.Result) bool { return r.Outcome == o && lasts(r.Verdict) }); i >= 0 {
		return results[i], true
	}
	return probe.Result{}, false
}

// of returns the machine's verdict on a primary, or the zero value if it has probed another node.
func (w witness) of(primary Node) insight.Verdict {
	if r := w.Primaries[primary.Shard]; r.Node == primary.ID {
		return r.Verdict
	}
	return insight.Verdict{}
}

// primaryOf returns the primary of a shard that has clients.
func primaryOf(c Cluster, shard admin.ShardStatus) (Node, bool) {
	i := slices.IndexFunc(c.Nodes, func(n Node) bool { return shard.Leader != nil && n.Shard == shard.Shard && n.ID == shard.Leader.ID })
	if i < 0 || shard.Membership != nil && shard.Membership.Slots.Empty() {
		return Node{}, false
	}
	return c.Nodes[i], true
}

// verdicts returns a primary's own verdicts, or else what it has told a machine.
func verdicts(primary Node, witnesses []witness) (admits, writes insight.Verdict) {
	if v := primary.Answer.Vitals; v != nil {
		return v.Admits, v.Writes
	}
	for _, w := range witnesses {
		if v := w.of(primary); lasts(v) && !v.Outcome.OnTheWay() {
			return v, v
		}
	}
	return admits, writes
}

func (s subject) checkRefusals(c Cluster, primary Node, witnesses []witness) {
	admits, writes := verdicts(primary, witnesses)
	full := admits.Outcome == insight.MaxClients && lasts(admits)
	if v := primary.Answer.Vitals; full && v != nil && v.FilesLimitClients {
		s.reportClientsCappedByFiles(primary)
	} else if full {
		limit := "its maxclients"
		if v := primary.Answer.Vitals; v != nil {
			limit += fmt.Sprint(" of ", v.MaxClients)
		}
		s.add(condition.ClientsRefused, critical, "%s, the primary of %s, has reached %s, and refuses new clients", primary.ID, s.part, limit)
	}
	if !writes.Outcome.Fails() || !lasts(writes) {
		return
	}
	switch o, answered := writes.Outcome, primary.Answer.Vitals != nil; {
	case o == insight.MaxClients, o == insight.WritesStopped:
	case o == insight.ImportStalled, o == insight.ImportSourceLost:
		s.checkStalledImport(writes)
	case s.leftByOutage(writes):
		s.awaitProbes()
	case o == insight.OutOfMemory && answered: // see checkPrimary
	case o == insight.OutOfMemory:
		s.add(condition.MemorySpace, critical, "%s has reached its maxmemory, and rejects writes", s.part)
	case o == insight.Busy && answered && !primary.Answer.Busy: // many commands are slow, but they do end
	case primary.SlowScript.Name != "", primary.Repair.Quarantine != "":
	case o == insight.LogFull && s.reports(critical, condition.BucketUnreachable, condition.SealingStalled, condition.EtcdSpace):
	default:
		advice := withShard(condition.Of(condition.WritesRefused).Advice, c, primary.Shard)
		if strings.HasPrefix(writes.Detail, "client-output-buffer-limit") {
			advice = "Raise that parameter. A size without a unit, such as mb, is in bytes."
		}
		s.explainSilence(primary)
		s.advise(condition.WritesRefused, critical, fmt.Sprintf("%s, the primary of %s, accepts no writes: %s", primary.ID, s.part, writes.Detail), advice)
	}
}

// checkStalledImport reports an import whose importer or source is gone. Nothing opens the shard until an operator acts.
func (s subject) checkStalledImport(writes insight.Verdict) {
	if writes.For < condition.ImportGrace {
		return
	}
	const giveUp = "If the source is gone for good, `redoubt import --cluster {cluster} --end` accepts writes with the copied data, and `--cancel` without it."
	if writes.Outcome == insight.ImportSourceLost {
		s.advise(condition.WritesStopped, warning, "writes to "+s.part+" are stopped by an import that cannot reach its source, so reads may be stale",
			"The import continues when the source is back. "+giveUp)
		return
	}
	// An importer that starts again connects only once its source answers.
	s.advise(condition.WritesStopped, critical, "writes to "+s.part+" are stopped by an unfinished import, and no importer is connected",
		"To continue, check that the source is reachable, and repeat the `redoubt import` command that began it. "+giveUp)
}

// withShard completes the advice to fail over, which a sharded cluster refuses without a shard.
func withShard(advice string, c Cluster, shard int) string {
	const command = "redoubt failover --cluster {cluster}"
	if len(c.Live.Shards) < 2 {
		return advice
	}
	return strings.Replace(advice, command, fmt.Sprint(command, " --shard ", shard), 1)
}

// explainSilence withdraws the condition that a node's report is missing, once the cause is known.
func (s subject) explainSilence(n Node) {
	s.health.Conditions = slices.DeleteFunc(s.health.Conditions, func(c wire.Condition) bool {
		return c.Code == condition.ReportMissing && c.Cluster == s.cluster && c.Part == n.ID
	})
}

// checkReachable returns false if no machine is known to reach a primary that has failed a probe.
// Sidecars and cluster clients connect to the primary themselves, so its own machine does not count against two others,
// or against the only other one that is left.
func (s subject) checkReachable(c Cluster, primary Node, witnesses []witness) bool {
	host, _, _ := net.SplitHostPort(primary.Address) // a malformed one is no machine's
	who := "no server"
	sharedAddress := len(witnesses) > 1 && witnesses[0].address == witnesses[1].address // servers on one computer
	var longest probe.Result
	var reached []time.Duration // how long ago
	for _, w := range witnesses {
		switch r := w.Primaries[primary.Shard]; {
		case r.Node != primary.ID || r.Outcome == "":
		case r.Outcome == insight.Down:
			if r.For >= longest.For {
				longest = r
			}
		case w.address == host && !sharedAddress && (len(witnesses) > 2 || s.onlyTwoAreLeft()):
			who = "no other server"
		default:
			reached = append(reached, r.Age)
		}
	}
	switch {
	case longest.Outcome == "":
		return true
	case len(reached) > 0: // a success from before the failure began does not say whose fault that is
		return slices.Min(reached) <= longest.Age+longest.For
	case lasts(longest.Verdict):
		s.explainSilence(primary)
		s.advise(condition.PrimaryUnreachable, critical, fmt.Sprintf("%s reaches %s, the primary of %s: %s", who, primary.ID, s.part, longest.Detail),
			withShard(condition.Of(condition.PrimaryUnreachable).Advice, c, primary.Shard))
	}
	return false
}

// checkServedCertificates reports the first certificate that clients reject. One machine alone that disputes its dates
// has a wrong clock.
func (s subject) checkServedCertificates(witnesses []witness) {
	disputes := 0
	for _, w := range witnesses {
		r, invalid := w.lasting(insight.Certificate)
		if dates, ok := w.lasting(insight.CertificateDates); ok && !invalid {
			disputes++
			r, invalid = dates, 2*disputes > len(witnesses)
		}
		if invalid && !s.reports(critical, condition.CertificateInvalid, condition.CertificateExpiring) {
			of := "the endpoint on " + w.name
			if r.Verdict != w.Endpoint.Verdict {
				of = r.Node
			}
			s.in("served certificates").add(condition.CertificateInvalid, critical, "clients reject the certificate of %s: %s", of, r.Detail)
		}
	}
}

// fault returns why clients fail at this machine in particular, or the zero value.
func (w witness) fault(c Cluster, serving map[int]Node) insight.Verdict {
	clusterMode := c.Spec.ClusterMode == spec.ModeEnabled
	switch r := w.Endpoint; r.Outcome {
	case insight.Down:
		return r.Verdict
	case insight.RelayFull:
		r.Detail = "its relay has reached its limit of clients"
		return r.Verdict
	case insight.Unreachable, insight.NoPrimary:
		// A result about a former primary is outdated, unless it lasts: then the machine is cut off from etcd too.
		if len(serving) > 0 && (clusterMode || r.Node == serving[0].ID || r.Node != "" && r.For > 2*condition.RefusalGrace) {
			return r.Verdict
		}
	}
	for _, shard := range slices.Sorted(maps.Keys(serving)) {
		if v := w.of(serving[shard]); clusterMode && v.Outcome == insight.Down {
			v.Detail = fmt.Sprintf("it does not reach the primary of shard %d: %s", shard, v.Detail)
			return v
		}
	}
	return insight.Verdict{}
}

func (s subject) checkEndpoints(c Cluster, serving map[int]Node, witnesses []witness) {
	severity, others := critical, ", and on every other server"
	// A machine that restarts or joins, or is too old to probe, may well serve.
	if slices.ContainsFunc(witnesses, func(w witness) bool { return w.fault(c, serving).Outcome == "" }) ||
		slices.ContainsFunc(s.machines, func(m Machine) bool { return m.inTransition() || m.Up && (m.Vitals == nil || m.Vitals.Probes == nil) }) {
		severity = warning
	}
	if severity == warning || len(witnesses) == 1 {
		others = ""
	}
	for _, w := range witnesses {
		switch v := w.fault(c, serving); {
		case !lasts(v):
		case s.leftByOutage(v):
			s.awaitProbes()
		case v.Outcome == insight.RelayFull && s.reports(critical, condition.ClientsRefused):
		case v.Outcome == insight.NoPrimary && s.reports(critical, condition.WritesRefused):
		default:
			s.machine = w.name
			s.add(condition.EndpointDown, severity, "the endpoint fails on %s%s: %s", w.name, others, v.Detail)
			s.raiseMachineState(severity)
		}
	}
}

func (c Cluster) hasEndpoint() bool {
	return c.Status.PrimaryPort != 0 || c.Spec.ClusterMode == spec.ModeEnabled && c.Status.ClusterEndpoint.Port != 0
}

// checkMissingEndpoint reports the machines that keep a new cluster from getting an endpoint, which no probe can see.
func (s subject) checkMissingEndpoint(c Cluster) {
	for _, m := range s.machines {
		if h, ok := s.hosts[m.Name]; ok && h.FirstEndpointPort == 0 && !c.hasEndpoint() && m.Up && !m.inTransition() && m.Problem == "" {
			s.machine = m.Name
			s.add(condition.EndpointDown, warning, "the endpoint fails on %s: %s", m.Name, probe.NoRelay(s.cluster))
			s.raiseMachineState(warning)
		}
	}
}

// raiseMachineState accounts for a condition that is added after its machine has been checked.
func (s subject) raiseMachineState(to wire.Severity) {
	for i, m := range s.health.Machines {
		if m.Name == s.machine && to.Compare(m.State) > 0 {
			s.health.Machines[i].State = to
		}
	}
}

// checkFailureRates reports the process with the highest rate. A relay and its node count the same refusals.
func (s subject) checkFailureRates(c Cluster, witnesses []witness) {
	where, highest := "", 0.0
	for _, n := range c.Nodes {
		if v := n.Answer.Vitals; v != nil && v.FailuresPerMinute > highest {
			where, highest = n.ID, v.FailuresPerMinute
		}
	}
	for _, w := range witnesses {
		if w.FailuresPerMinute > highest {
			where, highest = "the relay on "+w.name, w.FailuresPerMinute
		}
	}
	if highest >= condition.FailuresPerMinute && !s.reports(critical, condition.ClientsRefused, condition.CertificateInvalid, condition.NoPrimary, condition.PrimaryUnreachable) {
		s.add(condition.ConnectionsFailing, warning, "%s refuses or cuts off %.0f connections a minute", where, highest)
	}
}

// checkDroppedReplies looks at replicas too, because one may have been the primary at that time.
func (s subject) checkDroppedReplies(c Cluster) {
	for _, n := range c.Nodes {
		v := n.Answer.Vitals
		if v == nil || v.DroppedWrites == 0 || v.SinceDroppedWrite >= condition.DroppedReplyShown {
			continue
		}
		s.in(n.ID).add(condition.RepliesDropped, warning, "%s has closed a connection at a limit before it had the reply to a write (%d since the node started)", n.ID, v.DroppedWrites)
	}
	for _, p := range c.Processes {
		s, exit := s.in(p.Node), p.Status.LastExit
		if why := exit.DroppedReplies(); why != "" && s.now().Sub(exit.At) < condition.DroppedReplyShown && !s.found(condition.RepliesDropped) {
			s.add(condition.RepliesDropped, warning, "%s %s", p.Node, why)
		}
	}
}

// checkWaits reports each budget on its own, because each has another remedy. Readers wait on replicas too.
func (s subject) checkWaits(c Cluster) {
	for _, n := range c.Nodes {
		if n.Answer.Vitals == nil {
			continue
		}
		waits := n.Answer.Vitals.LongestWaits
		for _, name := range slices.Sorted(maps.Keys(waits)) {
			if waits[name] < condition.LongWait {
				continue
			}
			budget, _ := condition.BudgetOf(name)
			message := fmt.Sprintf("a client of %s has waited %.1f s for %s (%s)", n.ID, waits[name].Seconds(), budget.WaitsFor, name)
			s.in(n.ID+" "+name).advise(condition.ClientsWaiting, warning, message, budget.Advice)
		}
	}
}
