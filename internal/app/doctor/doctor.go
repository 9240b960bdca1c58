// Package doctor diagnoses a deployment and suggests fixes.
//
// Examine gathers observations from etcd, object storage, the nodes and this machine; all I/O is in
// the examine files. Each kind of observation is a type whose Judge method, a pure function, turns
// it into findings. What could not be observed is never assumed to be healthy: it is Unchecked.
package doctor

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/internal/base/bytesize"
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

// Area is what a finding is about.
type Area string

// The areas, as scripts read them.
const (
	AreaMachines     Area = "machines"
	AreaEtcd         Area = "etcd"
	AreaStore        Area = "store"
	AreaNodes        Area = "nodes"
	AreaShards       Area = "shards"
	AreaLog          Area = "log"
	AreaSnapshots    Area = "snapshots"
	AreaLimits       Area = "limits"
	AreaDisks        Area = "disks"
	AreaClocks       Area = "clocks"
	AreaCertificates Area = "certificates"
)

var areas = []Area{AreaMachines, AreaEtcd, AreaStore, AreaNodes, AreaShards, AreaLog, AreaSnapshots, AreaLimits, AreaDisks, AreaClocks, AreaCertificates}

// Finding is one result.
type Finding struct {
	Level Level  `json:"level"`
	Area  Area   `json:"area"`
	Text  string `json:"text"`
	Do    string `json:"do,omitempty"` // empty only when it is OK
	// Code is set if a health condition (package condition) describes the same fault.
	Code string `json:"code,omitempty"`
	// Cluster is set by ExamineInstallation, unless the finding concerns all clusters.
	Cluster string `json:"cluster,omitempty"`
}

// Report collects findings.
type Report []Finding

// Add notes a finding that is not OK, with what to do about it.
func (r *Report) Add(level Level, area Area, text, do string) {
	r.flag("", level, area, text, do)
}

// flag is Add for a finding with a code.
func (r *Report) flag(code string, level Level, area Area, text, do string) {
	*r = append(*r, Finding{Level: level, Area: area, Text: text, Do: do, Code: code})
}

// okSince notes that all is well, unless something was found since the report had n findings.
func (r *Report) okSince(n int, area Area, format string, args ...any) {
	if len(*r) == n {
		r.ok(area, format, args...)
	}
}

func (r *Report) ok(area Area, format string, args ...any) {
	r.Add(OK, area, fmt.Sprintf(format, args...), "")
}

// Count is how many findings have a level.
func (r Report) Count(level Level) (n int) {
	for _, f := range r {
		if f.Level == level {
			n++
		}
	}
	return n
}

// Sorted is the report by area, with what others depend on first.
func (r Report) Sorted() Report {
	return slices.SortedStableFunc(slices.Values(r), func(a, b Finding) int {
		return cmp.Compare(slices.Index(areas, a.Area), slices.Index(areas, b.Area))
	})
}

const day = 24 * time.Hour

func size(n int64) string { return bytesize.Size(n).Human() }

func roughly(d time.Duration) string {
	if d >= 2*day {
		return fmt.Sprintf("%d days", d/day)
	}
	return d.Round(time.Second).String()
}
