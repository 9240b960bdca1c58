package operator

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	apiclient "github.com/redoubtdb/redoubt/control/client"
	"github.com/redoubtdb/redoubt/control/health/condition"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/runbooks"
)

const conditionsCheck check = "a lasting fault shows within a minute, and clears afterwards"

const (
	showWithin = time.Minute
	// maxMisses is how many late reports in a row may overlook a fault. A process that was starved needs a moment to
	// catch up.
	maxMisses = 5
)

// health runs `redoubt status` on a machine.
func (w *world) health(m *machine) (h wire.Health, err error) {
	out, _ := cluster.Run(w, m.Command("status", "--json"))
	if err := json.Unmarshal([]byte(out), &h); err != nil {
		return h, fmt.Errorf("%s$ redoubt status --json\n%s", m.Name, out)
	}
	return h, nil
}

// overlooks reports whether a report that lacks a fault counts against the product. It does if it was made after the
// time limit, and claims to be complete. On an overloaded machine, reports say instead that answers are missing.
func overlooks(h wire.Health, fault time.Time) bool {
	return h.Checked.Sub(fault) > showWithin && !slices.ContainsFunc(h.Conditions, func(c wire.Condition) bool {
		return c.Code == condition.ReportMissing || c.Code == condition.NoQuorum
	})
}

// awaitConditions is called right after a fault. It waits until `redoubt status` on m has shown a condition that
// matches each pattern, such as "MachineDown east1", and returns them.
func (w *world) awaitConditions(m *machine, patterns ...string) (found []wire.Condition) {
	began, misses := time.Now(), 0
	w.await(conditionsCheck, fmt.Sprintf("%s shows %q", m.Name, patterns), func(context.Context) error {
		h, err := w.health(m)
		if err != nil {
			return err
		}
		patterns = slices.DeleteFunc(patterns, func(pattern string) bool {
			i := slices.IndexFunc(h.Conditions, func(c wire.Condition) bool {
				return regexp.MustCompile("^" + pattern + `\b`).MatchString(c.Code + " " + c.Machine + c.Cluster)
			})
			if i >= 0 {
				found = append(found, h.Conditions[i])
				w.t.Logf("  %s shows %s after %.0f s", m.Name, pattern, time.Since(began).Seconds())
			}
			return i >= 0
		})
		if len(patterns) == 0 {
			return nil
		}
		if misses++; !overlooks(h, began) {
			misses = 0
		} else if misses > maxMisses {
			w.violate(conditionsCheck, "%s does not show %q, but only:%s", m.Name, patterns, list(h.Conditions))
		}
		return fmt.Errorf("it shows:%s", list(h.Conditions))
	})
	return found
}

// followConditions carries out the first command in each condition's advice.
func (w *world) followConditions(m *machine, conditions []wire.Condition) {
	for _, c := range conditions {
		w.journal.Printf("following the advice on %s: %s", c.Code, c.Advice)
		command := w.find("`([^`]+)`", c.Advice)
		switch line := strings.TrimPrefix(command, "redoubt "); {
		case command == "systemctl start redoubt-server":
			for _, other := range m.others() {
				if other.Name == c.Machine && other.off {
					w.start(other)
				}
			}
		case line == "recover --all":
			w.try(m, "recover --all --yes")
		default:
			w.plainly(m, "%s", line)
		}
	}
}

// checkConditionsClear waits until `redoubt status` reports nothing.
func (w *world) checkConditionsClear() {
	for _, r := range []*region{w.east, w.west} {
		w.await(conditionsCheck, "status has no conditions in "+r.name, func(context.Context) error {
			return r.allClear(w.health(r.reachable()))
		})
	}
}

// checkPublishedHealth requires the same of the API, which is some seconds behind.
func (w *world) checkPublishedHealth() {
	for _, r := range []*region{w.east, w.west} {
		w.await(conditionsCheck, "the API has no conditions in "+r.name, func(ctx context.Context) error {
			return r.withAPI(func(api *apiclient.Client) error { return r.allClear(api.Conditions(ctx)) })
		})
	}
}

func (r *region) allClear(h wire.Health, err error) error {
	left := h.Where(func(c wire.Condition) bool { return c.Code != condition.NotRedundant || len(r.machines) > 1 })
	if shop, _ := h.OfCluster("shop"); err == nil && (len(left) > 0 || shop != wire.SeverityOK || len(h.Machines) != len(r.machines)) {
		return fmt.Errorf("%d machines, shop is %s:%s", len(h.Machines), shop, list(left))
	}
	return cmp.Or(err, runbooks.CheckReady(h))
}

func list(conditions []wire.Condition) (text string) {
	for _, c := range conditions {
		text += fmt.Sprintf("\n%s %s%s: %s", c.Code, c.Machine, c.Cluster, c.Message)
	}
	return text
}

func TestOnlyLateAndCompleteReportsOverlookAFault(t *testing.T) {
	fault := time.Now()
	for _, c := range []struct {
		after time.Duration
		code  string
		want  bool
	}{
		{showWithin, condition.NotRedundant, false},
		{showWithin + 1, condition.NotRedundant, true},
		{showWithin + 1, condition.ReportMissing, false},
		{showWithin + 1, condition.NoQuorum, false},
	} {
		if overlooks(wire.Health{Checked: fault.Add(c.after), Conditions: []wire.Condition{{Code: c.code}}}, fault) != c.want {
			t.Errorf("%+v", c)
		}
	}
}
