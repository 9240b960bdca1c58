package connect

import (
	"context"
	"errors"
	"strings"

	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/base/printable"
	"github.com/redoubtdb/redoubt/internal/server/checkup"
	"github.com/redoubtdb/redoubt/internal/server/home"
)

// ServerOutage returns an error with the conditions of this machine's server if that reaches no quorum, or else nil.
func ServerOutage(ctx context.Context) error {
	h := checkup.Outage(ctx, home.Find())
	if h == nil {
		return nil
	}
	return errors.New("etcd has no quorum" + DescribeOutage(*h))
}

// DescribeOutage continues an error with the conditions of a check that has found no quorum.
func DescribeOutage(h wire.Health) string {
	var text strings.Builder
	text.WriteString(".")
	for _, c := range h.Conditions {
		if c.Severity.Compare(wire.SeverityWarning) < 0 {
			continue
		}
		text.WriteString("\n" + printable.Line(c.Code+": "+c.Message))
		if c.Severity == wire.SeverityCritical {
			text.WriteString("\n  -> " + printable.Line(c.Advice))
		}
	}
	return text.String()
}
