package condition

import (
	"slices"
	"strings"
	"time"
)

// Severity is how much a condition or an alert matters.
type Severity string

// The severities, in ascending order. Only alerts use Info, and only conditions use Unknown.
const (
	Info     Severity = "info"
	Unknown  Severity = "unknown"
	Warning  Severity = "warning"
	Critical Severity = "critical"
)

// AtLeast reports whether s is as severe as other, or more.
func (s Severity) AtLeast(other Severity) bool {
	order := []Severity{Info, Unknown, Warning, Critical}
	return slices.Index(order, s) >= slices.Index(order, other)
}

// Area is the heading under which `redoubt doctor` lists a condition.
type Area string

// The areas.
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

// Row is everything about one code. Its texts are whole sentences with commands in backquotes, in which {cluster} and
// {machine} stand for the condition's subject. All but Advice are Markdown, with links relative to docs/operating.
type Row struct {
	Code string
	Area Area
	// Levels are the severities that the health check reports, the most severe first. A row without any is
	// detected only by its alerts.
	Levels []Level
	Impact string // what the application sees
	// Advice is the line that `redoubt status` prints. It is empty if it always depends on the case.
	Advice string
	Steps  []string // for `redoubt server`
	Done   string   // the check that it is over, which continues "You are done when"
	ByHand string   // what differs for nodes run by hand, if anything
}

// Level is one severity of a condition.
type Level struct {
	Severity Severity
	// When states the threshold. Numbers in it are formatted from the constants that the health check compares with.
	When string
	// For is how long that must have lasted. Until then, the condition has the row's next level, or is not reported.
	For time.Duration
}

var table = slices.Concat(pathRows, loginRows, etcdRows, machineRows, nodeRows, storageRows, riskRows, checkRows, metricRows)

// Rows returns the whole table.
func Rows() []Row { return slices.Clone(table) }

// Of returns the row of a code, or the zero Row for a code that this version does not have.
func Of(code string) Row {
	if i := slices.IndexFunc(table, func(r Row) bool { return r.Code == code }); i >= 0 {
		return table[i]
	}
	return Row{}
}

// LevelsFrom returns the level with a severity and those below it, or nothing if the row lacks that severity.
func (r Row) LevelsFrom(s Severity) []Level {
	if i := slices.IndexFunc(r.Levels, func(l Level) bool { return l.Severity == s }); i >= 0 {
		return r.Levels[i:]
	}
	return nil
}

// Has reports whether the condition can have a severity.
func (r Row) Has(s Severity) bool { return len(r.LevelsFrom(s)) > 0 }

// RunbookPage is the page that is generated from the table, relative to the root of the repository or of a release.
const RunbookPage = "docs/operating/runbooks.md"

// Runbook returns the link to the row's section. It is empty for the zero Row.
func (r Row) Runbook() string {
	if r.Code == "" {
		return ""
	}
	return RunbookPage + "#" + strings.ToLower(r.Code)
}
