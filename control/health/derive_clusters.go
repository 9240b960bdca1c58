package health

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/control/health/condition"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/telemetry/insight"
	"github.com/redoubtdb/redoubt/jobs/admin"
	"github.com/redoubtdb/redoubt/region/pairing/fitness"
)

func (s subject) checkCluster(c Cluster) {
	before := len(s.health.Conditions)
	switch {
	case !c.ShouldServe() && c.Examination == nil:
	case c.unmirrored():
		s.reportUnmirrored(c)
	case c.Err != nil:
		s.add(condition.ReportMissing, unknown, "the cluster cannot be read from etcd: %v", c.Err)
	default:
		if slots := c.Live.Unowned; !slots.Empty() {
			s.add(condition.SlotsUnserved, critical, "%d slots have no owner: %s", slots.Len(), slots)
		}
		for _, shard := range c.Live.Shards {
			s.in(fmt.Sprint("shard ", shard.Shard)).checkShard(c, shard)
		}
		s.checkScrubs(c)
		s.checkLifecycleRules(c)
		s.checkBackups(c)
		s.checkSnapshotTimes(c)
		s.checkRollback(c)
		s.checkMirrors(c)
		s.checkCertificates(c)
		s.checkLogins(c)
		s.checkTokenLogins(c)
		s.checkPath(c)
		s.checkOpenFiles(c)
	}
	switch {
	case c.Status.Reason == "" || c.unmirrored():
	case c.Status.Status == spec.CreateFailed && !c.Deleting:
		s.advise(condition.ChangeBlocked, warning, c.Status.Reason, "The creation has failed, and does not continue by itself. Fix the cause, run `redoubt cluster delete {cluster} --wait`, and create the cluster again.")
	default:
		s.add(condition.ChangeBlocked, warning, "%s", c.Status.Reason)
	}
	s.checkStatus(c)
	s.checkExaminedCluster(c)
	state, status := wire.StateOf(s.health.Conditions[before:]), cmp.Or(c.Status.Status, spec.Creating)
	if state == wire.SeverityOK && !c.ShouldServe() {
		state = unknown
	}
	if c.Deleting {
		status = spec.Deleting
	}
	s.health.Clusters = append(s.health.Clusters, wire.ClusterHealth{Name: s.cluster, State: state, Status: string(status)})
}

func (s subject) checkShard(c Cluster, shard admin.ShardStatus) {
	var primary *Node
	var serving []string
	replicas := 0
	nodes := slices.DeleteFunc(slices.Clone(c.Nodes), func(n Node) bool { return n.Shard != shard.Shard })
	for _, n := range nodes {
		if shard.Leader != nil && n.ID == shard.Leader.ID {
			primary, serving = &n, append(serving, n.ID)
		} else if n.Role == "replica" && n.Repair.Quarantine == "" {
			replicas, serving = replicas+1, append(serving, n.ID)
		}
	}
	if c.leavesOut(shard.Shard) {
		s = s.under(condition.AreaShards)
	}
	switch m := shard.Membership; {
	case shard.EtcdError != "":
		s.add(condition.EtcdUnavailable, critical, "etcd %s, which holds %s, is unavailable: %s", shard.Etcd, s.part, shard.EtcdError)
	case m != nil && m.Slots.Empty(): // a resharding is adding or removing it
	case shard.Leader == nil && len(c.NeedsRecovery) > 0:
		s.advise(condition.NoPrimary, critical, s.part+" has no primary", "Recover the cluster first.")
	case shard.Leader == nil:
		s.add(condition.NoPrimary, critical, "%s has no primary%s", s.part, c.unregistered(shard.Shard))
	case m != nil && m.Recovering:
		s.add(condition.SlotsUnserved, critical, "%s holds requests until all other shards have acknowledged its recovery", s.part)
	case primary == nil:
		s.add(condition.ReportMissing, unknown, "the primary %s is not registered", shard.Leader.ID)
	case replicas+c.expectedNodes(shard.Shard, serving, s.now()) < c.Spec.NumReplicasPerShard:
		s.add(condition.ReplicaMissing, warning, "%s has %d of %s", s.part, replicas, countReplicas(c.Spec.NumReplicasPerShard))
	case replicas == 0 && (c.Unmanaged || c.Examination != nil):
		s.add(condition.ReplicaMissing, warning, "%s has no replica to fail over to", s.part)
	}
	if c.leavesOut(shard.Shard) {
		return
	}
	if primary != nil {
		s.checkPrimaryClock(*primary)
	}
	if primary != nil && primary.Answer.Vitals != nil {
		s.checkPrimary(primary.Answer.Report, shard)
		s.checkLogRefreshed(c, *primary)
	}
	for _, n := range nodes {
		s.in(n.ID).checkNode(c, n)
		s.in(n.ID).checkBucketAccess(n, shard)
		if primary == nil || n.ID != primary.ID { // the probes report a filtered primary
			s.in(n.ID).checkReplicaPorts(c, n)
		}
	}
	s.checkVerification(shard)
	s.checkGap(shard)
}

