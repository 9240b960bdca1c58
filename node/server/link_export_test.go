package server

import (
	"strings"
	"testing"
)

func TestConnectionsResumeDuringAnExportStop(t *testing.T) {
	const refusal = "EXPORTING writes are stopped for a switch to another server; see redoubt export --status"
	s := leadLinks(t)
	written, queued := linkTo(s), linkTo(s)
	written.lose("INCR n")
	queued.sendUnheard("MULTI;INCR n")
	talk(t, s).Ask("EXPORT STOP id 3600000")

	s = s.promoteReplica()
	written.resumeAt(s)
	written.want(written.ask("INCR n"), ":1 -"+refusal)
	queued.resumeAt(s)
	queued.want(queued.ask("EXEC"), "+OK +QUEUED -EXECABORT Transaction discarded because of: "+refusal)
}

func TestCommittedExportEndsTheWaitsForKeys(t *testing.T) {
	s := leadLinks(t)
	worker, admin := talk(t, s), talk(t, s)
	worker.Block("BLPOP jobs 0")
	admin.Ask("EXPORT STOP id 3600000")
	admin.Ask("EXPORT COMMIT id host:1 history")
	if got := worker.Reply(); !strings.HasPrefix(got, "-UNBLOCKED") {
		t.Errorf("the worker got %q", got)
	}
}
