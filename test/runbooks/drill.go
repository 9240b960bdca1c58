// Package runbooks follows the runbook of a health condition on real processes.
//
// A drill causes a condition, and calls [Await]. It then names the steps that apply to its cause, in their order.
// Their commands come from the table in package condition, so a wrong runbook fails the drill.
//
//	d := runbooks.Await(t, server.Command, condition.MemorySpace)
//	d.Run("redoubt cluster update", "SIZE", "1GiB")
//	d.Finish()
//
// Every condition that can be critical needs a drill. TestEveryCriticalConditionHasADrill looks for calls of Await,
// AwaitDoctor and Follow in all test files, so name the code in the call.
package runbooks

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/control/health/condition"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/testenv"
)

const (
	// patience allows for conditions that take two minutes to appear or to clear.
	patience = 2*time.Minute + cluster.Patience
	// pause separates attempts, each of which starts a program.
	pause = 2 * time.Second
)

// Shell returns a redoubt command as an operator runs it on one machine.
type Shell func(args ...string) testenv.Command

// Drill is an operator's progress through one runbook.
type Drill struct {
	// Seen is the condition as it was reported.
	Seen wire.Condition

	t      testenv.TB
	shell  Shell
	report func() ([]wire.Condition, error)
	row    condition.Row
	step   int // the index of the last step taken
}

// Follow begins the runbook of a condition that the caller has seen as critical.
func Follow(t testenv.TB, shell Shell, code, cluster, machine string) *Drill {
	return &Drill{
		Seen: wire.Condition{Code: code, Cluster: cluster, Machine: machine}, t: t, shell: shell, row: condition.Of(code),
		report: func() ([]wire.Condition, error) { return status(t, shell) },
	}
}

// Await waits until `redoubt status` reports a condition as critical, and begins its runbook.
func Await(t testenv.TB, shell Shell, code string) *Drill {
	t.Helper()
	return Follow(t, shell, code, "", "").awaitCritical()
}

// AwaitDoctor is Await for a condition that only `redoubt doctor` finds.
func AwaitDoctor(t testenv.TB, shell Shell, code string, flags ...string) *Drill {
	t.Helper()
	d := Follow(t, shell, code, "", "")
	d.report = func() ([]wire.Condition, error) { return findings(t, shell, flags) }
	return d.awaitCritical()
}

func (d *Drill) awaitCritical() *Drill {
	d.t.Helper()
	began := time.Now()
	var all []wire.Condition
	await(d.t, d.Seen.Code+" is critical", func() (err error) {
		if all, err = d.report(); err != nil {
			return err
		}
		i := slices.IndexFunc(all, func(c wire.Condition) bool { return c.Code == d.Seen.Code && c.Severity == wire.SeverityCritical })
		if i < 0 {
			return fmt.Errorf("the conditions are:%s", list(all))
		}
		d.Seen = all[i]
		return nil
	})
	d.t.Logf("%s is critical after %.0f s:%s", d.Seen.Code, time.Since(began).Seconds(), list(all))
	return d
}

// Run runs the runbook's next command with a prefix, and returns its output. The command must succeed. values are
// pairs of a placeholder, such as SIZE, and its value.
func (d *Drill) Run(prefix string, values ...string) string {
	d.t.Helper()
	return d.Expect(0, prefix, values...)
}

// Expect is Run for a command that must exit with the given code.
func (d *Drill) Expect(code int, prefix string, values ...string) string {
	d.t.Helper()
	matches := func(command string) bool { return strings.HasPrefix(command, d.fill(prefix)) }
	commands := condition.Commands(d.advance(prefix, func(step string) bool { return slices.ContainsFunc(condition.Commands(step), matches) }))
	return cluster.Expect(d.t, code, d.command(commands[slices.IndexFunc(commands, matches)], values...))
}

// Do takes the runbook's next step that has the given words, and is not a redoubt command.
func (d *Drill) Do(words string, action func()) {
	d.t.Helper()
	d.advance(words, func(step string) bool { return strings.Contains(step, d.fill(words)) })
	action()
}

// advance returns the first step that matches, from the current one on.
func (d *Drill) advance(what string, matches func(step string) bool) string {
	d.t.Helper()
	i := slices.IndexFunc(d.row.Steps[d.step:], func(step string) bool { return matches(d.fill(step)) })
	if i < 0 {
		d.t.Fatalf("the runbook of %s has no %q in step %d or later:\n%s", d.Seen.Code, what, d.step+1, strings.Join(d.row.Steps, "\n"))
	}
	d.step += i
	d.t.Logf("%s, step %d: %s", d.Seen.Code, d.step+1, what)
	return d.fill(d.row.Steps[d.step])
}

// Finish waits until the condition is gone and the commands of the runbook's final check pass. The caller checks the data.
func (d *Drill) Finish() {
	d.t.Helper()
	await(d.t, d.Seen.Code+" is over", func() error {
		all, err := d.report()
		if slices.ContainsFunc(all, func(c wire.Condition) bool { return c.Code == d.Seen.Code }) {
			return fmt.Errorf("the conditions are:%s", list(all))
		}
		return err
	})
	for _, c := range finalChecks(d.fill(d.row.Done)) {
		await(d.t, "the final check passes: "+c.command, func() error { return c.verify(cluster.Run(d.t, d.command(c.command))) })
	}
}

func (d *Drill) fill(text string) string { return condition.Fill(text, d.Seen.Cluster, d.Seen.Machine) }

var placeholder = regexp.MustCompile(`\b[A-Z]+\b`)

// command fills in a command's placeholders.
func (d *Drill) command(line string, values ...string) testenv.Command {
	d.t.Helper()
	args, ok := strings.CutPrefix(line, "redoubt ")
	if !ok {
		d.t.Fatalf("`%s` is not a redoubt command; use Do", line)
	}
	for _, name := range placeholder.FindAllString(args, -1) {
		if !slices.Contains(values, name) {
			d.t.Fatalf("`%s` needs a value for %s", line, name)
		}
	}
	return d.shell(strings.Fields(strings.NewReplacer(values...).Replace(args))...)
}

func await(t testenv.TB, what string, attempt func() error) {
	t.Helper()
	testenv.Eventually(t, patience, what, func(ctx context.Context) error {
		err := attempt()
		if err != nil {
			_ = backoff.Sleep(ctx, pause) // Eventually checks ctx
		}
		return err
	})
}
