package operator

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/control/health/condition"
	"github.com/redoubtdb/redoubt/control/wire"
)

const (
	// outageLimit is how long the application may fail before health must say so.
	outageLimit = 30 * time.Second
	// incompleteLimit replaces it for a report that lacks answers, as on an overloaded machine.
	incompleteLimit = 2 * time.Minute
	// usualTime is how long a planned change may raise nothing. One that takes longer deserves a warning.
	usualTime = 45 * time.Second
	// stall is an attempt, or a pause between two, that only a fault or an overload explains.
	stall = 3 * time.Second
	// toleratedReports is how many reports may be wrong about one outage. They are counted and not timed, so a
	// server that is starved gets more time.
	toleratedReports = 3
)

// A symptom is a part of a client's error.
type symptom string

const (
	tooManyClients symptom = "max number of clients"
	outOfMemory    symptom = "OOM "
	badCertificate symptom = "x509: "
	exporting      symptom = "EXPORTING "
	anyError       symptom = ""
)

// causes has the codes that explain each symptom. The first match applies.
var causes = []struct {
	symptom symptom
	codes   []string
}{
	{tooManyClients, []string{condition.ClientsRefused}},
	{outOfMemory, []string{condition.MemorySpace}},
	{badCertificate, []string{condition.CertificateInvalid, condition.CertificateExpiring}},
	{exporting, []string{condition.WritesStopped}},
	{anyError, []string{
		condition.NoQuorum, condition.EtcdDataLost, condition.RecoveryUnfinished, condition.EtcdUnavailable, condition.EtcdSpace,
		condition.NoPrimary, condition.SlotsUnserved, condition.PrimaryUnreachable, condition.EndpointDown, condition.WritesRefused,
		condition.SealingStalled, condition.ScriptBlocksNode, condition.NodeQuarantined,
		condition.ClientsRefused, // go-redis may report only the closed connection
	}},
}

// machineCauses explain why one machine's endpoint fails.
var machineCauses = []string{condition.EndpointDown, condition.CertificateInvalid, condition.MachineDown}

// outageCodes claim that the application fails, if they are critical.
var outageCodes = []string{
	condition.ClientsRefused, condition.WritesRefused, condition.WritesStopped, condition.MemorySpace,
	condition.EndpointDown, condition.PrimaryUnreachable, condition.NoPrimary,
}

type period struct{ from, to time.Time }

// A visit is a new connection and one write.
type visit struct {
	period
	err string // empty if it succeeded
}

// A report is a result of health. Its facts are from between Checked and received.
type report struct {
	wire.Health
	received time.Time
}

// timelines are what the application and the operator have seen of cluster shop in one region, oldest first.
type timelines struct {
	visits  map[string][]visit // by machine
	reports []report
	planned []period // of changes that must raise nothing
}

// A demand is what the application's experience requires of one report.
type demand struct {
	text string
	met  bool
}

// verdict returns the first disagreement between health and the application.
func (t timelines) verdict() error {
	misses := map[string]int{} // by demand, for as long as it is made
	for _, r := range t.reports {
		earlier := misses
		misses = map[string]int{}
		for _, d := range t.demands(r) {
			if misses[d.text] = earlier[d.text]; !d.met {
				misses[d.text]++
			}
			if misses[d.text] > toleratedReports {
				return t.disagreement(r, d.text)
			}
		}
		if raised := t.raisedByPlan(r); len(raised) > 0 {
			return t.disagreement(r, "a planned change must not raise "+raised[0].Code)
		}
	}
	return nil
}

