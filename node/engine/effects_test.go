package engine

import (
	"bytes"
	"testing"
)

func TestDefaultEffects(t *testing.T) {
	for _, c := range []struct{ memory, data, want int64 }{{0, 100, 1024}, {8192, 4096, 1024}, {512, 71, 147}, {512, 600, 16}} {
		if got := defaultEffects(c.memory<<20, c.data<<20) >> 20; got != c.want {
			t.Errorf("%+v: %d MiB", c, got)
		}
	}
}

// Ordinary commands and transactions do not pay for an undo.
func TestOrdinaryUnitsHaveNoSavepoint(t *testing.T) {
	e := New(Config{})
	s := e.NewSession(1, Peer{}, nil)
	s.tx = &transaction{}
	for _, request := range []string{"SET k v", "LPUSH l x", "ZPOPMIN z 10", "JSON.SET j $ 1", "XREADGROUP GROUP g c STREAMS x >", "EXEC"} {
		args := bytes.Fields([]byte(request))
		cmd, _ := e.table.Lookup(args)
		if needSavepoint(s, cmd, args) || replyMayExceed(s, cmd, args, 1<<20) {
			t.Errorf("%s has a savepoint", request)
		}
		s.tx.queue(cmd, cmd.Flags, args, 1<<20, RequestBounds{})
	}
}
