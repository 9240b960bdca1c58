package fleet

import (
	"strings"

	"github.com/redoubtdb/redoubt/internal/telemetry/insight"
)

// DroppedReplies returns what a node has said about the replies that it dropped while it was stopping. It is "" if
// there were none, or e is nil.
func (e *Exit) DroppedReplies() string {
	if e == nil {
		return ""
	}
	for _, line := range e.Log {
		if why := strings.TrimPrefix(line, "redoubt: "); strings.HasPrefix(why, insight.DroppedAtShutdown) {
			return why
		}
	}
	return ""
}
