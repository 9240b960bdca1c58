package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/internal/broken"
	"github.com/redoubtdb/redoubt/test/faults/resumption"
)

// variants are the broken variants that -broken stands for. With -shards, "all" is those of the migration.
func (c *config) variants() ([]broken.Info, error) {
	if c.broken == "" {
		return nil, nil
	}
	var found []broken.Info
	for _, v := range broken.All() {
		if !v.Regional() && c.selects(v.Variant) {
			found = append(found, v)
		}
	}
	switch {
	case found == nil:
		return nil, fmt.Errorf("-broken %s: there is no such variant; see -h", c.broken)
	case found[0].Variant.Sharded() && c.shards == 0:
		return nil, fmt.Errorf("-broken %s shows only while slots move; add -shards 3", c.broken)
	case scenarioFor(found[0].Variant) != "" && c.shards > 0:
		return nil, fmt.Errorf("-broken %s shows only on a standalone shard; omit -shards", c.broken)
	}
	return found, nil
}

func (c *config) selects(v broken.Variant) bool {
	switch c.broken {
	case "all":
		simulatedOnly := v.Staged() || v.Scripted() || v.Enumerated() && scenarioFor(v) == ""
		return !simulatedOnly && v.Sharded() == (c.shards > 0)
	case "resumption":
		return scenarioFor(v) != ""
	}
	return c.broken == string(v)
}

// scenarioFor names the staged fault in which a variant shows, if there is one.
func scenarioFor(v broken.Variant) string {
	if v == broken.RecoveryIgnored {
		return lostLogHead
	}
	for _, s := range resumption.All() {
		if s.Finds == v {
			return s.Name
		}
	}
	return ""
}

// runVariants runs rounds with each broken variant until it is found out, at most
// as many as a campaign was asked for. A variant that is not found out is an
// error: the checks are blind to it.
func runVariants(ctx context.Context, c *config) error {
	list, err := c.variants()
	if err != nil {
		return err
	}
	var table strings.Builder
	table.WriteString("| variant | invariant | found by | after | what was seen |\n|---|---|---|---|---|\n")
	var missed []string
	for _, v := range list {
		fmt.Fprintf(c.stdout, "%s: %s\n", v.Variant, v.What)
		r, err := findOut(ctx, c, v)
		if err != nil {
			return fmt.Errorf("%s: %w", v.Variant, err)
		}
		if !r.foundOut() {
			missed = append(missed, string(v.Variant))
			fmt.Fprintf(&table, "| %s | %d | **not found** | | |\n", v.Variant, v.Invariant)
			continue
		}
		fmt.Fprintf(&table, "| %s | %d | %s | %.0f s | %s |\n", v.Variant, v.Invariant, r.FoundBy, r.FoundAfter.Seconds(), cell(r.Violations[0]))
	}
	fmt.Fprintf(c.stdout, "\n%s", table.String())
	if len(missed) > 0 {
		return fmt.Errorf("broken, and not found out: %s", strings.Join(missed, ", "))
	}
	return nil
}

// aims are the faults for variants that show in one fault alone, and there by chance. A round has that
// fault once or twice, so those after the first have nothing else.
var aims = map[broken.Variant]string{
	broken.LeaseFromAnswer: "slow-answers",
	broken.JoinedRequest:   "slow-replica",
}

const aimedLaps = 20

// foundOut tells whether a check has seen a variant's damage. That the shard was slow to recover is
// not that: an overloaded machine does it to any variant.
func (r *result) foundOut() bool { return len(r.Violations) > 0 && r.FoundBy != slowRecovery }

// findOut runs rounds of one variant until a violation is found.
func findOut(ctx context.Context, c *config, v broken.Info) (*result, error) {
	if fault := scenarioFor(v.Variant); fault != "" && c.only == nil {
		aimed := *c
		aimed.only = []string{fault}
		c = &aimed
		fmt.Fprintf(c.stdout, "  with %s alone\n", fault)
	}
	var last *result
	for n := range c.rounds {
		if fault, narrow := aims[v.Variant]; narrow && n > 0 && c.only == nil {
			aimed := *c
			aimed.only, aimed.laps = []string{fault}, aimedLaps
			c = &aimed
			fmt.Fprintf(c.stdout, "  going on with %s alone\n", fault)
		}
		if aim, sharded := moveAims[v.Variant]; sharded && c.only == nil {
			aimed := *c
			aimed.only, aimed.laps, aimed.at = []string{aim.fault}, aimedLaps, aim.at
			c = &aimed
			fmt.Fprintf(c.stdout, "  with %s alone, at %v\n", aim.fault, aim.at)
		}
		r := newRound(c, c.seed+uint64(n), v.Variant)
		err := r.run(ctx)
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		last = r.result
		fmt.Fprintf(c.stdout, "  %s\n", last.line())
		if last.foundOut() {
			return last, nil
		}
		// A broken variant may as well make the round impossible to judge; that
		// is no finding.
		if err != nil && !errors.Is(err, errFound) {
			fmt.Fprintf(c.stdout, "  not judged: %v\n", err)
		}
	}
	return last, nil
}

// cell shortens a text to one cell of a table.
func cell(s string) string {
	const most = 160
	s = strings.NewReplacer("|", "\\|", "\n", " ").Replace(s)
	if len(s) > most {
		s = s[:most] + "..."
	}
	return s
}

// note keeps what was found in the result.
func (r *round) note(kept []violation, more int) {
	first := kept[0]
	r.result.FoundAfter, r.result.FoundBy = time.Duration(first.At), first.Workload
	for _, v := range kept {
		r.result.Violations = append(r.result.Violations, v.String())
	}
	if more > 0 {
		r.result.Violations = append(r.result.Violations, fmt.Sprintf("and %d more", more))
	}
}
