package health

import (
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/internal/telemetry/insight"
	"github.com/redoubtdb/redoubt/relay/observer"
)

var _ = register([]deriveCase{
	{"primary without file descriptors", "critical ClientsRefused shop", func(f *fixture) {
		f.probing("abc", insight.Unreachable, insight.Down)
		primary := &f.cluster.Nodes[0]
		primary.OutOfFiles, primary.ObjectStorage, primary.Answer = true, "away", observer.Answer{Err: errFailed}
	}},
	{"replica without file descriptors", "warning ClientsRefused shop", func(f *fixture) {
		f.replica.OutOfFiles, f.replica.Answer = true, observer.Answer{Err: errFailed}
	}},
})

func TestMaxClientsIsNotAdvisedWhereFilesLimitIt(t *testing.T) {
	for _, capped := range []bool{true, false} {
		f := healthy()
		f.primary.Vitals.Admits, f.primary.Vitals.FilesLimitClients = confirmed(insight.MaxClients), capped
		c := Derive(f.Facts).Conditions[0]
		if strings.Contains(c.Message, "open files") != capped || strings.Contains(c.Advice, "raise maxclients") == capped {
			t.Errorf("capped %t: %+v", capped, c)
		}
	}
}
