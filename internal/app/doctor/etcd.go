package doctor

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/app/admin"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdhash"
	"github.com/redoubtdb/redoubt/internal/telemetry/condition"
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

// slowSync is the first bound of etcd's histogram above the 10 ms that a disk for it should keep to.
const slowSync = 16 * time.Millisecond

// Judge adds the findings on etcd and its disks.
func (e Etcd) Judge(r *Report) {
	a := e.Additional
	if a == nil {
		e.check(r, "--etcd", "Correct --etcd on all nodes.")
		return
	}
	var own Report
	e.check(&own, "its registration", "Correct its endpoints with `redoubt etcd add "+a.Name+" URL,URL`.")
	if a.Draining && len(a.Shards) > 0 {
		own.Add(Warning, AreaEtcd, "it is draining, and still holds shards",
			"Keep it running until resharding has replaced them. Without a control plane, start new shards and run `redoubt reshard --drain`.")
	}
	for _, f := range own {
		r.Add(f.Level, f.Area, fmt.Sprintf("%s (%s): %s", a.Name, a.ShardList(), f.Text), f.Do)
	}
}

// check is Judge for an etcd whose URLs come from source. correction says how to change them.
func (e Etcd) check(r *Report, source, correction string) {
	differ := errors.Is(e.Hashes, etcdhash.ErrDiffer)
	if e.Hashes != nil && !differ {
		r.Add(Unchecked, AreaEtcd, fmt.Sprintf("whether the members have the same data: %v", e.Hashes), "Run doctor again. With authentication, this check needs etcd's root role.")
	}
	before := len(*r)
	if differ {
		r.Add(Problem, AreaEtcd, e.Hashes.Error(), etcdhash.Remedy)
	}
	if e.Err != nil {
		r.flag(condition.NoQuorum, Problem, AreaEtcd, fmt.Sprintf("etcd is unavailable: %v", e.Err),
			"Check "+source+" and its certificates, and restore a quorum of members. Do not restart nodes that are still running. If most members have lost their data, see `redoubt recover --all --help`.")
	}
	up := e.judgeMembers(r, correction)
	if e.Err != nil {
		return
	}
	switch {
	case e.Embedded || e.Voters == 0:
	case e.Voters < 3:
		r.flag(condition.NotRedundant, Warning, AreaEtcd, fmt.Sprintf("etcd cannot lose a member without losing quorum: it has only %d", e.Voters), "Run three members in three availability zones.")
	case len(e.Members) < e.Voters:
		r.Add(Warning, AreaEtcd, fmt.Sprintf("%s lists only %d of %d members", source, len(e.Members), e.Voters), "List all members, so that nodes can switch to another when one fails.")
	}
	if len(e.Plain) > 0 {
		r.Add(Warning, AreaEtcd, "no TLS to "+strings.Join(e.Plain, ", "), "Use https:// URLs with --etcd-ca, --etcd-cert and --etcd-key.")
	}
	for _, concern := range e.Concerns {
		text, advice, _ := strings.Cut(concern, ": ")
		r.Add(Warning, AreaEtcd, text, sentence(advice))
	}
	if e.Unseen != nil {
		r.Add(Unchecked, AreaEtcd, fmt.Sprintf("version, quota and use by other programs: %v", e.Unseen), "Run doctor again, as etcd's root user if authentication is enabled.")
	} else if len(up) > 0 {
		r.okSince(before, AreaEtcd, "%d of %d members answer, version %s, no keys from other programs found", len(up), len(e.Members), up[0].Version)
		e.judgeSpace(r)
	}
	if e.Granted >= e.Lease+time.Second {
		r.Add(Warning, AreaEtcd, fmt.Sprintf("etcd grants leases of %v instead of the requested %v, which lengthens failovers", e.Granted, e.Lease),
			"If network latency allows, start etcd with --election-timeout=500 --heartbeat-interval=50.")
	}
	for _, m := range up {
		if !e.Embedded && !e.OfServers {
			m.judgeSettings(r)
		}
		m.judgeDisk(r)
	}
}

