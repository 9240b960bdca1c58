package health

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/control/health/condition"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdhash"
	"github.com/redoubtdb/redoubt/jobs/admin"
)

// Etcd is a cluster of etcd.
type Etcd struct {
	Err       error    // why a quorum does not answer; if so, only Members is known
	Members   []Member // one for each URL of --etcd
	Voters    int      // members that etcd itself counts; 0: unknown
	Embedded  bool     // that of a dev, which has one member and its own settings
	OfServers bool     // that of `redoubt server`, whose settings are built in
	Plain     []string // URLs of other machines without TLS
	Concerns  []string // see etcdfence.Shard.Concerns
	Unseen    error    // why Concerns or Space is not known
	Hashes    error    // see etcdhash.Compare
	Space     etcdfence.Space
	HeadLimit int64         // summed over the cluster's shards
	Lease     time.Duration // that nodes ask for
	Granted   time.Duration // that etcd grants for it; 0: unknown

	// Additional is nil for the main etcd.
	Additional *admin.Etcd
}

// Member is one member of etcd.
type Member struct {
	URL     string
	Err     error // why it does not answer
	Cluster uint64
	Version string
	Alarms  []string      // and other errors that it reports
	Args    []string      // its command line; nil: unknown
	Sync    time.Duration // that 99% of its syncs stayed below during the examination; 0: unknown
}

func (e Etcd) check(s subject) {
	a := e.Additional
	if a == nil {
		e.checkFrom(s, "--etcd", "Correct --etcd on all nodes.")
		return
	}
	// The operator runs an additional etcd, also next to servers.
	s.part, s.prefix, s.serverless, s.unmanaged = "etcd "+a.Name, fmt.Sprintf("%s (%s): ", a.Name, a.ShardList()), true, true
	e.checkFrom(s, "its registration", "Correct its endpoints with `redoubt etcd add "+a.Name+" URL,URL`.")
	if a.Draining && len(a.Shards) > 0 {
		s.advise(condition.ReshardingUnfinished, warning, "it is draining, and still holds shards",
			"Keep it running until resharding has replaced them. Without a control plane, start new shards and run `redoubt reshard --drain`.")
	}
}

// checkFrom checks an etcd whose URLs come from source. correction says how to change them.
func (e Etcd) checkFrom(s subject, source, correction string) {
	differ := errors.Is(e.Hashes, etcdhash.ErrDiffer)
	if e.Hashes != nil && !differ {
		s.unchecked(fmt.Sprintf("whether the members have the same data: %v", e.Hashes), "Run doctor again. With authentication, this check needs etcd's root role.")
	}
	before := s.count()
	if differ {
		s.advise(condition.EtcdMembersDiffer, critical, e.Hashes.Error(), etcdhash.Remedy)
	}
	if e.Err != nil && e.Additional != nil {
		s.add(condition.EtcdUnavailable, critical, "etcd is unavailable: %v", e.Err)
	} else if e.Err != nil {
		s.add(condition.NoQuorum, critical, "etcd is unavailable: %v", e.Err)
	}
	up := e.checkMembers(s, correction)
	if e.Err != nil {
		return
	}
	if !e.Embedded && e.Voters > 0 {
		s.checkVoterCount(e.Voters)
	}
	if len(e.Members) < e.Voters {
		s.advise(condition.EtcdMisconfigured, warning, fmt.Sprintf("%s lists only %d of %d members", source, len(e.Members), e.Voters), "List all members, so that nodes can switch to another when one fails.")
	}
	if len(e.Plain) > 0 {
		s.advise(condition.EtcdMisconfigured, warning, "no TLS to "+strings.Join(e.Plain, ", "), "Use https:// URLs with --etcd-ca, --etcd-cert and --etcd-key.")
	}
	for _, concern := range e.Concerns {
		text, advice, _ := strings.Cut(concern, ": ")
		s.advise(condition.EtcdMisconfigured, warning, text, sentence(advice))
	}
	if e.Unseen != nil {
		s.unchecked(fmt.Sprintf("version, quota and use by other programs: %v", e.Unseen), "Run doctor again, as etcd's root user if authentication is enabled.")
	} else if len(up) > 0 {
		s.passSince(before, "%d of %d members answer, version %s, no keys from other programs found", len(up), len(e.Members), up[0].Version)
		e.checkSpace(s)
	}
	if e.Granted >= e.Lease+time.Second {
		s.advise(condition.EtcdMisconfigured, warning, fmt.Sprintf("etcd grants leases of %v instead of the requested %v, which lengthens failovers", e.Granted, e.Lease),
			"If network latency allows, start etcd with --election-timeout=500 --heartbeat-interval=50.")
	}
	for _, m := range up {
		if !e.Embedded && !e.OfServers {
			m.checkSettings(s)
		}
		m.checkDisk(s.under(condition.AreaDisks))
	}
}

