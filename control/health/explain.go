package health

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/control/health/condition"
	"github.com/redoubtdb/redoubt/control/wire"
)

// Check is a condition, or else something that was checked and is in order. That has the severity ok and no code.
type Check struct {
	wire.Condition
	Area     condition.Area
	Examined bool // its facts are those of an Examination
}

// Explain is Derive for `redoubt doctor`: it applies the same rules, and also lists the checks that have passed.
func Explain(f Facts) (checks []Check) {
	h := derive(f, &checks)
	return slices.DeleteFunc(checks, func(c Check) bool { // a later rule may have withdrawn it
		return c.Code != "" && !slices.ContainsFunc(h.Conditions, func(kept wire.Condition) bool { return same(kept, c.Condition) })
	})
}

// explanation is the part of a subject that only Explain needs.
type explanation struct {
	checks   *[]Check       // nil in Derive
	area     condition.Area // if empty, that of the condition's row
	prefix   string         // of each message
	examined bool
	terse    bool // checks that pass are not listed
}

func (s subject) under(area condition.Area) subject {
	s.area = area
	return s
}

func (s subject) explain(c wire.Condition) {
	if s.checks != nil {
		c.Message = s.prefix + c.Message
		*s.checks = append(*s.checks, Check{c, cmp.Or(s.area, condition.Of(c.Code).Area), s.examined})
	}
}

// unchecked reports what could not be seen.
func (s subject) unchecked(what, advice string) {
	s.advise(condition.ReportMissing, unknown, what, advice)
}

// suggest lists a check that has passed, with an optional improvement.
func (s subject) suggest(message, advice string) {
	if !s.terse {
		s.explain(wire.Condition{Severity: wire.SeverityOK, Cluster: s.cluster, Message: message, Advice: advice})
	}
}

func (s subject) pass(format string, args ...any) { s.suggest(fmt.Sprintf(format, args...), "") }

// count returns how many conditions were found so far, including those that have not lasted long enough.
func (s subject) count() int { return len(s.health.Conditions) + len(s.health.Pending) }

// passSince is pass, unless something was found since count returned before.
func (s subject) passSince(before int, format string, args ...any) {
	if s.count() == before {
		s.pass(format, args...)
	}
}

func (s subject) matcher(codes ...string) func(wire.Condition) bool {
	return func(c wire.Condition) bool {
		return c.Cluster == s.cluster && c.Part == s.part && slices.Contains(codes, c.Code)
	}
}

// found reports whether the subject has one of some conditions, even if only briefly so far.
func (s subject) found(codes ...string) bool {
	return slices.ContainsFunc(slices.Concat(s.health.Conditions, s.health.Pending), s.matcher(codes...))
}

// restate lists a condition of the subject again, if it has it, with its effect in another area.
func (s subject) restate(code, message string) {
	for _, c := range s.health.Where(s.matcher(code)) {
		c.Message = message
		s.explain(c)
	}
}

func roughly(d time.Duration) string {
	if d >= 2*day {
		return fmt.Sprintf("%d days", d/day)
	}
	return d.Round(time.Second).String()
}
