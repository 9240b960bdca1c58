// Package monitoring holds the alert rules and the dashboard. Its tests inject faults into a cluster, and
// check them in a real Prometheus, along with `redoubt doctor` and the JSON logs.
package monitoring

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/control/health/condition"
	"github.com/redoubtdb/redoubt/test/testenv"
)

const (
	// manual is the page that lists every metric.
	manual = "../../docs/reference/metrics.md"
	// alertsPage is the page with an entry for each alert, relative to the repository's root.
	alertsPage = "docs/operating/monitoring.md"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func read(t *testing.T, path string) string {
	t.Helper()
	b, err := os.ReadFile(path)
	must(t, err)
	return string(b)
}

// matches are the different texts that a pattern finds, sorted.
func matches(pattern, text string) []string {
	return slices.Compact(slices.Sorted(slices.Values(regexp.MustCompile(pattern).FindAllString(text, -1))))
}

func TestRules(t *testing.T) {
	testenv.NeedsPrograms(t)
	t.Parallel()
	for _, args := range []string{"check rules --lint-fatal alerts.yml", "test rules testdata/alerts_test.yml"} {
		if out, err := exec.CommandContext(t.Context(), testenv.Tool(t, "promtool"), strings.Fields(args)...).CombinedOutput(); err != nil {
			t.Errorf("promtool %s: %v\n%s", args, err, out)
		}
	}
}

func TestEveryAlertIsTestedAndExplained(t *testing.T) {
	const name = `Redoubt[A-Z]\w+`
	want := matches(name, read(t, "alerts.yml"))
	for _, path := range []string{"testdata/alerts_test.yml", "../../" + alertsPage} {
		if got := matches(name, read(t, path)); len(got) == 0 || !slices.Equal(got, want) {
			t.Errorf("%s has %v, the rules have %v", path, got, want)
		}
	}
}

// Prometheus evaluates the rules on every condition, at each of its severities, as a server would export it.
func TestEveryConditionFiresAnAlertWithItsRunbook(t *testing.T) {
	testenv.NeedsPrograms(t)
	t.Parallel()
	var series, expected strings.Builder
	for _, alert := range condition.HealthAlerts() {
		fmt.Fprintf(&expected, "  - alertname: %s\n    eval_time: 2m\n    exp_alerts:\n", alert.Name)
		for _, row := range condition.Rows() {
			for _, l := range row.Levels {
				if (l.Severity == condition.Critical) != (alert.Severity == condition.Critical) {
					continue
				}
				cluster := string(l.Severity) // keeps a row's levels apart
				fmt.Fprintf(&series, "  - {series: 'redoubt_health_conditions{code=%q,severity=%q,cluster=%q}', values: 1x3}\n", row.Code, l.Severity, cluster)
				fmt.Fprintf(&expected, "    - exp_labels: {code: %s, severity: %s, cluster: %s}\n", row.Code, alert.Severity, cluster)
				fmt.Fprintf(&expected, "      exp_annotations: {summary: %q, description: %q, runbook: %q}\n", row.Code+": "+cluster+" needs attention", alert.Description, row.Runbook())
			}
		}
	}
	rules, err := filepath.Abs("alerts.yml")
	must(t, err)
	file := filepath.Join(t.TempDir(), "test.yml")
	must(t, os.WriteFile(file, fmt.Appendf(nil, "rule_files: [%q]\ntests:\n- interval: 1m\n  input_series:\n%s  alert_rule_test:\n%s", rules, &series, &expected), 0o600))
	if out, err := exec.CommandContext(t.Context(), testenv.Tool(t, "promtool"), "test", "rules", file).CombinedOutput(); err != nil {
		t.Errorf("promtool: %v\n%s", err, out)
	}
}
