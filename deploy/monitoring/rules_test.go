// Package monitoring holds the alert rules and the dashboard. Its tests inject faults into a cluster, and
// check them in a real Prometheus, along with `redoubt doctor` and the JSON logs.
package monitoring

import (
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/internal/test/testenv"
)

const (
	// manual is the page that lists every metric.
	manual = "../../docs/reference/metrics.md"
	// alertsPage is the page with a section for each alert, relative to the repository's root.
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

func TestEveryAlertNamesItsRunbook(t *testing.T) {
	page := read(t, "../../"+alertsPage)
	rules := strings.Split(read(t, "alerts.yml"), "- alert: ")[1:]
	if len(rules) == 0 {
		t.Fatal("alerts.yml has no alerts")
	}
	for _, rule := range rules {
		name, _, _ := strings.Cut(rule, "\n")
		if want := "runbook: " + alertsPage + "#" + strings.ToLower(name) + "\n"; !strings.Contains(rule, want) {
			t.Errorf("%s lacks the annotation %s", name, want)
		}
		if !strings.Contains(page, "\n### "+name+"\n") {
			t.Errorf("%s has no section %s", alertsPage, name)
		}
	}
}
