package runbooks

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// AwaitHealthy waits until `redoubt status` reports nothing but warnings with the tolerated codes, and all machines
// are ready. One that restarts or joins has no condition.
func AwaitHealthy(t testenv.TB, shell Shell, tolerated ...string) {
	t.Helper()
	await(t, "health is ok", func() error {
		h, err := readHealth(t, shell)
		all := h.Conditions
		if slices.ContainsFunc(all, func(c wire.Condition) bool {
			return c.Severity != wire.SeverityWarning || !slices.Contains(tolerated, c.Code)
		}) {
			return fmt.Errorf("the conditions are:%s", list(all))
		}
		return cmp.Or(err, CheckReady(h))
	})
}

// CheckReady returns an error unless all machines are ready.
func CheckReady(h wire.Health) error {
	for _, m := range h.Machines {
		if m.Status != "ready" {
			return fmt.Errorf("server %s is %s", m.Name, m.Status)
		}
	}
	return nil
}

func status(t testenv.TB, shell Shell) ([]wire.Condition, error) {
	h, err := readHealth(t, shell)
	return h.Conditions, err
}

func readHealth(t testenv.TB, shell Shell) (h wire.Health, _ error) {
	out, code := cluster.Run(t, shell("status", "--json"))
	if code != 0 || json.Unmarshal([]byte(out), &h) != nil || h.Checked.IsZero() {
		return h, fmt.Errorf("status has exited with %d:\n%s", code, out)
	}
	return h, nil
}

// findings returns doctor's problems and warnings as conditions.
func findings(t testenv.TB, shell Shell, flags []string) (all []wire.Condition, _ error) {
	var report struct {
		Cluster  string
		Findings []struct{ Level, Code, Cluster, Text, Do string }
	}
	out, code := cluster.Run(t, shell(append([]string{"doctor", "--json"}, flags...)...))
	// An error message follows a report with problems.
	if json.NewDecoder(strings.NewReader(out)).Decode(&report) != nil || len(report.Findings) == 0 {
		return nil, fmt.Errorf("doctor has exited with %d:\n%s", code, out)
	}
	severities := map[string]wire.Severity{"problem": wire.SeverityCritical, "warning": wire.SeverityWarning}
	for _, f := range report.Findings {
		if severity, found := severities[f.Level]; found {
			all = append(all, wire.Condition{Code: f.Code, Severity: severity, Cluster: cmp.Or(f.Cluster, report.Cluster), Message: f.Text, Advice: f.Do})
		}
	}
	return all, nil
}

func list(conditions []wire.Condition) (text string) {
	for _, c := range conditions {
		text += fmt.Sprintf("\n%s %s: %s", c.Severity, c.Code, c.Message)
	}
	return text
}
