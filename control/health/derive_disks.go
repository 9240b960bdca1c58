package health

import (
	"fmt"
	"slices"
	"strings"

	"github.com/redoubtdb/redoubt/control/health/condition"
	"github.com/redoubtdb/redoubt/control/wire"
)

func (s subject) checkDisks(disks []wire.Disk) {
	for _, d := range disks {
		switch s := s.in(d.Path); {
		case d.Error != "":
			s.advise(condition.ReportMissing, unknown, fmt.Sprintf("the free space of %s on %s is unknown: %s", d.Path, s.machine, d.Error), "Check that disk and its mount.")
		case d.ReadOnly:
			s.add(condition.DiskReadOnly, critical, "the disk of %s on %s is read-only", d.Path, s.machine)
		case isFull(d):
			s.add(condition.DiskSpace, critical, "the disk of %s on %s is full: %s free", d.Path, s.machine, size(d.Free))
		case d.Free < max(condition.DiskLow, min(d.Total/100*condition.DiskLowPercent, condition.DiskAmple)):
			s.add(condition.DiskSpace, warning, "the disk of %s on %s has only %s of %s free", d.Path, s.machine, size(d.Free), size(d.Total))
		}
	}
}

func isFull(d wire.Disk) bool { return d.Error == "" && d.Free < condition.DiskFull }

func isReadOnly(d wire.Disk) bool { return d.ReadOnly }

// disksOf returns the current measurements of a machine's disks, if there are any.
func (in Installation) disksOf(m Machine) []wire.Disk {
	switch {
	case !m.Up && m.Name == in.SeenFrom:
		return in.LocalDisks
	case m.Up && m.Vitals != nil && m.Vitals.Age <= MaxAge:
		return m.Vitals.Disks
	}
	return nil
}

// describeUnwritableVoters returns the faults of disks that stop etcd's members, and the advice for a quorum that is
// lost that way. Both are empty if there are none.
func (in Installation) describeUnwritableVoters() (faults, advice string) {
	var clauses, names []string
	for _, m := range in.Machines {
		switch disks := in.disksOf(m); {
		case !m.Voter:
			continue
		case slices.ContainsFunc(disks, isReadOnly):
			clauses = append(clauses, "the disk of "+m.Name+" is read-only")
		case slices.ContainsFunc(disks, isFull):
			clauses = append(clauses, "the disk of "+m.Name+" is full")
		default:
			continue
		}
		names = append(names, m.Name)
	}
	if len(names) == 0 {
		return "", ""
	}
	return strings.Join(clauses, "; "), "Leave the nodes running. etcd cannot write on " + enumerate(names) +
		", so fix the disk there first. Then start any server that is down."
}

// byUrgency puts the most severe conditions first, and among those a disk that takes no writes before its effects.
func byUrgency(a, b wire.Condition) int {
	isCause := func(c wire.Condition) bool {
		return c.Severity == critical && (c.Code == condition.DiskSpace || c.Code == condition.DiskReadOnly)
	}
	switch {
	case isCause(a) == isCause(b):
		return b.Severity.Compare(a.Severity)
	case isCause(a):
		return -1
	}
	return 1
}
