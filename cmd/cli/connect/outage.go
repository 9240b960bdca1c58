package connect

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/redoubtdb/redoubt/control/health/condition"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/text/printable"
	"github.com/redoubtdb/redoubt/server/checkup"
	"github.com/redoubtdb/redoubt/server/home"
)

// ServerOutage returns an error with the conditions of this machine's server if that reaches no quorum, or else nil.
func ServerOutage(ctx context.Context) error {
	h := checkup.Outage(ctx, home.Find())
	if h == nil {
		return nil
	}
	return errors.New(DescribeOutage("etcd has no quorum", *h))
}

// DescribeOutage lists the conditions of a check that has found no quorum. It begins with summary, unless one of them
// says the same.
func DescribeOutage(summary string, h wire.Health) string {
	var lines []string
	if !slices.ContainsFunc(h.Conditions, func(c wire.Condition) bool { return c.Code == condition.NoQuorum }) {
		lines = append(lines, summary+".")
	}
	for _, c := range h.Conditions {
		if c.Severity.Compare(wire.SeverityWarning) < 0 {
			continue
		}
		lines = append(lines, printable.Line(c.Code+": "+c.Message))
		if c.Severity == wire.SeverityCritical {
			lines = append(lines, "  -> "+printable.Line(c.Advice))
		}
	}
	return strings.Join(lines, "\n")
}