// checkMembers returns those that answer.
func (e Etcd) checkMembers(s subject, correction string) (up []Member) {
	for _, m := range e.Members {
		if m.Err != nil {
			s.advise(condition.VoterDown, warning, fmt.Sprintf("%s is unreachable: %v", m.URL, m.Err), "Start that member, or check the network connection to it.")
			continue
		}
		if up = append(up, m); m.Cluster != up[0].Cluster {
			s.advise(condition.EtcdMisconfigured, critical, fmt.Sprintf("%s and %s belong to different etcd clusters", up[0].URL, m.URL), correction)
		}
		for _, alarm := range m.Alarms {
			code := condition.NoQuorum // apart from its alarms, a member reports only that it has no leader
			if strings.Contains(alarm, "CORRUPT") {
				code = condition.EtcdMembersDiffer
			}
			if !strings.Contains(alarm, "NOSPACE") { // see checkSpace
				s.advise(code, critical, m.URL+" reports: "+alarm, "Check that member's log and `etcdctl alarm list`.")
			}
		}
	}
	return up
}

func (e Etcd) checkSpace(s subject) {
	before := s.count()
	if s.checkEtcdSpace("etcd", e.Space); e.Space.Quota == 0 {
		s.advise(condition.EtcdMisconfigured, warning, "etcd does not report its quota, so nodes cannot stop writing before it is reached", "Upgrade etcd to 3.6 or later.")
	} else {
		s.checkHeadLimits(e.Space.Quota, e.HeadLimit)
	}
	s.passSince(before, "%s of a quota of %s in use", size(e.Space.InUse), size(e.Space.Quota))
}

// flag finds a flag as Go's package flag does: the last one counts. A switch may have no value.
func (m Member) flag(name string) (value string, given bool) {
	for i, arg := range m.Args {
		key, v, joined := strings.Cut(arg, "=")
		if key != "-"+name && key != "--"+name {
			continue
		}
		if value, given = v, true; !joined && i+1 < len(m.Args) && !strings.HasPrefix(m.Args[i+1], "-") {
			value = m.Args[i+1]
		}
	}
	return value, given
}

// checkSettings goes by the command line, which is all that etcd tells of its settings.
func (m Member) checkSettings(s subject) {
	before := s.count()
	if _, file := m.flag("config-file"); file {
		m.Args = nil // etcd ignores them
	}
	if v, given := m.flag("unsafe-no-fsync"); given && !slices.Contains([]string{"false", "f", "0"}, strings.ToLower(v)) {
		s.advise(condition.EtcdMisconfigured, critical, m.URL+" runs with --unsafe-no-fsync: a power failure can lose acknowledged writes", "Restart it without that flag.")
	}
	number := func(name string) (int64, bool) {
		v, _ := m.flag(name)
		n, err := strconv.ParseInt(v, 0, 64)
		return n, err == nil
	}
	if n, given := number("max-request-bytes"); given && n < condition.EtcdRequestBytes {
		s.advise(condition.EtcdMisconfigured, critical, fmt.Sprintf("%s limits requests to %s, so large log entries may be rejected", m.URL, size(n)), "Restart it without --max-request-bytes.")
	}
	advised := fmt.Sprintf("--snapshot-count=%d --snapshot-catchup-entries=%d", condition.EtcdSnapshotCount, condition.EtcdCatchUpEntries)
	count, hasCount := number("snapshot-count")
	catchUp, hasCatchUp := number("snapshot-catchup-entries")
	switch {
	case count > condition.EtcdSnapshotCount || catchUp > condition.EtcdCatchUpEntries:
		s.advise(condition.EtcdMisconfigured, warning, m.URL+" retains so many Raft entries that it may use gigabytes of memory", "Start it with "+advised+".")
	case !hasCount || !hasCatchUp:
		s.unchecked("settings of "+m.URL+": not visible on its command line", "Make sure that it runs with "+advised+"; the defaults can use gigabytes of memory.")
	}
	s.passSince(before, "the command line of %s has safe settings", m.URL)
}

func (m Member) checkDisk(s subject) {
	switch {
	case m.Sync == 0:
		s.unchecked("the disk of "+m.URL+": its metrics show no recent fsyncs or cannot be read", "Check its etcd_disk_wal_fsync_duration_seconds: the p99 should be about 10 ms or less.")
	case m.Sync > condition.ReviewedFsync:
		s.advise(condition.DiskSlow, warning, fmt.Sprintf("%s takes up to %v to fsync (p99 during this check), which adds to write latency", m.URL, m.Sync), "Give etcd a dedicated SSD.")
	default:
		s.pass("%s syncs within %v (fsync p99 during this check)", m.URL, m.Sync)
	}
}

// sentence makes one of advice that was written to follow a colon.
func sentence(advice string) string {
	if advice == "" {
		return "See docs/operating/operations.md."
	}
	return strings.ToUpper(advice[:1]) + advice[1:] + "."
}
