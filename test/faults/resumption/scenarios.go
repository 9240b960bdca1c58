// Package resumption arranges the events in which one guard of resumable connections matters. Random faults rarely
// produce them. The simulation and the fault campaign run the same scenarios, each on its own Stage.
//
// A scenario checks only what clients can see: a connection gets its true replies or is closed, and no command is
// executed twice.
package resumption

import (
	"strconv"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/data/replyset"
	"github.com/redoubtdb/redoubt/internal/broken"
)

// settle is longer than a request or a resumption takes.
const settle = time.Second

// Scenario is one sequence of events.
type Scenario struct {
	Name   string
	About  string
	Finds  broken.Variant
	Closes string // the reason for which the relay counts the connection as closed, if it does

	play func(*scene)
}

// All returns every scenario.
func All() []Scenario {
	return []Scenario{
		{"lost-reply", "a relay's link breaks before a write's reply arrives", broken.UnloggedReply, "", lostReply},
		{"half-open-link", "the link of a blocked client breaks, and only the relay notices", broken.UnfencedLink, "", halfOpenLink},
		{"displaced-reply", "a link breaks after other clients' large replies have displaced a stored one", broken.OffsetsFreed, "too_large", displacedReply},
		{"unstored-reply", "a link breaks after a write that follows a read too large to store", broken.ReplyGapIgnored, "too_large", unstoredReply},
		{"half-reply", "a link breaks in the middle of a value, which then changes", broken.ReplyUncompared, "reply_changed", halfReply},
		{"abandoned-request", "a link loses a request whose client has given up", broken.HangUpIgnored, "", abandonedRequest},
	}
}

func lostReply(s *scene) {
	s.HoldReplies()
	s.send("INCR", s.key)
	s.pause(settle)
	s.Break()
	s.expectUnlessClosed("1")
	s.expectValue("1")
}

// displacedReply exceeds the limit on stored replies. The other clients block in advance, because a relay withholds
// requests from a silent link.
func displacedReply(s *scene) {
	const (
		size  = replyset.MaxReply - 100
		write = "redis.call('INCR', KEYS[1]) return string.rep('a', ARGV[1])"
		pace  = 50 * time.Millisecond // a reply is not stored while the log head is full
	)
	large, queue := strings.Repeat("a", size), s.key+":others"
	others := make([]conn, replyset.MaxMemory/size+2)
	for i := range others {
		if others[i], s.err = connect(s.ctx, s.DialRelay); s.err != nil {
			return
		}
		defer others[i].Close()
		if s.err = others[i].send("BLPOP", queue, "0"); s.err != nil {
			return
		}
	}
	s.pause(settle)
	s.HoldReplies()
	s.send("EVAL", write, "1", s.key, strconv.Itoa(size))
	for range others {
		s.pause(pace)
		s.direct("RPUSH", queue, large)
	}
	for s.err == nil && s.direct("LLEN", queue) != "0" { // the pops wait for the budget
		s.pause(pace)
	}
	for _, c := range others { // some have lost their replies too
		c.Close()
	}
	s.pause(settle)
	s.Break()
	s.expectUnlessClosed(large)
	s.expectValue("1")
}

func halfOpenLink(s *scene) {
	s.send("BLPOP", s.key, "0")
	s.pause(settle)
	s.BreakAtRelay()
	s.pause(settle)
	s.direct("RPUSH", s.key, "first", "second")
	s.expectUnlessClosed(s.key + " first")
}

func unstoredReply(s *scene) {
	large := strings.Repeat("a", replyset.MaxEarlier+1)
	s.direct("SET", s.key, large)
	s.HoldReplies()
	s.send("GET", s.key)
	s.send("APPEND", s.key, "b")
	s.pause(settle)
	s.Break()
	s.expectUnlessClosed(large)
	s.pause(settle)
	s.expectValue(large + "b")
}

func halfReply(s *scene) {
	const size = 900 << 10
	before, after := strings.Repeat("a", size), strings.Repeat("b", size)
	s.direct("SET", s.key, before)
	s.SlowReplies()
	s.send("GET", s.key)
	s.awaitReplyStart()
	s.HoldReplies()
	s.direct("SET", s.key, after)
	s.Break()
	s.expectUnlessClosed(before)
}

func abandonedRequest(s *scene) {
	s.HoldRequests()
	s.send("INCR", s.key)
	s.client.Close()
	s.pause(settle)
	s.direct("INCR", s.key) // the client's retry
	s.Break()
	s.pause(settle)
	s.expectValue("1")
}
