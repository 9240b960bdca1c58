package relay

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/relay/resume"
	"github.com/redoubtdb/redoubt/test/bubble"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// echo is a request with an argument of size bytes.
func echo(size int) string {
	return fmt.Sprintf("*2\r\n$4\r\nECHO\r\n$%d\r\n%s\r\n", size, strings.Repeat("e", size))
}

// sendAll writes requests in a goroutine. The result is closed when it is done.
func (s *scripted) sendAll(requests string) <-chan struct{} {
	done := make(chan struct{})
	go func() {
		defer close(done)
		_, _ = io.WriteString(s.client, requests) // the node's reads notice an error
	}()
	return done
}

// occupy uses the budget as other connections would.
func (s *scripted) occupy(bytes int64) (release func()) {
	var others share
	s.relay.cfg.Resumptions.set(&others, bytes)
	return func() { s.relay.cfg.Resumptions.release(&others) }
}

func (s *scripted) awaitQueued() {
	s.t.Helper()
	testenv.Eventually(s.t, testenv.Patience, "the request to wait", func(context.Context) error {
		if !s.relay.cfg.Resumptions.waiting.Load() {
			return errors.New("the queue is empty")
		}
		return nil
	})
}

// The node stays as far behind as the relay lets it. Without pauses, the relay would run further ahead than it keeps.
func TestLongPipelineStaysResumable(t *testing.T) {
	request := echo(100_000)
	ahead := (maxKept-loopBuffer)/len(request) - 1
	eachResumable(t, func(t *testing.T, s *scripted, l *primaryLink) {
		sent := s.sendAll(strings.Repeat(request, 2*ahead))
		receive(t, l, strings.Repeat(request, ahead+1))
		l.crash()

		l = s.next()
		send(t, l, confirm(1, ""))
		for i := 1; i <= 2*ahead; i++ {
			receive(t, l, request)
			send(t, l, confirm(1+i*len(request), "+"))
		}
		receive(t, s.client, strings.Repeat("+", 2*ahead))
		<-sent
	})
}

func TestLargeRequestWaitsForTheBudget(t *testing.T) {
	request := echo(400_000)
	eachResumable(t, func(t *testing.T, s *scripted, l *primaryLink) {
		release := s.occupy(sharedMemory)
		l.crash() // so that the wait has no time limit
		l = s.resumed("first {1 1} 1")
		sent := s.sendAll(request)
		s.awaitQueued()
		release()
		send(t, l, confirm(1, ""))
		receive(t, l, request)
		<-sent

		defer s.occupy(sharedMemory)() // its memory is reserved
		l.crash()
		l = s.next()
		send(t, l, confirm(1, ""))
		receive(t, l, request)
	})
}

// In each case, the node waits for more requests before it confirms any.
func TestNoPauseLastsForever(t *testing.T) {
	pipeline := strings.Repeat(echo(100_000), 2*maxKept/100_000)
	for name, c := range map[string]struct {
		requests string
		occupied int64
	}{
		"one request":        {requests: echo(2 * maxKept)},
		"a transaction":      {requests: "*1\r\n$5\r\nMULTI\r\n" + pipeline},
		"a blocked command":  {requests: pipeline},
		"the queue is stuck": {requests: echo(400_000), occupied: sharedMemory},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s, l := answered(t, false, true)
			defer s.occupy(c.occupied)()
			sent := s.sendAll(c.requests)
			receive(t, l, c.requests)
			<-sent
			l.crash()
			s.closed(resume.TooLarge)
		})
	}
}

// The client reads only after its last request, and the node's confirmations are stuck behind its replies.
func TestPipelineThatIsSentBeforeItIsRead(t *testing.T) {
	requests, replies := strings.Repeat(echo(100_000), 4*maxKept/100_000), string(flood())
	eachResumable(t, func(t *testing.T, s *scripted, l *primaryLink) {
		written := fill(t, l, []byte(unconfirmed(replies)))
		sent := s.sendAll(requests)
		receive(t, l, requests)
		<-sent
		receive(t, s.client, replies)
		written()
	})
}

func TestLengthOfAPause(t *testing.T) {
	pipeline := strings.Repeat(echo(1000), 100)
	for name, c := range map[string]struct {
		requests string
		unread   bool // the client takes no replies
		want     time.Duration
	}{
		"inside a request":     {requests: echo(200_000)[:100_000]},
		"inside a transaction": {requests: "*1\r\n$5\r\nMULTI\r\n" + pipeline},
		"no confirmation":      {requests: pipeline, want: pauseSteps * pauseStep},
		"unread replies":       {requests: pipeline, unread: true, want: pauseStep},
	} {
		bubble.Test(t, func(t *testing.T) {
			all := NewResumptions(nil)
			s := &resumable{r: &Relay{cfg: Config{Resumptions: all}}, open: &leg{}}
			all.set(new(share), waitFrom)
			s.ledger.Request([]byte(c.requests))
			all.charge(&s.ledger, &s.share)
			if c.unread {
				s.pacer.writes.Add(1)
			}

			began := time.Now()
			for range 2 { // a pause in vain is not repeated
				s.pacer.due = s.mustPause()
				s.awaitConfirmations()
			}
			if took := time.Since(began); took != c.want {
				t.Errorf("%s: the client was not read for %v, want %v", name, took, c.want)
			}
		})
	}
}

func TestPlannedMoveEndsAPause(t *testing.T) {
	request := echo(ownMemory)[:sayBuffer/2]
	eachResumable(t, func(t *testing.T, s *scripted, l *primaryLink) {
		defer s.occupy(sharedMemory)()
		send(t, s.client, request)
		s.awaitQueued()
		send(t, l, "\x01\x00\x00\x00\x02{}")
		got, err := io.ReadAll(l)
		must(t, err)
		budget := s.relay.cfg.Resumptions
		budget.mu.Lock()
		defer budget.mu.Unlock()
		if string(got) != request || budget.jammed {
			t.Errorf("the node got %d bytes; the wait ran out of time: %v", len(got), budget.jammed)
		}
	})
}

func TestLargeReplyIsResumableWithoutTheBudget(t *testing.T) {
	reply := strings.Repeat("r", 400_000)
	for next, closes := range map[string]bool{reply: false, "R" + reply[1:]: true} {
		eachResumable(t, func(t *testing.T, s *scripted, l *primaryLink) {
			defer s.occupy(sharedMemory)()
			send(t, s.client, "b")
			receive(t, l, "b")
			written := fill(t, l, []byte(unconfirmed(reply)))
			receive(t, s.client, reply)
			written()
			l.crash()

			send(t, s.next(), confirm(2, next+"end"))
			if closes {
				s.closed(resume.ReplyChanged)
			} else {
				receive(t, s.client, "end")
			}
		})
	}
}

func TestClaimsAreGrantedInOrder(t *testing.T) {
	var b budget
	var others share
	b.set(&others, waitFrom-1)
	large, _ := b.reserve(3)
	small, _ := b.reserve(1)
	if small == nil {
		t.Fatal("a small request has overtaken a large one")
	}
	b.set(&others, waitFrom-3)
	if !b.leave(large, false) || b.leave(small, true) {
		t.Fatal("the first claim is not the one that was granted")
	}
	if c, reserved := b.reserve(1); c != nil || reserved {
		t.Error("a request waits in a jammed queue")
	}
	b.release(&others)
	b.reserve(waitFrom - 3)
	if c, _ := b.reserve(1); c == nil {
		t.Error("the queue stays jammed")
	}
}
