package controlapi

import (
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/spf13/cobra"

	apiclient "github.com/redoubtdb/redoubt/control/client"
	"github.com/redoubtdb/redoubt/control/health/condition"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/test/bubble"
)

func TestInterruptedWaitNamesTheOperation(t *testing.T) {
	for _, operation := range []wire.Operation{{State: wire.Running}, {State: wire.Done}, {State: wire.Failed}} {
		ctx, interrupt := context.WithCancel(t.Context())
		defer interrupt()
		var polled atomic.Bool
		api := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			if polled.Swap(true) {
				interrupt()
			}
			w.Header().Set("Content-Type", "application/json")
			_ = json.NewEncoder(w).Encode(operation)
		}))
		defer api.Close()
		client, err := apiclient.New(apiclient.Config{URL: api.URL, Token: "token", Transport: api.Client().Transport})
		if err != nil {
			t.Fatal(err)
		}
		var cmd cobra.Command
		var stderr strings.Builder
		cmd.SetContext(ctx)
		cmd.SetErr(&stderr)
		err = waiting().Follow(&cmd, client, "op-1")
		if named := strings.Contains(stderr.String(), "operation wait op-1"); named != (operation.State == wire.Running) || (err == nil) != (operation.State == wire.Done) {
			t.Errorf("%s: printed %q, and returned %v", operation.State, stderr.String(), err)
		}
	}
}

// stuckAPI reports an operation that keeps failing.
type stuckAPI struct{}

func (stuckAPI) RoundTrip(*http.Request) (*http.Response, error) {
	operation, w := wire.Operation{State: wire.Running}, httptest.NewRecorder()
	operation.Progress.Text = "retrying: it is needed"
	w.Header().Set("Content-Type", "application/json")
	err := json.NewEncoder(w).Encode(operation)
	return w.Result(), err
}

func TestLongWaitGivesItsReasonWithoutATerminal(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		client, err := apiclient.New(apiclient.Config{URL: "https://127.0.0.1", Token: "token", Transport: stuckAPI{}})
		if err != nil {
			t.Fatal(err)
		}
		for flags, lines := range map[string]int{"--timeout 10s": 0, "--timeout 100s": 1, "--timeout 100s --json": 0} {
			var cmd cobra.Command
			var stderr strings.Builder
			cmd.SetContext(t.Context())
			cmd.SetErr(&stderr)
			cmd.Flags().Bool("json", false, "")
			w := AddWait(&cmd)
			if err := cmd.ParseFlags(strings.Fields("--wait " + flags)); err != nil {
				t.Fatal(err)
			}
			if err := w.Follow(&cmd, client, "op-1"); err == nil || strings.Count(stderr.String(), "Still waiting: retrying: it is needed\n") != lines {
				t.Errorf("%s: printed %q, and returned %v", flags, stderr.String(), err)
			}
		}
	})
}

func TestWaitPrintsTheRepliesThatItsOperationDropped(t *testing.T) {
	began := time.Unix(1e9, 0)
	event := func(after time.Duration, reason, message string) wire.Event {
		return wire.Event{Time: began.Add(after), Type: wire.Warning, Reason: reason, Message: message}
	}
	api := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var answer any = wire.Operation{Resource: "clusters/shop", State: wire.Done, Started: began, Ended: began.Add(time.Minute)}
		if r.URL.Path == "/v1/events" && r.FormValue("resource") == "clusters/shop" {
			answer = wire.List[wire.Event]{Items: []wire.Event{
				event(time.Hour, condition.RepliesDropped, "later"),
				event(time.Minute, condition.RepliesDropped, "node a dropped one"),
				event(time.Second, "Other", "unrelated"),
				event(-time.Second, condition.RepliesDropped, "earlier"),
			}}
		}
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(answer)
	}))
	defer api.Close()
	client, err := apiclient.New(apiclient.Config{URL: api.URL, Token: "token", Transport: api.Client().Transport})
	if err != nil {
		t.Fatal(err)
	}

	var cmd cobra.Command
	var stderr strings.Builder
	cmd.SetContext(t.Context())
	cmd.SetErr(&stderr)
	err = waiting().Follow(&cmd, client, "op-1")
	if err != nil || stderr.String() != "Warning: RepliesDropped: node a dropped one\n" {
		t.Errorf("printed %q, and returned %v", &stderr, err)
	}
}

func TestOperationOfARepeatedUpdate(t *testing.T) {
	const blocked = `{"reason":"clear text"}`
	for _, c := range []struct {
		kind         wire.OpKind
		state        wire.OpState
		status, want string
	}{
		{wire.OpUpdate, wire.Running, `{}`, "op-1"},
		{wire.OpCreate, wire.Running, `{}`, "op-1"},
		{wire.OpUpdate, wire.Failed, blocked, "op-1"},
		{wire.OpUpdate, wire.Failed, `{}`, ""},
		{wire.OpUpdate, wire.Done, `{}`, ""},
		{wire.OpFailover, wire.Failed, blocked, ""},
	} {
		api := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			_ = json.NewEncoder(w).Encode(wire.List[wire.Operation]{Items: []wire.Operation{{ID: "op-1", Kind: c.kind, State: c.state, Version: 2}}})
		}))
		defer api.Close()
		client, err := apiclient.New(apiclient.Config{URL: api.URL, Token: "token", Transport: api.Client().Transport})
		if err != nil {
			t.Fatal(err)
		}
		got, err := OperationOf(t.Context(), client, "shop", &wire.Resource[struct{}]{Version: 2, Status: json.RawMessage(c.status)})
		if err != nil || got != c.want {
			t.Errorf("%+v: %q, %v", c, got, err)
		}
	}
}

func waiting() *Waiter { return &Waiter{Wait: true, Timeout: time.Hour} }
