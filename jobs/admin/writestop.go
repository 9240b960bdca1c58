package admin

import (
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/text/moment"
	"github.com/redoubtdb/redoubt/internal/text/printable"
)

// WriteStop describes how an export has stopped a primary's writes, and what ends that. Without a stop, both are empty.
func WriteStop(cluster string, stop etcdfence.NodeWriteStop) (what, do string) {
	export := "`redoubt export --cluster " + cluster
	switch {
	case stop.Target != "":
		return "stopped by an export, for the switch to " + printable.Line(stop.Target),
			"Finish the migration. To abandon that server and its writes instead, run " + export + " --resume-writes`."
	case !stop.Until.IsZero():
		return "stopped by an export until " + moment.Format(stop.Until), "Wait for the switch, or run " + export + " --cancel`."
	}
	return "", ""
}
