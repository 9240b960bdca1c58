package server

import (
	"fmt"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/replyset"
	"github.com/redoubtdb/redoubt/node/engine"
	"github.com/redoubtdb/redoubt/node/engine/enginetest"
	"github.com/redoubtdb/redoubt/relay/channel"
)

var largeJob = strings.Repeat("j", 2*replyset.SmallReplies)

func leadWithReplyBudget(t *testing.T, budget int) *served {
	s := serveLinksOf(t, engine.Config{Table: command.NewTable(command.Data(), engine.Rows()), StoredReplyBudget: budget})
	s.log = enginetest.Lead(s.engine)
	return s
}

// acknowledge waits until the node asks for it.
func (r *handRelay) acknowledge() {
	r.t.Helper()
	for !r.asked {
		r.receive()
	}
	r.asked = false
	_, err := r.nc.Write(channel.AppendAck(nil, r.request.At.Out))
	noError(r.t, err)
}

// stored returns the number and the memory of the records.
func (s *served) stored() (records, memory int) {
	s.engine.Lock()
	defer s.engine.Unlock()
	set := s.engine.Keyspace().Replies()
	return set.Len(), set.Memory()
}

func (s *served) awaitFreed() {
	s.t.Helper()
	s.awaitTrue("the stored replies to be freed", func() bool {
		_, memory := s.stored()
		return memory < len(largeJob)
	})
}

func TestStoredRepliesAreFreed(t *testing.T) {
	for when, cause := range map[string]func(*served, *handRelay){
		"acknowledged": func(_ *served, r *handRelay) { r.acknowledge() },
		"closed": func(_ *served, r *handRelay) {
			_, err := r.nc.Write(channel.AppendFinish(nil))
			noError(r.t, err)
		},
		"writes are throttled": func(s *served, r *handRelay) {
			s.log.Filled.Store(true)
			r.acknowledge()
		},
	} {
		t.Run(when, func(t *testing.T) {
			t.Parallel()
			s := leadLinks(t)
			r := linkTo(s)
			r.ask("RPUSH q " + largeJob + ";LPOP q")
			cause(s, r)
			s.awaitFreed()
			if records, memory := s.crash().stored(); records != 1 || memory >= len(largeJob) {
				t.Errorf("the next primary has %d records of %d bytes, want only the offsets", records, memory)
			}
		})
	}
}

func TestReplayedRepliesAreFreed(t *testing.T) {
	t.Parallel()
	s := leadLinks(t)
	r := linkTo(s)
	r.ask("RPUSH q " + largeJob)
	want := r.lose("LPOP q")
	s = s.crash()
	r.resumeAt(s)
	r.want(r.replies(), want)
	r.acknowledge()
	s.awaitFreed()
}

// Large replies once began new generations, which dropped every record and expired every token.
func TestLargeRepliesDisplaceOnlyTheOldestLargeOnes(t *testing.T) {
	t.Parallel()
	const size = replyset.MaxReply - 100
	s := leadWithReplyBudget(t, 2*replyset.MaxMemory) // so that no write waits
	idle, small, oldest, newest := linkTo(s), linkTo(s), linkTo(s), linkTo(s)
	// A stored value would need only a reference.
	large := fmt.Sprintf(`EVAL "redis.call('INCR','k') return string.rep('x',%d)" 0`, size)
	small.lose("INCR n")
	oldest.lose(large)
	for range replyset.MaxMemory/size + 1 {
		linkTo(s).ask(large)
	}
	want := newest.lose(large)
	if _, memory := s.stored(); memory > replyset.MaxMemory {
		t.Errorf("the records take %d bytes", memory)
	}

	s = s.crash()
	for _, r := range []*handRelay{idle, small, oldest, newest} {
		r.resumeAt(s)
	}
	idle.want(idle.ask("PING"), "+PONG")
	small.want(small.replies(), ":1")
	oldest.want(oldest.replies(), "closed: too_large")
	newest.want(newest.replies(), want)
}

// leadWithOneStoredReply returns a primary whose budget any large reply fills, and that has three jobs in the list q.
func leadWithOneStoredReply(t *testing.T) *served {
	s := leadWithReplyBudget(t, 1)
	talk(t, s).Ask(fmt.Sprintf("RPUSH q %[1]s %[1]s %[1]s", largeJob))
	return s
}

func TestLargeWritesWaitForStoredReplies(t *testing.T) {
	for _, pop := range []string{"LPOP q", "BLPOP q 0", "MULTI;LPOP q;EXEC", `EVAL "return redis.call('LPOP','q')" 0`, "LINDEX q 0;DEL q"} {
		t.Run(pop, func(t *testing.T) {
			t.Parallel()
			s := leadWithOneStoredReply(t)
			holder, waiter, small := linkTo(s), linkTo(s), linkTo(s)
			s.log.Hold() // a reply that is not committed never becomes overdue
			holder.send("LPOP q")
			s.logged(2)
			waiter.send(pop)
			s.awaitTrue("the write to wait", func() bool { return s.engine.Flow.Waits.Load() > 0 })
			small.send("INCR n")
			s.logged(3)
			if units := s.log.Units(3); len(units) != 1 || !strings.HasPrefix(units[0], "INCR n;") {
				t.Fatalf("with a full budget, the node has logged %.100q", units)
			}

			s.log.Release()
			holder.acknowledge()
			if got := waiter.replies(); !strings.Contains(got, largeJob) {
				t.Errorf("after its wait, the client got %.100q", got)
			}
		})
	}
}

// An older relay does not acknowledge a reply while its client is idle.
func TestUnacknowledgedReplyDelaysOthersOnlyBriefly(t *testing.T) {
	t.Parallel()
	s := leadWithOneStoredReply(t)
	idle, next := linkTo(s), linkTo(s)
	want := idle.lose("LPOP q")
	next.want(next.ask("LPOP q"), want)
	idle.resumeAt(s.crash())
	idle.want(idle.replies(), want)
}
