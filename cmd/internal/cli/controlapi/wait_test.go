package controlapi

import (
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/spf13/cobra"

	apiclient "github.com/redoubtdb/redoubt/control/client"
	"github.com/redoubtdb/redoubt/control/wire"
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
		err = AlwaysWait(&cmd).Follow(&cmd, client, "op-1")
		if named := strings.Contains(stderr.String(), "operation wait op-1"); named != (operation.State == wire.Running) || (err == nil) != (operation.State == wire.Done) {
			t.Errorf("%s: printed %q, and returned %v", operation.State, stderr.String(), err)
		}
	}
}
