package operator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/control/wire"
)

const applicationCheck check = "health agrees with the application"

// deployApplication starts a region's application with what `cluster connection` prints, and shop's login.
func (w *world) deployApplication(r *region) {
	file := w.file("")
	endpoint := w.find(`rediss://(\S+)`, w.plainly(r.reachable(), "cluster connection shop --ca-file %s", file))
	ca, err := os.ReadFile(file)
	w.must(err)
	r.app, err = startApplication(r.name, "rediss://shop:"+w.password+"@"+endpoint, ca, w.journal)
	w.must(err)
	r.aimApplication()
}

func (r *region) stopApplication() {
	if r.app != nil {
		r.app.stop()
		r.app = nil
	}
}

// aimApplication must follow each change of the region's machines. Clients keep trying those that are off.
func (r *region) aimApplication() {
	if r.app == nil {
		return
	}
	var routes []route
	for _, m := range r.machines {
		if !m.leaving {
			routes = append(routes, route{m.Name, m.Host.Address})
		}
	}
	source := r.reachable()
	if source.off {
		source = nil
	}
	r.app.aim(routes, source)
}

// checkVerdict compares the timelines so far.
func (w *world) checkVerdict(r *region) {
	if r.app == nil {
		return
	}
	if err := r.app.timelines().verdict(); err != nil {
		w.violate(applicationCheck, "in %s, %v", r.name, err)
	}
}

// awaitTimelines waits for a condition on a region's timelines, as long as they agree.
func (w *world) awaitTimelines(r *region, what string, condition func(timelines) error) {
	w.await(applicationCheck, what, func(context.Context) error {
		err := condition(r.app.timelines())
		w.checkVerdict(r)
		return err
	})
}

// checkApplication waits until a new client of each machine has succeeded. The verdict must have had reports to compare.
func (w *world) checkApplication(since time.Time) {
	for _, r := range []*region{w.east, w.west} {
		if r.app != nil {
			w.awaitTimelines(r, "the application works in "+r.name, func(t timelines) error {
				if time.Since(t.lastReport().Checked) > outageLimit {
					return errors.New("it has no recent report of health")
				}
				return t.lastVisits(r.machines, since, succeeded)
			})
		}
	}
}

// planned runs a restart or a resize in the east, which must raise no condition. That holds only for an undisturbed
// command in a healthy installation.
func (w *world) planned(m *machine, format string, args ...any) {
	began := time.Now()
	w.do(m, format, args...)
	afterHurry := len(w.steps) > 1 && w.steps[len(w.steps)-2].modifier == hurried
	if w.east.app != nil && !afterHurry && w.modifier != cutOff && w.modifier != interrupted {
		w.east.app.notePlanned(period{began, time.Now()})
	}
}

// An outage is what a fault in the east must look like.
type outage struct {
	symptom symptom
	code    string
	only    *machine // the one whose endpoint fails, which is a warning; nil if the outage is critical
	spared  *machine // the one whose endpoint works during a critical outage; nil if all fail
}

func (o outage) shownBy(c wire.Condition) bool {
	if o.only != nil {
		return c.Code == o.code && concernsShop(c) && c.Severity == wire.SeverityWarning && c.Machine == o.only.Name
	}
	return c.Code == o.code && concernsShop(c) && c.Severity == wire.SeverityCritical
}

// awaitOutage is called right after a fault. It waits until the application suffers from it, and health shows it.
func (w *world) awaitOutage(o outage) {
	began, failing, working := time.Now(), w.east.machines, []*machine(nil)
	if o.only != nil {
		failing, working = []*machine{o.only}, o.only.others()
	} else if o.spared != nil {
		failing, working = o.spared.others(), []*machine{o.spared}
	}
	suffers := func(t timelines) error {
		hasSymptom := func(v visit) bool { return failed(v) && strings.Contains(v.err, string(o.symptom)) }
		return errors.Join(t.lastVisits(failing, began, hasSymptom), t.lastVisits(working, began, succeeded))
	}
	w.awaitTimelines(w.east, "the application fails", suffers)
	failedAt := time.Now()
	shown := func(t timelines) error {
		late := 0
		for _, r := range t.reports {
			if overlooks(r.Health, failedAt) && !slices.ContainsFunc(r.Conditions, o.shownBy) {
				late++
			}
		}
		conditions := t.lastReport().Conditions
		if late > toleratedReports {
			w.violate(conditionsCheck, "health does not show %s, but only:%s", o.code, list(conditions))
		}
		if !slices.ContainsFunc(conditions, o.shownBy) {
			return fmt.Errorf("it shows:%s", list(conditions))
		}
		return nil
	}
	w.awaitTimelines(w.east, "health shows "+o.code, shown)
	w.t.Logf("  health shows %s after %.0f s", o.code, time.Since(began).Seconds())
	if w.brief {
		return
	}
	w.awaitTimelines(w.east, "the outage has lasted", func(t timelines) error {
		if i := len(t.reports) - 1 - toleratedReports; i < 0 || t.reports[i].Checked.Sub(began) < outageLimit {
			return errors.New("the verdict needs more reports")
		}
		return errors.Join(suffers(t), shown(t))
	})
}

func (t timelines) lastReport() report {
	if len(t.reports) == 0 {
		return report{}
	}
	return t.reports[len(t.reports)-1]
}

// lastVisits returns nil if the last visit of each machine is recent, and of a kind.
func (t timelines) lastVisits(machines []*machine, since time.Time, kind func(visit) bool) error {
	for _, m := range machines {
		visits := t.visits[m.Name]
		if len(visits) == 0 || visits[len(visits)-1].from.Before(since) {
			return fmt.Errorf("the client of %s has no new result", m.Name)
		}
		if v := visits[len(visits)-1]; !kind(v) {
			return fmt.Errorf("the client of %s: %s", m.Name, cmp.Or(v.err, "ok"))
		}
	}
	return nil
}
