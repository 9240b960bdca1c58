package health

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/base/bytesize"
	"github.com/redoubtdb/redoubt/internal/storage/verdict"
	"github.com/redoubtdb/redoubt/internal/telemetry/condition"
)

const (
	unknown  = wire.SeverityUnknown
	warning  = wire.SeverityWarning
	critical = wire.SeverityCritical

	day = 24 * time.Hour
)

// Derive returns the health that follows from the facts.
func Derive(f Facts) wire.Health {
	h := wire.Health{Checked: f.Now.UTC(), Conditions: []wire.Condition{}, Machines: []wire.MachineHealth{}, Clusters: []wire.ClusterHealth{}}
	all := subject{health: &h}
	if f.Installation != nil {
		all.checkInstallation(*f.Installation, f.Fleet)
	}
	switch {
	case f.Fleet == nil:
	case f.Fleet.Err != nil:
		all.in("clusters").add(condition.ReportMissing, unknown, "the clusters cannot be read from etcd: %v", f.Fleet.Err)
	default:
		all.checkControlPlane(f.Fleet)
		for _, c := range f.Fleet.Clusters {
			subject{health: &h, cluster: c.Spec.Name}.checkCluster(c)
		}
	}
	identity := func(c wire.Condition) [4]string { return [...]string{c.Code, c.Cluster, c.Machine, c.Part} }
	since := map[[4]string]time.Time{}
	for _, c := range f.Previous {
		since[identity(c)] = c.Since
	}
	for i, c := range h.Conditions {
		h.Conditions[i].Since = cmp.Or(since[identity(c)], h.Checked)
	}
	slices.SortStableFunc(h.Conditions, func(a, b wire.Condition) int { return b.Severity.Compare(a.Severity) })
	h.State = wire.StateOf(h.Conditions)
	return h
}

// subject is what the conditions that are added through it are about.
type subject struct {
	health                 *wire.Health
	cluster, machine, part string
}

func (s subject) in(part string) subject {
	s.part = part
	return s
}

func (s subject) now() time.Time { return s.health.Checked }

// add adds a condition with the usual advice for its code.
func (s subject) add(code string, severity wire.Severity, format string, args ...any) {
	s.advise(code, severity, fmt.Sprintf(format, args...), remedies[code].advice)
}

func (s subject) advise(code string, severity wire.Severity, message, advice string) {
	s.health.Conditions = append(s.health.Conditions, wire.Condition{
		Code: code, Severity: severity, Cluster: s.cluster, Machine: s.machine, Part: s.part,
		Message: verdict.NameCluster(message, s.cluster), Advice: complete(advice, s.cluster, s.machine),
	})
}

func size(n int64) string { return bytesize.Size(n).Human() }
