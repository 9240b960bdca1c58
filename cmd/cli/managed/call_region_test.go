package managed

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/controlapi"
	apiclient "github.com/redoubtdb/redoubt/control/client"
	"github.com/redoubtdb/redoubt/control/spec"
)

func clientOf(t *testing.T, api http.HandlerFunc) *apiclient.Client {
	server := httptest.NewTLSServer(api)
	t.Cleanup(server.Close)
	c, err := apiclient.New(apiclient.Config{URL: server.URL, Token: "token", Transport: server.Client().Transport})
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func TestSwitchoverSendsItsTimeoutAndExplainsAnInterruption(t *testing.T) {
	for timeout, want := range map[time.Duration]string{0: `{"generation":1}`, 5 * time.Second: `{"generation":1,"timeout":"5s"}`} {
		ctx, interrupt := context.WithCancel(t.Context())
		client := clientOf(t, func(w http.ResponseWriter, r *http.Request) {
			if r.Method == http.MethodPost {
				if got, _ := io.ReadAll(r.Body); strings.TrimSpace(string(got)) != want {
					t.Errorf("sent %s, want %s", got, want)
				}
				interrupt()
			}
			fmt.Fprint(w, `{"role":"standby","generation":1}`)
		})
		cmd := &cobra.Command{}
		cmd.SetContext(ctx)
		err := Call{cmd, client, &controlapi.Options{JSON: new(false)}, &controlapi.Waiter{Timeout: time.Minute}, "shop"}.Switchover(0, timeout, false)
		if errors.Is(err, context.Canceled) || !strings.Contains(fmt.Sprint(err), "switchover --cancel") {
			t.Errorf("got %v", err)
		}
	}
}

func TestStandbyReusesALeftoverACL(t *testing.T) {
	for aclOfBank, want := range map[string]string{"bank": "<nil>", "shop": "cluster bank uses ACL shop"} {
		client := clientOf(t, func(w http.ResponseWriter, r *http.Request) {
			switch request := r.Method + " " + r.URL.Path; request {
			case "GET /v1/clusters":
				fmt.Fprintf(w, `{"items":[{"spec":{"name":"bank","acl_name":%q}}]}`, aclOfBank)
			case "GET /v1/acls/shop", "POST /v1/clusters":
				fmt.Fprint(w, "{}")
			default:
				t.Errorf("unexpected %s", request)
			}
		})
		if _, err := createStandby(t.Context(), client, spec.Cluster{Name: "shop", ACLName: "shop"}); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}
