package health

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/app/doctor"
	"github.com/redoubtdb/redoubt/internal/telemetry/condition"
)

var (
	severities = map[doctor.Level]wire.Severity{doctor.Unchecked: unknown, doctor.Warning: warning, doctor.Problem: critical}
	levels     = map[wire.Severity]doctor.Level{unknown: doctor.Unchecked, warning: doctor.Warning, critical: doctor.Problem}
)

// adopt runs one of the pure checks that doctor also applies to unmanaged nodes. The first finding with each code,
// which is the most severe, becomes a condition.
func (s subject) adopt(check func(*doctor.Report)) {
	var r doctor.Report
	check(&r)
	for _, f := range slices.CompactFunc(r, func(a, b doctor.Finding) bool { return a.Code == b.Code }) {
		if f.Level != doctor.OK {
			s.advise(f.Code, severities[f.Level], f.Text, f.Do)
		}
	}
}

// Findings combines the conditions with the findings of doctor's own probes. A condition replaces the findings with
// its code, unless they are more severe. The others get the advice for an installation.
func Findings(h wire.Health, probed doctor.Report) (all doctor.Report) {
	for _, c := range h.Conditions {
		all = append(all, doctor.Finding{Level: levels[c.Severity], Area: doctor.Area(condition.Of(c.Code).Area), Text: c.Message, Do: c.Advice, Code: c.Code, Cluster: c.Cluster})
	}
	for _, m := range h.Machines {
		if m.State == wire.SeverityOK {
			all.Add(doctor.OK, doctor.AreaMachines, fmt.Sprintf("%s %s is ready, reads the bucket and has valid certificates", m.Role, m.Name), "")
			for _, d := range m.Disks {
				all.Add(doctor.OK, doctor.AreaDisks, fmt.Sprintf("%s on %s has %s free", d.Path, m.Name, size(d.Free)), "")
			}
		}
	}
	for _, f := range probed {
		if !slices.ContainsFunc(h.Conditions, func(c wire.Condition) bool {
			return c.Code == f.Code && c.Cluster == f.Cluster && c.Severity.Compare(severities[f.Level]) >= 0
		}) {
			f.Do = complete(cmp.Or(condition.Of(f.Code).Advice, f.Do), f.Cluster, "that machine")
			all = append(all, f)
		}
	}
	return all.Sorted()
}
