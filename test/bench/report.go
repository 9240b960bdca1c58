package main

import (
	"fmt"
	"io"
	"math"
	"strings"
	"time"
)

// row is one contestant's result in one case.
type row struct {
	Case   benchCase
	Server string
	result
}

// table is the rows of one set, in the order measured.
type table struct {
	title string
	rows  []row
}

func (t *table) add(c benchCase, contestants []contestant, results []result) {
	for i, r := range results {
		t.rows = append(t.rows, row{c, contestants[i].name, r})
	}
}

// ratio is a row's throughput over that of the faster reference server with a setup. It is NaN if none ran in that
// case, or if the row is a probe's.
func (t *table) ratio(r row, s setup) float64 {
	fastest := 0.0
	for _, other := range t.rows {
		if its, ok := setupOf(other.Server); ok && its == s && other.Case == r.Case {
			fastest = max(fastest, other.Ops)
		}
	}
	if fastest == 0 || strings.HasPrefix(r.Server, rawPrefix) {
		return math.NaN()
	}
	return r.Ops / fastest
}

// write prints the table as Markdown. Its last columns are throughput as a
// multiple of the faster reference server's in the same case.
func (t *table) write(w io.Writer) {
	if len(t.rows) == 0 {
		return
	}
	fmt.Fprintf(w, "\n## %s\n\n", t.title)
	fmt.Fprintln(w, "| workload | clients | pipeline | server | requests/s | (min to max) | p50 ms | p99 ms | server CPU µs | all CPU µs | CPU busy | ratio to no persistence | ratio to always | ratio to WAIT 2 |")
	fmt.Fprintln(w, "|---|--:|--:|---|--:|--:|--:|--:|--:|--:|--:|--:|--:|--:|")
	for _, r := range t.rows {
		cells := []string{
			r.Case.Op, fmt.Sprint(r.Case.Clients), fmt.Sprint(r.Case.Pipeline), r.Server,
			thousands(r.Ops), thousands(r.minOps) + " to " + thousands(r.maxOps),
			millis(r.P50), millis(r.P99), micros(r.ServerCPU), micros(r.AllCPU), percent(r.Busy),
		}
		for _, s := range []setup{inMemoryOnly, withFsync, withReplicas} {
			cells = append(cells, times(t.ratio(r, s)))
		}
		fmt.Fprintf(w, "| %s |\n", strings.Join(cells, " | "))
	}
}

// thousands prints a rate with separators: 1,234,567.
func thousands(v float64) string {
	s := fmt.Sprintf("%.0f", v)
	for i := len(s) - 3; i > 0; i -= 3 {
		s = s[:i] + "," + s[i:]
	}
	return s
}

func times(v float64) string {
	if math.IsNaN(v) {
		return "-"
	}
	return fmt.Sprintf("%.2f", v)
}

func percent(share float64) string {
	if share <= 0 {
		return "-"
	}
	return fmt.Sprintf("%.0f %%", 100*share)
}

func millis(d time.Duration) string {
	if d < 0 {
		return "-"
	}
	return fmt.Sprintf("%.3f", float64(d)/float64(time.Millisecond))
}

func micros(d time.Duration) string {
	if d < 0 {
		return "-"
	}
	return fmt.Sprintf("%.1f", float64(d)/float64(time.Microsecond))
}

// rounded prints three significant digits, and at most two decimals.
func rounded(v float64) string {
	switch {
	case v < 10:
		return fmt.Sprintf("%.2f", v)
	case v < 100:
		return fmt.Sprintf("%.1f", v)
	}
	step := math.Pow(10, math.Floor(math.Log10(v))-2)
	return thousands(math.Round(v/step) * step)
}

func inUnits(d, unit time.Duration) string {
	if d < 0 {
		return "-"
	}
	return rounded(float64(d) / float64(unit))
}

// writeTableHead prints the header of a table that has so many columns of text, and then numbers.
func writeTableHead(w io.Writer, header string, text int) {
	fmt.Fprintf(w, "%s\n|%s%s\n", header, strings.Repeat("---|", text), strings.Repeat("--:|", strings.Count(header, "|")-1-text))
}
