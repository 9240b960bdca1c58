package node

import (
	"slices"
	"testing"

	"github.com/redoubtdb/redoubt/data/command"
)

// TestRowsStateTheirFacts refuses a row that leaves out a fact for which there is no safe default.
func TestRowsStateTheirFacts(t *testing.T) {
	for _, top := range Table().All() {
		for _, row := range append([]*command.Command{top}, top.Sub...) {
			for _, fault := range faultsOfRow(row) {
				t.Errorf("%s: %s", row.FullName(), fault)
			}
		}
	}
}

const (
	noSummary      = "it has no Summary for COMMAND DOCS"
	noReply        = "a write must state its Reply, by which flow control admits it"
	noEffects      = "a write or script must state its Effects, which decide whether it runs under a savepoint"
	shortPop       = "it removes what it reads or waits for, so its Reply cannot be short"
	uselessEnd     = "TakesFirst applies only to ReplyEnd and ReplyPop"
	uselessPolled  = "Polled applies only to an audited command"
	uselessRepeats = "Repeatable applies only to an Admin command without Unrepeatable"
)

// faultsOfRow lists the facts that a row leaves out, or that contradict its others.
func faultsOfRow(row *command.Command) (faults []string) {
	has := func(flags command.Flags) bool { return row.Flags&flags != 0 }
	check := func(faulty bool, fault string) {
		if faulty {
			faults = append(faults, fault)
		}
	}
	check(row.Summary == "", noSummary)
	check(has(command.Write) && row.Reply == command.ReplyUnstated, noReply)
	check(has(command.Write|command.RunScript|command.RunQueue) && row.Effects == command.EffectsUnstated, noEffects)
	check(has(command.Write) && (has(command.Blocking) || popsItsKey(row)) && row.Reply == command.ReplyShort, shortPop)
	check(row.TakesFirst != nil && row.Reply != command.ReplyEnd && row.Reply != command.ReplyPop, uselessEnd)
	check(has(command.Polled) && !has(command.Admin|command.Audited), uselessPolled)
	check(has(command.Repeatable) && (!has(command.Admin) || row.Unrepeatable != nil), uselessRepeats)
	return faults
}

// popsItsKey reports whether a command reads and deletes content of its keys, and has no other key to put it in.
func popsItsKey(row *command.Command) bool {
	const pop = command.KeyAccess | command.KeyDelete
	return len(row.KeySpecs) == 1 && row.KeySpecs[0].Flags&pop == pop
}

func TestFaultsOfRow(t *testing.T) {
	for _, c := range []struct {
		name   string
		change func(*command.Command)
		want   string
	}{
		{"lpop", func(r *command.Command) { r.Summary = "" }, noSummary},
		{"lpop", func(r *command.Command) { r.Reply, r.TakesFirst = command.ReplyUnstated, nil }, noReply},
		{"lpop", func(r *command.Command) { r.Effects = command.EffectsUnstated }, noEffects},
		{"eval", func(r *command.Command) { r.Effects = command.EffectsUnstated }, noEffects},
		{"rpop", func(r *command.Command) { r.Reply = command.ReplyShort }, shortPop},
		{"brpoplpush", func(r *command.Command) { r.Reply = command.ReplyShort }, shortPop},
		{"lpop", func(r *command.Command) { r.Reply = command.ReplyValues }, uselessEnd},
		{"get", func(r *command.Command) { r.Flags |= command.Polled }, uselessPolled},
		{"get", func(r *command.Command) { r.Flags |= command.Repeatable }, uselessRepeats},
	} {
		row := *Table().Find([]byte(c.name))
		c.change(&row)
		if got := faultsOfRow(&row); !slices.Equal(got, []string{c.want}) {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}
