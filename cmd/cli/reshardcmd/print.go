package reshardcmd

import (
	"fmt"
	"io"
	"slices"
	"strconv"
	"time"

	"github.com/redoubtdb/redoubt/cmd/cli/describe"
	"github.com/redoubtdb/redoubt/cmd/cli/output"
	"github.com/redoubtdb/redoubt/internal/text/printable"
	"github.com/redoubtdb/redoubt/jobs/reshard"
)

func describeRate(rate int64) string {
	if rate == 0 {
		return "without a rate limit"
	}
	return "at up to " + output.Size(rate) + "/s"
}

func printReshardPlan(w io.Writer, job *reshard.Job, rate int64) error {
	change := func(before, after string) string {
		if before == after {
			return before
		}
		return before + " -> " + after
	}
	byLoad := job.Goal.Rebalance == reshard.Load
	rows := [][]string{{"  SHARD", "SLOTS", "MEMORY"}}
	if byLoad {
		rows[0] = append(rows[0], "COMMANDS SAMPLED")
	}
	for _, s := range job.Shards {
		row := []string{"  " + strconv.Itoa(s.Shard), change(strconv.Itoa(s.Before.Slots), strconv.Itoa(s.After.Slots)), change(output.Size(s.Before.Bytes), output.Size(s.After.Bytes))}
		if byLoad {
			row = append(row, change(fmt.Sprint(s.Before.Load), fmt.Sprint(s.After.Load)))
		}
		if slices.Contains(job.Add, s.Shard) {
			row[0] += " (add)"
		} else if slices.Contains(job.Remove, s.Shard) {
			row[0] += " (remove)"
		}
		rows = append(rows, row)
	}
	fmt.Fprintf(w, "Plan to %s:\n", describe.ReshardGoal(job.Goal))
	if err := output.Table(w, rows); err != nil {
		return err
	}
	summary := "There is nothing to move."
	if slots, bytes := job.Total(); slots > 0 {
		summary = fmt.Sprintf("It moves %s with %s in %s, %s.", output.Plural(slots, "slot", "slots"), output.Size(bytes), output.Plural(len(job.Moves), "step", "steps"), describeRate(rate))
	}
	_, err := fmt.Fprintln(w, summary)
	return err
}

func describeMoved(at reshard.Progress) string {
	return fmt.Sprintf("%d of %s, %s of %s", at.Slots, output.Plural(at.TotalSlots, "slot", "slots"), output.Size(at.Bytes), output.Size(at.TotalBytes))
}

func printReshardStatus(w io.Writer, at reshard.Progress) error {
	if at.Job == nil {
		_, err := fmt.Fprintln(w, "The cluster has had no resharding.")
		return err
	}
	state := string(at.Job.State)
	if at.Job.State == reshard.Running {
		state = "unfinished"
	}
	return output.Details(w, [][2]string{
		{"state", state},
		{"goal", describe.ReshardGoal(at.Job.Goal) + ", " + describeRate(at.Job.BytesPerSecond)},
		{"started", output.Time(at.Job.Started)},
		{"moved", describeMoved(at)},
		{"waiting for", at.Waiting},
	})
}

func describeReshardResult(at reshard.Progress, took time.Duration, inDev bool) string {
	text := fmt.Sprintf("Moved %s in %s.", output.Plural(at.Slots, "slot", "slots"), output.Duration(took))
	if at.Job.State == reshard.Cancelled {
		text = fmt.Sprintf("Cancelled after %d of %s.", at.Slots, output.Plural(at.TotalSlots, "slot", "slots"))
	}
	text += fmt.Sprintf(" The cluster has %s.\n", output.Plural(at.Shards, "shard", "shards"))
	if len(at.Removed) > 0 && !inDev {
		text += fmt.Sprintf("The nodes of the removed %s exit; do not restart them.\n", describe.ShardList(at.Removed))
	}
	return text
}

// reshardLogEvery is how often progress is written where there is no terminal.
const reshardLogEvery = 5 * time.Second

// reshardProgress shows progress as one changing line on a terminal, and as occasional lines elsewhere.
type reshardProgress struct {
	w       io.Writer
	line    *output.Progress
	logged  time.Time
	retries int
}

func newReshardProgress(w io.Writer) *reshardProgress {
	return &reshardProgress{w: w, line: output.NewProgress(w, "starting"), logged: time.Now()}
}

func (p *reshardProgress) update(at reshard.Progress) {
	text := "moved " + describeMoved(at)
	if at.Waiting != "" {
		text += "; waiting for " + at.Waiting
	}
	if at.Retries > p.retries {
		p.line.Done()
		fmt.Fprintln(p.w, "Retrying:", printable.Line(at.LastAbort))
		p.line, p.retries = output.NewProgress(p.w, text), at.Retries
	}
	p.line.Set("%s", text)
	if !output.IsTerminal(p.w) && time.Since(p.logged) >= reshardLogEvery {
		fmt.Fprintln(p.w, printable.Line(text))
		p.logged = time.Now()
	}
}
