package gigabytes

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

const (
	jobAllowance = 512 << 20
	valueCopies  = 4 // of the largest value, which a job may hold in addition
	writeLimit   = 500 * time.Millisecond
	// slowdownLimit bounds how much the time per byte may grow from one size to the next.
	slowdownLimit = 2
)

// result is what one step has measured at one size.
type result struct {
	Step         string
	Size         int64
	LargestValue int64
	Failure      string // why the job has no complete measurement, or why its data is wrong

	Time             time.Duration
	Peak             usage
	LongestWrite     time.Duration
	Failovers        int
	PlannedFailovers int // how many the job is meant to cause
	EtcdElections    int
	OOMKills         int
}

// problems returns each limit that r exceeds. smaller is the same step at the next smaller size, or zero.
func (r result) problems(smaller result) (found []string) {
	check := func(exceeded bool, format string, args ...any) {
		if exceeded {
			found = append(found, fmt.Sprintf(format, args...))
		}
	}
	memoryLimit := jobAllowance + valueCopies*r.LargestValue

	check(r.Failure != "", "%s", r.Failure)
	check(r.Peak.Job > memoryLimit, "takes %d MiB, most of it in `%s`, and may take %d", r.Peak.Job>>20, r.Peak.Process, memoryLimit>>20)
	check(r.OOMKills > 0, "processes killed for memory: %d", r.OOMKills)
	check(r.Failovers > r.PlannedFailovers, "failovers: %d", r.Failovers)
	check(r.EtcdElections > 0, "elections in etcd: %d", r.EtcdElections)
	check(r.LongestWrite > writeLimit, "delays a small write by %.2f s", r.LongestWrite.Seconds())

	if r.Failure == "" && smaller.Failure == "" && smaller.Size > 0 {
		// A very short time is mostly noise.
		growth := r.Time.Seconds() / max(smaller.Time.Seconds(), 1)
		check(growth > slowdownLimit*float64(r.Size)/float64(smaller.Size), "takes %.0f times as long as with %s", growth, formatSize(smaller.Size))
	}
	return found
}

// problems takes results in the order of their sizes.
func problems(results []result) (found []string) {
	previous := map[string]result{}
	for _, r := range results {
		for _, problem := range r.problems(previous[r.Step]) {
			found = append(found, fmt.Sprintf("%s with %s: %s", r.Step, formatSize(r.Size), problem))
		}
		previous[r.Step] = r
	}
	return found
}

func formatSize(size int64) string {
	if size >= 1e9 {
		return fmt.Sprintf("%g GB", float64(size)/1e9)
	}
	return fmt.Sprintf("%g MB", float64(size)/1e6)
}

// table returns Markdown, with the sizes of each step in adjacent rows.
func table(results []result) string {
	var out strings.Builder
	out.WriteString("| Job | Data | Time, s | Job, MiB | etcd, MiB | Nodes, MiB | Failovers | Longest write, s | Result |\n|---|--:|--:|--:|--:|--:|--:|--:|---|\n")
	for _, st := range allSteps() {
		for _, r := range results {
			if r.Step == st.name {
				fmt.Fprintf(&out, "| %s | %s | %s |\n", st.title, formatSize(r.Size), r.cells())
			}
		}
	}
	return out.String()
}

func (r result) cells() string {
	return fmt.Sprintf("%.0f | %d | %d | %d | %d | %.2f | %s", r.Time.Seconds(), r.Peak.Job>>20, r.Peak.Etcd>>20, r.Peak.Nodes>>20,
		r.Failovers+r.EtcdElections, r.LongestWrite.Seconds(), cmp.Or(r.Failure, "equal"))
}

func TestEachLimitIsChecked(t *testing.T) {
	small := result{Step: "undo", Size: 400e6, Time: 10 * time.Second}
	atTheLimits := result{
		Step: "undo", Size: 4e9, LargestValue: 10 << 20, Time: 200 * time.Second, Peak: usage{Job: 552 << 20, Process: "control"},
		LongestWrite: writeLimit, Failovers: 1, PlannedFailovers: 1,
	}
	if found := problems([]result{small, atTheLimits}); found != nil {
		t.Errorf("at the limits: %q", found)
	}

	for want, change := range map[string]func(*result){
		"different data": func(r *result) { r.Failure = "different data" },
		"takes 553 MiB, most of it in `control`, and may take 552": func(r *result) { r.Peak.Job += 1 << 20 },
		"processes killed for memory: 1":                           func(r *result) { r.OOMKills++ },
		"failovers: 2":                                             func(r *result) { r.Failovers++ },
		"elections in etcd: 1":                                     func(r *result) { r.EtcdElections++ },
		"delays a small write by 0.51 s":                           func(r *result) { r.LongestWrite += 10 * time.Millisecond },
		"takes 21 times as long as with 400 MB":                    func(r *result) { r.Time += 10 * time.Second },
	} {
		r := atTheLimits
		change(&r)
		if found := problems([]result{small, r}); !slices.Equal(found, []string{"undo with 4 GB: " + want}) {
			t.Errorf("got %q, want %q", found, want)
		}
	}
}