func (t timelines) demands(r report) (all []demand) {
	var failing, codes []string
	visited, working, excused := 0, 0, map[string]bool{}
	for name, visits := range t.visits {
		if len(during(visits, r.last(outageLimit))) == 0 {
			continue
		}
		visited++
		if throughout(visits, r.last(showWithin), succeeded) {
			working++
		}
		if throughout(visits, r.last(outageLimit), failed) {
			failing = append(failing, name)
			excused[name] = r.incomplete() && !throughout(visits, r.last(incompleteLimit), failed)
			for _, v := range during(visits, r.last(outageLimit)) {
				codes = append(codes, causesOf(v.err)...)
			}
		}
	}
	slices.Sort(failing)
	switch visited {
	case 0:
	case working:
		all = append(all, demand{"the application works, so health must report no outage", !r.critical(outageCodes)})
	case len(failing):
		met := r.critical(codes) || slices.ContainsFunc(failing, func(name string) bool { return excused[name] })
		all = append(all, demand{"the application cannot write, so health must be critical and name the cause", met})
	default:
		for _, name := range failing {
			// An outage of the whole cluster covers each machine, and lets a client through now and then.
			all = append(all, demand{"the endpoint of " + name + " fails, so health must name it", r.names(name) || r.critical(codes) || excused[name]})
		}
	}
	return all
}

// raisedByPlan returns the new conditions in a report from the usual time of a planned change. After a stall, they may
// be true.
func (t timelines) raisedByPlan(r report) []wire.Condition {
	for _, p := range t.planned {
		if r.Checked.Before(p.from) || r.received.After(p.to) || r.received.Sub(p.from) > usualTime {
			continue
		}
		for _, visits := range t.visits {
			since := period{p.from, r.received}
			if len(during(visits, since)) > 0 && !throughout(visits, since, prompt) {
				return nil
			}
		}
		return r.Where(func(c wire.Condition) bool { return c.Severity != wire.SeverityUnknown && c.Since.After(p.from) })
	}
	return nil
}

func (t timelines) disagreement(r report, demand string) error {
	var seen []string
	for name, visits := range t.visits {
		if visits = during(visits, r.last(outageLimit)); len(visits) > 0 && failed(visits[len(visits)-1]) {
			seen = append(seen, fmt.Sprintf("\nthe client of %s: %s", name, visits[len(visits)-1].err))
		}
	}
	slices.Sort(seen)
	return fmt.Errorf("%s, but at %s it is %s%s%s", demand, r.Checked.UTC().Format(time.TimeOnly), r.State, list(r.Conditions), strings.Join(seen, ""))
}

func causesOf(err string) []string {
	for _, c := range causes {
		if strings.Contains(err, string(c.symptom)) {
			return c.codes
		}
	}
	return nil
}

func failed(v visit) bool    { return v.err != "" }
func succeeded(v visit) bool { return v.err == "" }
func prompt(v visit) bool    { return v.to.Sub(v.from) <= stall }

// during returns the visits that overlap a period, and those within a pause of it.
func during(visits []visit, p period) []visit {
	first, _ := slices.BinarySearchFunc(visits, p.from.Add(-visitEvery), func(v visit, at time.Time) int { return v.to.Compare(at) })
	end, _ := slices.BinarySearchFunc(visits, p.to.Add(stall), func(v visit, at time.Time) int { return v.from.Compare(at) })
	return visits[first:max(first, end)]
}

// throughout reports whether visits of one kind cover a period. A gap means that the application itself was starved
// or stopped, and proves nothing.
func throughout(visits []visit, p period, kind func(visit) bool) bool {
	covered := p.from
	for _, v := range during(visits, p) {
		if !kind(v) || v.from.Sub(covered) > stall {
			return false
		}
		if covered = v.to; !covered.Before(p.to) {
			return true
		}
	}
	return false
}

// last returns the time of a report's facts, and some before.
func (r report) last(d time.Duration) period { return period{r.Checked.Add(-d), r.received} }

func (r report) incomplete() bool {
	return slices.ContainsFunc(r.Conditions, func(c wire.Condition) bool { return c.Code == condition.ReportMissing })
}

func (r report) critical(codes []string) bool {
	return r.State == wire.SeverityCritical && slices.ContainsFunc(r.Conditions, func(c wire.Condition) bool {
		return concernsShop(c) && c.Severity == wire.SeverityCritical && slices.Contains(codes, c.Code)
	})
}

func (r report) names(machine string) bool {
	return slices.ContainsFunc(r.Conditions, func(c wire.Condition) bool {
		return concernsShop(c) && c.Machine == machine && slices.Contains(machineCauses, c.Code)
	})
}

func concernsShop(c wire.Condition) bool { return c.Cluster == "" || c.Cluster == "shop" }
