package describe

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/redoubtdb/redoubt/cmd/cli/output"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/text/printable"
)

// Health is a state with the codes of its conditions, as in "critical (NoPrimary)".
func Health(state wire.Severity, conditions []wire.Condition) string {
	var codes []string
	for _, c := range conditions {
		if !slices.Contains(codes, c.Code) {
			codes = append(codes, c.Code)
		}
	}
	if len(codes) == 0 {
		return string(state)
	}
	return fmt.Sprintf("%s (%s)", state, strings.Join(codes, ", "))
}

// PrintHealth prints a state, and each condition with its advice and its runbook.
func PrintHealth(w io.Writer, state wire.Severity, conditions []wire.Condition) error {
	lines := []string{"", "Health: " + string(state)}
	if state == wire.SeverityUnknown && len(conditions) == 0 {
		lines = append(lines, "No fault was found, but the check is incomplete. That is normal while a server restarts or joins, or a cluster is created or deleted.")
	}
	for _, c := range conditions {
		title := c.Code
		if c.Cluster != "" {
			title += " in " + c.Cluster
		}
		lines = append(lines, "", fmt.Sprintf("%-8s  %s, since %s", c.Severity, title, output.Time(c.Since)), "          "+c.Message, "       -> "+c.Advice)
		if c.Runbook != "" {
			lines = append(lines, "          Runbook: "+c.Runbook)
		}
	}
	for _, line := range lines {
		if _, err := fmt.Fprintln(w, printable.Line(line)); err != nil {
			return err
		}
	}
	return nil
}