func (s subject) checkPrimary(r insight.Report, shard admin.ShardStatus) {
	v := r.Vitals
	if v.MissingEntries > 0 {
		s.add(condition.LogIncomplete, critical, "the bucket has lost %d entries of the log of %s, so no node could restart", v.MissingEntries, s.part)
	}
	if uploadOverdue(r, shard) > condition.SealingGrace {
		s.add(condition.SealingStalled, critical, "the log of %s is not reaching the bucket; writes stop when its head of %s has grown to %s", s.part, size(v.HeadBytes), size(r.HeadLimit))
	} else if v.HeadBytes > r.HeadLimit/100*condition.HeadUsedPercent {
		severity := critical
		if s.past.pending == nil { // a single check cannot tell a burst from a backlog
			severity = warning
		}
		s.add(condition.HeadFilling, severity, "the log head of %s uses %s of its limit of %s", s.part, size(v.HeadBytes), size(r.HeadLimit))
	}
	switch {
	case v.Writes.Outcome == insight.OutOfMemory:
		s.add(condition.MemorySpace, critical, "%s has reached its maxmemory of %s, and rejects writes: its policy %s can evict no key", s.part, size(r.MaxMemory), v.Policy)
	case v.Policy != "noeviction" || r.MaxMemory == 0:
	case v.DataBytes >= r.MaxMemory:
		s.add(condition.MemorySpace, critical, "%s has reached its maxmemory of %s, and rejects writes", s.part, size(r.MaxMemory))
	case v.DataBytes > r.MaxMemory/100*condition.MemoryUsedPercent:
		s.add(condition.MemorySpace, warning, "%s uses %s of its maxmemory of %s", s.part, size(v.DataBytes), size(r.MaxMemory))
	}
}

// headAge returns for how long a primary has run with entries in its log head. In a long gap between two samples, the
// process was frozen, and could not try to upload.
func headAge(samples []insight.Sample) (age time.Duration) {
	const longestGap = 20 * time.Second
	for i := len(samples) - 1; i > 0 && samples[i].HeadBytes > 0 && samples[i-1].HeadBytes > 0; i-- {
		if gap := time.Duration(samples[i].Time-samples[i-1].Time) * time.Millisecond; gap <= longestGap {
			age += gap
		}
	}
	return age
}

// unregistered returns a clause for each node of a shard whose process exists although etcd does not list it.
func (c Cluster) unregistered(shard int) string {
	var clauses []string
	for _, p := range c.Processes {
		if p.Shard == shard && p.AgentUp && p.Status.PID != 0 && !slices.ContainsFunc(c.Nodes, func(n Node) bool { return n.ID == p.Node }) {
			clauses = append(clauses, fmt.Sprintf("; %s (process %d on %s) is starting, frozen or cut off from etcd", p.Node, p.Status.PID, p.Machine))
		}
	}
	slices.Sort(clauses)
	return strings.Join(clauses, "")
}

func (n Node) answersAsStandby() bool {
	return n.Answer.Vitals != nil && n.Answer.Vitals.Writes.Outcome == insight.Standby
}