// judgeMembers returns those that answer.
func (e Etcd) judgeMembers(r *Report, correction string) (up []Member) {
	for _, m := range e.Members {
		if m.Err != nil {
			r.flag(condition.VoterDown, Warning, AreaEtcd, fmt.Sprintf("%s is unreachable: %v", m.URL, m.Err), "Start that member, or check the network connection to it.")
			continue
		}
		if up = append(up, m); m.Cluster != up[0].Cluster {
			r.Add(Problem, AreaEtcd, fmt.Sprintf("%s and %s belong to different etcd clusters", up[0].URL, m.URL), correction)
		}
		for _, alarm := range m.Alarms {
			if !strings.Contains(alarm, "NOSPACE") { // see judgeSpace
				r.Add(Problem, AreaEtcd, m.URL+" reports: "+alarm, "Check that member's log and `etcdctl alarm list`.")
			}
		}
	}
	return up
}

func (e Etcd) judgeSpace(r *Report) {
	s := e.Space
	use := fmt.Sprintf("%s of a quota of %s in use", size(s.InUse), size(s.Quota))
	switch {
	case s.Left(0) == 0:
		r.flag(condition.EtcdSpace, Problem, AreaEtcd, "etcd is full and writes are rejected: "+use, sentence(s.Remedy()))
	case s.Short():
		r.flag(condition.EtcdSpace, Warning, AreaEtcd, use, sentence(s.Remedy()))
	case s.Quota == 0:
		r.Add(Warning, AreaEtcd, "etcd does not report its quota, so nodes cannot stop writing before it is reached", "Upgrade etcd to 3.6 or later.")
	case s.Quota < 4*e.HeadLimit:
		r.flag(condition.QuotaTooSmall, Warning, AreaEtcd, fmt.Sprintf("the quota of %s is less than four times the head limit of %s", size(s.Quota), size(e.HeadLimit)),
			fmt.Sprintf("Start etcd with --quota-backend-bytes=%d or more, or lower --head-limit.", 4*e.HeadLimit))
	default:
		r.ok(AreaEtcd, "%s", use)
	}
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

// judgeSettings goes by the command line, which is all that etcd tells of its settings.
func (m Member) judgeSettings(r *Report) {
	before := len(*r)
	if _, file := m.flag("config-file"); file {
		m.Args = nil // etcd ignores them
	}
	if v, given := m.flag("unsafe-no-fsync"); given && !slices.Contains([]string{"false", "f", "0"}, strings.ToLower(v)) {
		r.Add(Problem, AreaEtcd, m.URL+" runs with --unsafe-no-fsync: a power failure can lose acknowledged writes", "Restart it without that flag.")
	}
	number := func(name string) (int64, bool) {
		v, _ := m.flag(name)
		n, err := strconv.ParseInt(v, 0, 64)
		return n, err == nil
	}
	const usualRequest = 1536 << 10
	if n, given := number("max-request-bytes"); given && n < usualRequest {
		r.Add(Problem, AreaEtcd, fmt.Sprintf("%s limits requests to %s, so large log entries may be rejected", m.URL, size(n)), "Restart it without --max-request-bytes.")
	}
	const advised = "--snapshot-count=1000 --snapshot-catchup-entries=500"
	count, hasCount := number("snapshot-count")
	catchUp, hasCatchUp := number("snapshot-catchup-entries")
	switch {
	case count > 1000 || catchUp > 500:
		r.Add(Warning, AreaEtcd, m.URL+" retains so many Raft entries that it may use gigabytes of memory", "Start it with "+advised+".")
	case !hasCount || !hasCatchUp:
		r.Add(Unchecked, AreaEtcd, "settings of "+m.URL+": not visible on its command line", "Make sure that it runs with "+advised+"; the defaults can use gigabytes of memory.")
	}
	r.okSince(before, AreaEtcd, "the command line of %s has safe settings", m.URL)
}

func (m Member) judgeDisk(r *Report) {
	switch {
	case m.Sync == 0:
		r.Add(Unchecked, AreaDisks, "the disk of "+m.URL+": its metrics show no recent fsyncs or cannot be read", "Check its etcd_disk_wal_fsync_duration_seconds: the p99 should be about 10 ms or less.")
	case m.Sync > slowSync:
		r.Add(Warning, AreaDisks, fmt.Sprintf("%s takes up to %v to fsync (p99 during this check), which adds to write latency", m.URL, m.Sync), "Give etcd a dedicated SSD.")
	default:
		r.ok(AreaDisks, "%s syncs within %v (fsync p99 during this check)", m.URL, m.Sync)
	}
}

// sentence makes one of advice that was written to follow a colon.
func sentence(advice string) string {
	if advice == "" {
		return "See docs/operating/operations.md."
	}
	return strings.ToUpper(advice[:1]) + advice[1:] + "."
}
