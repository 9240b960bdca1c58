package cli

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/test/operator"
)

func TestOperatorCampaignClassifiesEveryCommand(t *testing.T) {
	t.Parallel()
	table, listed := operator.Commands, map[string]int{}
	for _, names := range append(slices.Collect(maps.Values(table.Changing)), table.ReadOnly, slices.Collect(maps.Keys(table.Exempt))) {
		for _, name := range names {
			listed[name]++
		}
	}
	var walk func(*cobra.Command)
	walk = func(parent *cobra.Command) {
		for _, c := range parent.Commands() {
			walk(c)
			if c.HasSubCommands() && !c.HasFlags() {
				continue // a group only prints its help
			}
			name := strings.TrimPrefix(c.CommandPath(), "redoubt ")
			if listed[name] != 1 {
				t.Errorf("test/operator/commands.go lists %q %d times, want once", name, listed[name])
			}
			delete(listed, name)
		}
	}
	walk(newRoot())
	for name := range listed {
		t.Errorf("test/operator/commands.go lists %q, which is not a command", name)
	}
}
