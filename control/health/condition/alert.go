package condition

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// Alert is a Prometheus rule on the metrics of nodes and other processes, so it works without the health check.
type Alert struct {
	Name     string
	Code     string   // of its row
	Severity Severity // one of the row's, if that has any
	For      time.Duration
	// Threshold replaces {threshold} in When, Expr and Summary.
	Threshold   Threshold
	When        string // for the runbook
	Expr        string
	Summary     string
	Description string
}

// Threshold is one number, in the unit of its metric and in words.
type Threshold struct {
	value float64
	text  string
}

func number(n float64) Threshold { return Threshold{n, fmt.Sprint(n)} }

func seconds(d time.Duration) Threshold { return Threshold{d.Seconds(), Span(d)} }

func ratio(percentage int) Threshold {
	return Threshold{float64(percentage) / 100, percent(percentage)}
}

// Alerts returns the alerts of all rows, with their thresholds filled in.
func Alerts() []Alert {
	all := slices.Concat(installationAlerts, nodeAlerts, storageAlerts)
	for i := range all {
		a := &all[i]
		a.Expr = strings.ReplaceAll(a.Expr, "{threshold}", fmt.Sprintf("%.12g", a.Threshold.value))
		inWords := strings.NewReplacer("{threshold}", a.Threshold.text)
		a.When, a.Summary = inWords.Replace(a.When), inWords.Replace(a.Summary)
	}
	return all
}

// Alerts returns the row's own alerts. Under `redoubt server`, its conditions also fire one of the [HealthAlerts].
func (r Row) Alerts() []Alert {
	return slices.DeleteFunc(Alerts(), func(a Alert) bool { return a.Code != r.Code })
}

// HealthAlerts returns the two alerts that forward the health check's conditions. They have the code as a label.
func HealthAlerts() []Alert {
	forward := func(name string, s Severity, match string, d time.Duration) Alert {
		return Alert{
			Name: name, Severity: s, For: d,
			Expr:        "group by (namespace, code, cluster, machine) (redoubt_health_conditions{" + match + "})",
			Summary:     "{{ $labels.code }}: {{ or $labels.cluster $labels.machine `the installation` }} needs attention",
			Description: "Run `redoubt status` on a server, and follow its advice.",
		}
	}
	return []Alert{
		forward("RedoubtHealthCritical", Critical, `severity="critical"`, 30*time.Second),
		forward("RedoubtHealthDegraded", Warning, `severity!="critical"`, 2*time.Minute),
	}
}