// checkEncryption reports a node that waits for a data key, and a primary that writes clear text despite a master key.
func (s subject) checkEncryption(c Cluster, n Node) {
	e := n.Encryption
	standby := n.answersAsStandby() || (c.Status.Region != nil && c.Status.Region.Role == spec.RoleStandby)
	clearText := n.Role == "primary" && e.Writes == 0 && !standby
	if e.Waits == "" {
		if clearText && c.Spec.KMSKeyARN != "" && e.Holds == 0 {
			s.advise(condition.EncryptionBlocked, warning, n.ID+" still logs writes in clear text, because it has no data key yet",
				"Do not write confidential data until the update that adds the key has finished. `redoubt cluster show "+s.cluster+"` shows its progress.")
		}
		return
	}

	text := fmt.Sprintf("encryption is blocked on %s: %s", n.ID, e.Waits)
	wait := "Wait until that time. The log stays encrypted with its former key."
	if clearText {
		text = fmt.Sprintf("encryption is blocked on %s, which still logs writes in clear text: %s", n.ID, e.Waits)
		wait = "Wait until that time before you write confidential data."
	}
	if strings.Contains(e.Waits, fitness.LacksKey) {
		advice := "Give the standby's nodes the same master key. The primary then continues by itself."
		if clearText && c.Spec.KMSKeyARN != "" {
			advice = fmt.Sprintf("In the standby's region, run `redoubt cluster update %s --kms-key-arn %s --wait`, with the same key as here.", s.cluster, c.Spec.KMSKeyARN)
		}
		s.advise(condition.EncryptionBlocked, warning, text, advice)
		return
	}
	if strings.Count(e.Waits, "(offline, ") > strings.Count(e.Waits, "; ") { // every node that keyring.Decide names
		s.advise(condition.EncryptionBlocked, warning, text, wait)
		return
	}
	s.add(condition.EncryptionBlocked, warning, "%s", text)
}

func (s subject) checkNode(c Cluster, n Node) {
	if what, do := admin.Quarantine(s.cluster, n.NodeInfo); what != "" {
		s.advise(condition.NodeQuarantined, critical, what, do)
	}
	// The node's answer is newer than its registration, which can lag by many seconds on a busy machine.
	writable := n.Answer.Vitals != nil && n.Answer.Vitals.Writes.Outcome == insight.Accepted
	if what, do := admin.WriteStop(s.cluster, n.WriteStop); what != "" && !writable {
		severity := critical
		if slices.ContainsFunc(c.Nodes, Node.answersAsStandby) { // it would refuse writes anyway
			severity = warning
			do = "This standby has the stop from its source, and would keep it after a switchover. Run `redoubt status` in the primary region, and follow its advice there."
		}
		s.advise(condition.WritesStopped, severity, "writes to "+n.ID+" are "+what, do)
	}
	if slow := n.SlowScript; slow.Name != "" && !writable {
		s.advise(condition.ScriptBlocksNode, critical, fmt.Sprintf("%s is blocked by %s", n.ID, slow), "Send "+slow.KillCommand()+" to "+n.Address+", which rolls back its writes.")
	}
	s.checkEncryption(c, n)
	if n.SnapshotError != "" {
		s.add(condition.BackupFailing, warning, "%s failed to create a snapshot: %s", n.ID, n.SnapshotError)
	}
	var v insight.Vitals
	planned := c.inTransition(n, s.now())
	switch a := n.Answer; {
	case planned && (a.Err != nil || a.Busy):
	case errors.Is(a.Err, ErrLogin):
		s.reportLogin(n)
	case a.Err != nil && strings.HasSuffix(a.Err.Error(), "remote error: tls: bad certificate"):
		s.add(condition.ReportMissing, unknown, "node %s has not read this check's key from etcd, perhaps because its etcd member has just failed", n.ID)
	case a.Err != nil && n.Role == "replica" && strings.Contains(a.Err.Error(), "dial tcp"):
		s.advise(condition.ReportMissing, unknown, fmt.Sprintf("node %s: %v", n.ID, a.Err),
			"If that lasts, check the network and the firewall of the node's server. Clients could not reach this replica after a failover.")
	case a.Err != nil:
		s.add(condition.ReportMissing, unknown, "node %s: %v", n.ID, a.Err)
	case a.Vitals == nil:
		s.advise(condition.ReportMissing, unknown, n.ID+" runs an earlier version, so its sealing and its limits are not checked", olderNodeAdvice(c))
	case a.Busy:
		s.add(condition.ReportMissing, unknown, "%s is busy with a slow command, so its report is old", n.ID)
	default:
		v = *a.Vitals
	}
	if v.Lag > condition.MaxReplicaLag && n.Role == "replica" && !planned {
		s.add(condition.ReplicaBehind, warning, "%s is %v behind", n.ID, v.Lag.Round(time.Second))
	}
	if v.DifferingSlots > 0 && v.SinceMoveMismatch < condition.MoveMismatchShown {
		s.add(condition.MoveMismatch, critical, "a move of %d slots was aborted, because their copy differed from the memory of %s", v.DifferingSlots, n.ID)
	}
	if v.StandbyError != "" {
		s.add(condition.StandbyStalled, warning, "%s cannot follow its bucket: %s", n.ID, v.StandbyError)
	}
}

func countReplicas(n int) string {
	if n == 1 {
		return "1 replica"
	}
	return fmt.Sprint(n, " replicas")
}
