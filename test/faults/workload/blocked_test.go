package workload

import (
	"testing"
	"time"
)

func TestCheckPop(t *testing.T) {
	const timeout = time.Second
	for _, tt := range []struct {
		r          Result
		value, err string
	}{
		{Result{Value: []any{"queue", "a"}}, "a", ""},
		{Result{Value: []any{"queue", []any{"a"}}}, "a", ""},
		{Result{Value: "a"}, "a", ""},
		{Result{Return: int64(timeout)}, "", ""},
		{Result{Return: int64(timeout / 2)}, "", "timed out after 500ms"},
		{Result{Err: errorReply("UNBLOCKED force unblock")}, "", "UNBLOCKED"},
		{Result{Outcome: Unknown, Err: errNotConnected}, "", ""},
		{Result{Outcome: Refused, Err: errorReply("LOGFULL")}, "", ""},
	} {
		value, err := checkPop(tt.r, timeout)
		expectError(t, tt.r, err, tt.err)
		if value != tt.value {
			t.Errorf("%+v: element %q, want %q", tt.r, value, tt.value)
		}
	}
}

func TestBlockedFindsFaults(t *testing.T) {
	server := startServer(t)
	for _, tt := range []struct {
		name, what string
		lie        lie
	}{
		{"unblocked", "UNBLOCKED", always("BRPOP", instead(fail("UNBLOCKED force unblock")...))},
		{"early timeout", "timed out after", always("BRPOP", instead(eval("return false")...))},
		{"delivered twice", "twice", always("LPUSH", func(c []string) []string { return append(c, c[2]) })},
		{"lost", "neither there nor popped", sometimes("LPUSH", instead(eval("return 1")...))},
		{"timeout added", "has nothing to wait for", func(_ map[string]int, c []string) []string {
			if c[0] == "BLPOP" || c[0] == "BZPOPMIN" || c[0] == "XREAD" {
				return []string{"BLPOP", "no such key", "0.01"}
			}
			return c
		}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			expectLie(t, server.lying(t, tt.lie), NewBlocked, tt.what)
		})
	}
}
