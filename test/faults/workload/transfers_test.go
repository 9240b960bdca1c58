package workload

import (
	"context"
	"reflect"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/redoubtdb/redoubt/test/testenv"
)

func TestCheckTransaction(t *testing.T) {
	const (
		full     = errorReply("LOGFULL the log head is full")
		aborted  = errorReply("EXECABORT Transaction discarded because of previous errors.")
		noScript = errorReply("NOSCRIPT No matching script")
		readOnly = errorReply("READONLY You can't write against a read only replica.")
	)
	one, two := int64(1), int64(2)
	exec := func(reply any) []any { return []any{"OK", "QUEUED", "QUEUED", reply} }
	for _, tt := range []struct {
		name      string
		replies   []any
		outcome   Outcome
		violation string
	}{
		{"whole", exec([]any{one, two}), Done, ""},
		{"interrupted", exec(errorReply("EXECABORT Transaction rolled back because of: the command was interrupted")), Refused, ""},
		{"refused at EXEC", exec("EXECABORT Transaction discarded because of: " + full), Refused, ""},
		{"refused when queued", []any{"OK", full, "QUEUED", aborted}, Refused, ""},
		{"every script refused", exec([]any{full, full}), Refused, ""},
		{"log full after the debit", exec([]any{one, full}), Done, "committed in part"},
		{"log full before the credit", exec([]any{full, two}), Done, "committed in part"},
		{"script lost", exec([]any{one, noScript}), Done, "committed in part"},
		{"read-only after the debit", exec([]any{one, readOnly}), Done, "committed in part"},
		{"script killed", exec([]any{one, errorReply("ERR Script killed")}), Done, "committed in part"},
		{"both scripts lost", exec([]any{noScript, noScript}), Done, "every command failed"},
		{"read-only at the primary port", []any{"OK", readOnly, "QUEUED", aborted}, Done, "READONLY"},
		{"aborted for no reason", exec(aborted), Done, "EXEC of 2 commands"},
		{"a command dropped", exec([]any{one}), Done, "EXEC of 2 commands"},
		{"refused when queued and run", []any{"OK", full, "QUEUED", []any{two}}, Done, "EXEC of 2 commands"},
		{"nil without WATCH", exec(nil), Done, "EXEC of 2 commands"},
	} {
		outcome, value, err := checkTransaction(tt.replies)
		if outcome != tt.outcome {
			t.Errorf("%s: %v, want %v", tt.name, outcome, tt.outcome)
		}
		if outcome == Done {
			expectError(t, tt.name, err, tt.violation)
		}
		if err == nil && !reflect.DeepEqual(value, []any{one, two}) {
			t.Errorf("%s: balances %v", tt.name, value)
		}
	}
}

func TestTransfersFindFaults(t *testing.T) {
	server := startServer(t)
	for _, tt := range []struct {
		name, what string
		lie        lie
	}{
		{"script cache lost", "NOSCRIPT", sometimes("EVALSHA", func(c []string) []string {
			return append([]string{c[0], strings.Repeat("0", 40)}, c[2:]...)
		})},
		{"script refused", "committed in part", sometimes("EVALSHA", instead(fail("LOGFULL no room")...))},
		{"command dropped silently", "the sum is", sometimes("INCRBY", func(c []string) []string { return []string{c[0], c[1], "0"} })},
	} {
		t.Run(tt.name, func(t *testing.T) { expectLie(t, server.lying(t, tt.lie), NewTransfers, tt.what) })
	}
}

// Requested transactions are sent and have their weight, and each client sends its script once.
func TestRequestedTransfers(t *testing.T) {
	var sources, slow atomic.Int64
	server := servers{testenv.Redis8.Start(t).Addr} // Redis 7.0 has no os.clock
	env := server.lying(t, func(_ map[string]int, c []string) []string {
		if c[0] == "EVAL" || c[0] == "SCRIPT" {
			sources.Add(1)
		}
		if strings.HasPrefix(c[0], "EVAL") && c[7] != "0" {
			slow.Add(1)
			c[7] = "1"
		}
		return c
	})
	db := connected(t, server[0])
	w := NewTransfers(env)
	ctx, cancel := context.WithCancel(t.Context())
	var requests sync.WaitGroup
	var taken atomic.Bool
	requests.Go(func() {
		for _, weight := range []Weight{Slow, Large, Large, Large} {
			env.RequestTransfer(ctx, weight)
		}
		taken.Store(true)
	})
	runFor(t, env, w, 0, taken.Load)
	cancel()
	requests.Wait()
	expectClean(t, env, w)
	expect(t, db.Read("STRLEN", w.paddingKey()), Done, int64(largeBytes))
	if sources.Load() != int64(w.Clients()) || slow.Load() != 1 {
		t.Errorf("%d scripts were sent by %d clients; %d were slow", sources.Load(), w.Clients(), slow.Load())
	}
}

func TestPlanTransfer(t *testing.T) {
	d := newEnv().NewClient().Rand
	for weight, want := range map[Weight][2]int{light: {}, medium: {mediumBytes, 0}, Large: {largeBytes, 0}, Slow: {0, slowMs}} {
		for range 50 {
			steps := planTransfer(d, weight, "a", "b", 5)
			var got [2]int
			sum, scripts := int64(0), 0
			for _, s := range steps {
				if sum += s.amount; !s.plain {
					got, scripts = [2]int{got[0] + s.size, got[1] + s.waitMs}, scripts+1
				}
			}
			if got != want || sum != 0 || scripts == 0 || steps[0].amount != -5 {
				t.Fatalf("weight %d: %+v", weight, steps)
			}
		}
	}
}
