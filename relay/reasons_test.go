package relay

import (
	"context"
	"net"
	"testing"

	"github.com/redoubtdb/redoubt/relay/channel"
	"github.com/redoubtdb/redoubt/relay/resume"
)

func TestCloseReasonFollowsTheLastAnswer(t *testing.T) {
	for answer, want := range map[string]resume.Reason{
		"this node does not lead the epoch": resume.NoPrimary,
		"max number of clients reached":     resume.MaxClients,
		"sidecar relays are disabled":       resume.Refused,
	} {
		relay, node := net.Pipe()
		go func() {
			defer node.Close()
			if _, err := channel.Receive(node); err == nil {
				_ = channel.Answer(node, answer) // Negotiate reports a failure
			}
		}()
		_, err := channel.Negotiate(relay, channel.Passed{Client: "127.0.0.1:1", Local: "127.0.0.1:2"})
		var last lastRefusal
		last.note(err)
		if got, queued := closeReason(err, false), closeReason(last.explain(context.DeadlineExceeded), false); got != want || queued != want {
			t.Errorf("%v: got %s, and %s for a queued connection, want %s", err, got, queued, want)
		}
	}
}
