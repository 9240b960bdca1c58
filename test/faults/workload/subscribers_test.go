package workload

import (
	"strings"
	"testing"
)

func TestCheckSubscription(t *testing.T) {
	published := map[string]Result{
		"early":   {Call: 5, Return: 15}, // concurrent with SUBSCRIBE
		"a":       {Call: 20, Return: 30},
		"b":       {Call: 40, Return: 50},
		"with-b":  {Call: 45, Return: 55},
		"unknown": {Call: 56, Return: 57, Outcome: Unknown},
		"refused": {Call: 58, Return: 59, Outcome: Refused},
		"c":       {Call: 60, Return: 70},
	}
	for _, tt := range []struct {
		received  string
		openUntil int64
		want      string
	}{
		{"early a b with-b unknown c", 80, ""},
		{"a with-b b c", 80, ""},
		{"a b with-b c unknown", 80, ""},
		{"", 0, ""},
		{"a with-b", 0, ""},
		{"a b with-b", 65, ""},
		{"a b with-b", 80, "missed 1 acknowledged messages, the first c"},
		{"a c", 0, "missed 2 acknowledged messages, the first b"},
		{"b", 0, "the first a"},
		{"a unknown", 0, "missed 2"},
		{"", 80, "missed 4"},
		{"a a", 0, "twice"},
		{"a b with-b unknown unknown", 0, "twice"},
		{"b a", 0, "a was received after b"},
		{"a b with-b refused", 0, "never published"},
		{"alien", 0, "never published"},
	} {
		s := subscription{since: 10, openUntil: tt.openUntil, received: strings.Fields(tt.received)}
		expectError(t, tt, s.check(published), tt.want)
	}
}

func TestSubscribersFindFaults(t *testing.T) {
	server := startServer(t)
	for _, tt := range []struct {
		name, what string
		lie        lie
	}{
		{"gap", "missed", sometimes("PUBLISH", instead(eval("return 1")...))},
		{"deaf", "missed", always("SUBSCRIBE", instead("SUBSCRIBE", "another channel"))},
		{"unsubscribed", "was sent PONG", always("SUBSCRIBE", instead(sayOK...))},
		{"duplicate", "twice", sometimes("PUBLISH", func(c []string) []string {
			return eval("redis.call('PUBLISH', KEYS[1], ARGV[1]) return redis.call('PUBLISH', KEYS[1], ARGV[1])", c[1:]...)
		})},
	} {
		t.Run(tt.name, func(t *testing.T) { expectLie(t, server.lying(t, tt.lie), NewSubscribers, tt.what) })
	}
}
