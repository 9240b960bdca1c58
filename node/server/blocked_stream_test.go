package server

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// A group's reader that waits is told, as since Redis 7.2, when what it reads is gone.
func TestBlockedReadersOfGroupsThatGo(t *testing.T) {
	n := serve(t)
	w := talk(t, n)
	const gone = "-NOGROUP No such key 'k' or consumer group 'g' in XREADGROUP with GROUP option"
	for _, c := range []struct{ request, want string }{
		{"XGROUP DESTROY k g", gone},
		{"DEL k", gone},
		{"RENAME k l", gone},
		{"FLUSHALL", gone},
		{"PEXPIREAT k 1", gone},
		{"SET k v", "-WRONGTYPE Operation against a key holding the wrong kind of value"},
	} {
		w.Get("DEL k")
		w.Ask("XGROUP CREATE k g $ MKSTREAM")
		reader := talk(t, n)
		reader.Block("XREADGROUP GROUP g c BLOCK 0 STREAMS k >")
		w.Get("XGROUP CREATE k h $")
		w.Send(c.request)
		if got := reader.Reply(); got != c.want {
			t.Errorf("%s: the reader got %q", c.request, got)
		}
		w.Reply()
	}
}

// XREAD waits on while its key is gone or another type, and is served once it is a
// stream again.
func TestXReadWaitsForAStreamToComeBack(t *testing.T) {
	n := serve(t)
	w := talk(t, n)
	for _, request := range []string{"DEL k", "SET k v", "RENAME k l", "FLUSHALL", "PEXPIREAT k 1"} {
		w.Get("DEL k")
		w.Get("XADD k 666 f v")
		reader := talk(t, n)
		reader.Block("XREAD BLOCK 0 STREAMS k $")
		w.Get(request)
		w.Get("DEL k")
		w.Get("XADD k 667 f w")
		if got, want := reader.Reply(), "[[k [[667-0 [f w]]]]]"; got != want {
			t.Errorf("%s: the reader got %q, want %q", request, got, want)
		}
	}
}

// What groups do with a stream gives nobody more to read: it wakes nobody.
func TestAcknowledgingWakesNobody(t *testing.T) {
	n := serve(t)
	w, reader, group := talk(t, n), talk(t, n), talk(t, n)
	w.Get("XADD k 1 f v")
	w.Ask("XGROUP CREATE k g 0")
	w.Get("XREADGROUP GROUP g c STREAMS k >")
	reader.Block("XREAD BLOCK 0 STREAMS k $")
	group.Block("XREADGROUP GROUP g d BLOCK 0 STREAMS k >")
	commands := func() uint64 { return n.view().Commands }
	requests := []string{
		"XCLAIM k g d 0 1", "XAUTOCLAIM k g c 0 0", "XREADGROUP GROUP g c STREAMS k 0", "XACK k g 1", "XGROUP CREATECONSUMER k g e",
		"XGROUP DELCONSUMER k g e", "XSETID k 5", "XDEL k 1", "XTRIM k MAXLEN 0",
	}
	before := commands()
	for _, r := range requests {
		if got := w.Get(r); strings.HasPrefix(got, "-") {
			t.Errorf("%s: %s", r, got)
		}
	}
	if got := commands() - before; got != uint64(len(requests)) {
		t.Errorf("%d commands ran for %d", got, len(requests))
	}
	from := n.log.Committed() + 1
	w.Get("XADD k 6 f v")
	if a, b := reader.Reply(), group.Reply(); a != "[[k [[6-0 [f v]]]]]" || b != a {
		t.Errorf("served %s and %s", a, b)
	}
	log := n.log.Units(from)
	i := slices.IndexFunc(log, func(u string) bool { return strings.HasPrefix(u, "XCLAIM") })
	if i != 1 || !strings.HasPrefix(log[1], "XCLAIM k g d 0 6-0 TIME ") || !strings.HasSuffix(log[1], " RETRYCOUNT 1 FORCE JUSTID; XGROUP SETID k g 6-0 ENTRIESREAD 2") {
		t.Errorf("the log has %q", log)
	}
}

// XREAD BLOCK on a replica waits for what comes by the log.
func TestStreamsBlockOnReplicas(t *testing.T) {
	first, second := serve(t), serveReplica(t)
	w, r := talk(t, first), talk(t, second)
	w.Get("XADD k 1 f v")
	r.Ask("READONLY")
	r.Block("XREAD BLOCK 0 STREAMS k 1-0")
	w.Get("XADD k 2 f w")
	if err := first.log.Follow(second.engine); err != nil {
		t.Fatal(err)
	}
	if got, want := r.Reply(), "[[k [[2-0 [f w]]]]]"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
	if got := r.Get("XREADGROUP GROUP g c BLOCK 0 STREAMS k >"); !strings.HasPrefix(got, "-READONLY") {
		t.Error(fmt.Sprint("XREADGROUP on a replica: ", got))
	}
}
