// Package doctor diagnoses a deployment and suggests fixes.
//
// It decides nothing. Examine adds what it observes in etcd, object storage, the nodes and this machine to the facts of
// package health, and turns that package's result into findings. What could not be observed is never assumed to be
// healthy: it is Unchecked.
package doctor

import (
	"cmp"
	"slices"

	"github.com/redoubtdb/redoubt/control/health"
	"github.com/redoubtdb/redoubt/control/health/condition"
	"github.com/redoubtdb/redoubt/control/wire"
)

// Level is how much a finding matters.
type Level string

// The levels, as scripts read them.
const (
	OK        Level = "ok"
	Unchecked Level = "unchecked" // it could not be seen from here
	Warning   Level = "warning"   // it works, with less margin than it should have
	Problem   Level = "problem"   // it does not work, or data is at risk
)

var levels = map[wire.Severity]Level{wire.SeverityOK: OK, wire.SeverityUnknown: Unchecked, wire.SeverityWarning: Warning, wire.SeverityCritical: Problem}

// areas is the order of a report, with what others depend on first.
var areas = []condition.Area{
	condition.AreaMachines, condition.AreaEtcd, condition.AreaStore, condition.AreaNodes, condition.AreaShards, condition.AreaLog,
	condition.AreaSnapshots, condition.AreaLimits, condition.AreaDisks, condition.AreaClocks, condition.AreaCertificates,
}

// Finding is one result.
type Finding struct {
	Level Level          `json:"level"`
	Area  condition.Area `json:"area"`
	Text  string         `json:"text"`
	Do    string         `json:"do,omitempty"` // empty only when it is OK
	// Code and Runbook are those of the condition, and are empty only when it is OK.
	Code    string `json:"code,omitempty"`
	Runbook string `json:"runbook,omitempty"`
	// Cluster is set by ExamineInstallation, unless the finding concerns all clusters.
	Cluster string `json:"cluster,omitempty"`
}

// Report collects findings.
type Report []Finding

// Count is how many findings have a level.
func (r Report) Count(level Level) (n int) {
	for _, f := range r {
		if f.Level == level {
			n++
		}
	}
	return n
}

// seenTwice are the conditions whose facts the servers or the control plane report, and that an examination finds again.
var seenTwice = []string{
	condition.NoQuorum, condition.NotRedundant, condition.VoterDown, condition.EtcdSpace, condition.QuotaTooSmall,
	condition.BucketUnreachable, condition.BackupOld, condition.ClockSkew,
}

// reportOf sorts the checks by area, and leaves out repetitions.
func reportOf(checks []health.Check) (r Report) {
	for _, c := range checks {
		repeats := c.Examined && slices.Contains(seenTwice, c.Code) && slices.ContainsFunc(checks, func(other health.Check) bool {
			return !other.Examined && other.Code == c.Code && other.Cluster == c.Cluster && other.Severity.Compare(c.Severity) >= 0
		})
		if !repeats {
			r = append(r, Finding{Level: levels[c.Severity], Area: c.Area, Text: c.Message, Do: c.Advice, Code: c.Code, Runbook: c.Runbook, Cluster: c.Cluster})
		}
	}
	slices.SortStableFunc(r, func(a, b Finding) int { return cmp.Compare(slices.Index(areas, a.Area), slices.Index(areas, b.Area)) })
	return r
}
