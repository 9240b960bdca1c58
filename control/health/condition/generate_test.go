package condition

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"
)

const (
	root       = "../../../"
	rulesFile  = "deploy/monitoring/alerts.yml"
	guidePage  = "docs/operating/monitoring.md"
	regenerate = "go test ./control/health/condition -update"
	generated  = "Generated from the table of conditions: " + regenerate
	// pageMarker precedes the generated part of a page.
	pageMarker = "<!-- " + generated + " -->\n"
)

var update = flag.Bool("update", false, "rewrite the alerts and the runbooks")

func read(t *testing.T, path string) string {
	t.Helper()
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

func TestGeneratedFiles(t *testing.T) {
	guide, _, _ := strings.Cut(read(t, root+guidePage), pageMarker)
	for path, want := range map[string]string{
		rulesFile:   "# " + generated + "\n#\n" + read(t, "testdata/alerts-head.yml") + renderRules(),
		RunbookPage: "# Runbooks\n\n" + pageMarker + "\n" + runbooksIntro + renderRunbooks(),
		guidePage:   guide + pageMarker + renderAlertIndex() + renderAlertOnly() + renderUnalerted(),
	} {
		if *update {
			if err := os.WriteFile(root+path, []byte(want), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		if read(t, root+path) != want {
			t.Errorf("%s is stale: run %s", path, regenerate)
		}
	}
}

func allAlerts() []Alert { return append(HealthAlerts(), Alerts()...) }

func renderRules() string {
	var b strings.Builder
	for _, a := range allAlerts() {
		fmt.Fprintf(&b, "\n      - alert: %s\n        expr: |\n", a.Name)
		for line := range strings.SplitSeq(strings.TrimSpace(a.Expr), "\n") {
			fmt.Fprintf(&b, "          %s\n", strings.TrimLeft(line, "\t"))
		}
		if a.For > 0 {
			fmt.Fprintf(&b, "        for: %s\n", strings.NewReplacer("h0m0s", "h", "m0s", "m").Replace(a.For.String()))
		}
		fmt.Fprintf(&b, "        labels: {severity: %s}\n        annotations:\n", a.Severity)
		fmt.Fprintf(&b, "          summary: %q\n          description: %q\n", a.Summary, a.Description)
		fmt.Fprintf(&b, "          runbook: %q\n", cmp.Or(Of(a.Code).Runbook(), RunbookPage+"#{{ $labels.code | toLower }}"))
	}
	return b.String()
}

// renderAlertIndex gives each alert the anchor that the rules of earlier releases link to.
func renderAlertIndex() string {
	var b strings.Builder
	b.WriteString("\n| Alert | Severity | After | Runbook |\n|---|---|---|---|\n")
	for _, a := range slices.SortedFunc(slices.Values(allAlerts()), func(a, b Alert) int { return cmp.Compare(a.Name, b.Name) }) {
		runbook := "[That of its `code` label](runbooks.md)"
		if a.Code != "" {
			runbook = link("runbooks.md", a.Code)
		}
		fmt.Fprintf(&b, "| <a id=%q></a>`%s` | %s | %s | %s |\n", strings.ToLower(a.Name), a.Name, a.Severity, after(a.For), runbook)
	}
	return b.String()
}

func renderAlertOnly() string {
	var links []string
	for _, r := range metricRows {
		links = append(links, link("runbooks.md", r.Code))
	}
	slices.Sort(links)
	return "\n## Conditions that only alerts find\n\n`redoubt status`, the API and the console do not show these conditions, most of which need the history that Prometheus keeps. None is critical.\n\n" +
		strings.Join(links, ", ") + ".\n"
}

func needsDoctor(r Row) bool {
	return slices.ContainsFunc(checkRows, func(c Row) bool { return c.Code == r.Code })
}

func renderUnalerted() string {
	var b strings.Builder
	b.WriteString("\n## Conditions without an alert\n\nServers do not check for these conditions, so [run `redoubt doctor`](#health) to find them.\n\n| Condition | Highest severity |\n|---|---|\n")
	for _, r := range checkRows {
		if len(r.Alerts()) == 0 {
			fmt.Fprintf(&b, "| %s | %s |\n", link("runbooks.md", r.Code), r.Levels[0].Severity)
		}
	}
	return b.String()
}

const runbooksIntro = "Look up the code that `redoubt status`, `redoubt doctor` or the console shows, or [find your alert](monitoring.md#alert-runbooks).\n" +
	"If there are several, start with those of etcd and the bucket, which cause many of the others.\n\n" +
	"> **If etcd or the bucket has lost data, do not restart any node.** A running node's memory may be the last copy.\n\n" +
	"Run the commands as root on any server, unless a step names one. Replace `CLUSTER`, `SERVER` and the other upper-case arguments.\n" +
	"For [nodes run by hand](by-hand.md), pass `--config node.yaml` in place of `--cluster CLUSTER`.\n"

var sections = []struct {
	title string
	areas []Area
}{
	{"etcd", []Area{AreaEtcd}},
	{"Servers and the control plane", []Area{AreaMachines, AreaDisks, AreaClocks}},
	{"Nodes and shards", []Area{AreaNodes, AreaShards}},
	{"Limits", []Area{AreaLimits}},
	{"Bucket, backups and regions", []Area{AreaStore, AreaLog, AreaSnapshots}},
	{"Certificates and tokens", []Area{AreaCertificates}},
}

func renderRunbooks() string {
	var index, body strings.Builder
	index.WriteString("\n| Subject | Runbooks |\n|---|---|\n")
	rows := slices.SortedFunc(slices.Values(table), func(a, b Row) int { return cmp.Compare(a.Code, b.Code) })
	for _, section := range sections {
		fmt.Fprintf(&body, "\n## %s\n", section.title)
		var links []string
		for _, r := range rows {
			if slices.Contains(section.areas, r.Area) {
				links = append(links, link("", r.Code))
				renderRow(&body, r)
			}
		}
		fmt.Fprintf(&index, "| %s | %s |\n", section.title, strings.Join(links, ", "))
	}
	return index.String() + Fill(body.String(), "CLUSTER", "SERVER")
}

func renderRow(b *strings.Builder, r Row) {
	fmt.Fprintf(b, "\n### %s\n\n| Reported by | Severity | When | After |\n|---|---|---|---|\n", r.Code)
	by := "Health check"
	if needsDoctor(r) {
		by = "`doctor`"
	}
	for _, l := range r.Levels {
		fmt.Fprintf(b, "| %s | %s | %s | %s |\n", by, l.Severity, l.When, after(l.For))
	}
	for _, a := range r.Alerts() {
		fmt.Fprintf(b, "| `%s` | %s | %s | %s |\n", a.Name, a.Severity, a.When, after(a.For))
	}
	if needsDoctor(r) && len(r.Alerts()) == 0 {
		b.WriteString("\nThis condition has [no alert](monitoring.md#conditions-without-an-alert). Run `redoubt doctor` to find it.\n")
	}
	fmt.Fprintf(b, "\n**What applications see:** %s\n\n", r.Impact)
	for i, step := range r.Steps {
		fmt.Fprintf(b, "%d. %s\n", i+1, step)
	}
	fmt.Fprintf(b, "\nYou are done when %s\n", r.Done)
	if r.ByHand != "" {
		fmt.Fprintf(b, "\n**Without `redoubt server`:** %s\n", r.ByHand)
	}
}

func link(page, code string) string {
	return fmt.Sprintf("[%s](%s#%s)", code, page, strings.ToLower(code))
}

func after(d time.Duration) string {
	if d == 0 {
		return "-"
	}
	return Span(d)
}
