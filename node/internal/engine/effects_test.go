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
		if e.growths.needSavepoint(s, cmd, args) {
			t.Errorf("%s has a savepoint", request)
		}
		s.tx.queue(cmd, cmd.Flags, args, 1<<20)
	}
}

// A subscriber or node that arrives later is replayed the messages around an aborted unit, but not its own.
func TestRewindMessages(t *testing.T) {
	e, feed := New(Config{}), &Feed{}
	f := &e.messages
	f.backlog, f.feeds.open = &backlog{}, map[*Feed]struct{}{feed: {}}
	publish := func(size int) {
		text := make([]byte, size)
		e.keepMessage(keptMessage{text: text})
		f.feeds.keep(fedMessage{text: text})
		feed.last = f.feeds.count
	}
	publish(1)
	mark := f.mark()
	publish(2)
	publish(backlogBytes)
	f.rewind(mark)
	if len(f.backlog.messages) != 1 || len(f.feeds.backlog) != 1 || f.feeds.count != 1 || feed.last != 1 {
		t.Errorf("the backlogs are %+v and %+v, and the feed is at %d", f.backlog, f.feeds, feed.last)
	}
}
