package health

import (
	"fmt"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/control/health/condition"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/text/bytesize"
	"github.com/redoubtdb/redoubt/snapshot/verdict"
)

const (
	unknown  = wire.SeverityUnknown
	warning  = wire.SeverityWarning
	critical = wire.SeverityCritical

	day = 24 * time.Hour
)

// Derive returns the health that follows from the facts.
func Derive(f Facts) wire.Health { return derive(f, nil) }

// derive also appends to checks, unless that is nil.
func derive(f Facts, checks *[]Check) wire.Health {
	h := wire.Health{Checked: f.Now.Add(f.Installation.correction()).UTC(), Conditions: []wire.Condition{}, Pending: []wire.Condition{}, Machines: []wire.MachineHealth{}, Clusters: []wire.ClusterHealth{}}
	all := subject{health: &h, past: history{f.Previous, f.Pending}}
	all.checks, all.serverless = checks, f.Installation == nil
	all.clusters = f.clusters()
	if f.Installation != nil {
		all.machines = f.Installation.Machines
		all.noQuorum = !f.Installation.Quorum && !f.Installation.Unreported
		all.checkInstallation(*f.Installation, f.Fleet)
	}
	switch {
	case f.Fleet == nil:
	case f.Fleet.Err != nil:
		all.in("clusters").add(condition.ReportMissing, unknown, "the clusters cannot be read from etcd: %v", f.Fleet.Err)
	default:
		all.hosts = f.Fleet.Hosts
		all.checkControlPlane(f.Fleet)
		for _, c := range f.Fleet.Clusters {
			all.ofCluster(c.Spec.Name).checkCluster(c)
		}
	}
	all.unmanaged = true
	for _, c := range f.Unmanaged {
		all.ofCluster(c.Spec.Name).checkCluster(*c)
	}
	all.checkExamination(f.Examination)
	slices.SortStableFunc(h.Conditions, byUrgency)
	h.State = wire.StateOf(h.Conditions)
	// Planned work raises no condition, but a script that waits for ok must not stop the next machine yet.
	if h.State == wire.SeverityOK && slices.ContainsFunc(h.Machines, func(m wire.MachineHealth) bool { return m.State == unknown }) {
		h.State = unknown
	}
	return h
}

// subject is what the conditions that are added through it are about.
type subject struct {
	deployment
	explanation
	health                 *wire.Health
	past                   history
	cluster, machine, part string

	machines []Machine // whose probes checkPath reads
	clusters []*Cluster
	hosts    map[string]spec.Host
}

func (s subject) ofCluster(name string) subject {
	s.cluster = name
	return s
}

func (s subject) in(part string) subject {
	s.part = part
	return s
}

func (s subject) now() time.Time { return s.health.Checked }

// add adds a condition with the usual advice for its code.
func (s subject) add(code string, severity wire.Severity, format string, args ...any) {
	s.advise(code, severity, fmt.Sprintf(format, args...), condition.Of(code).Advice)
}

// advise adds a condition with advice that fits its cause.
func (s subject) advise(code string, severity wire.Severity, message, advice string) {
	levels := condition.Of(code).LevelsFrom(condition.Severity(severity))
	if levels == nil { // TestDerive rejects this, but a gap in the table must not hide a failure
		levels = []condition.Level{{Severity: condition.Severity(severity)}}
	}
	s.record(s.describe(code, message, advice), levels)
}

func (s subject) describe(code, message, advice string) wire.Condition {
	row := condition.Of(code)
	return wire.Condition{
		Code: code, Cluster: s.cluster, Machine: s.machine, Part: s.part,
		Message: verdict.NameCluster(s.summarize(message), s.cluster), Advice: s.fit(row, advice), Runbook: row.Runbook(),
	}
}

func size(n int64) string { return bytesize.Size(n).Human() }
