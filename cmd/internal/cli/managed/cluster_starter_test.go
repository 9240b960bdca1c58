package managed

import (
	"encoding/json"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	apiclient "github.com/redoubtdb/redoubt/control/client"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
)

func TestNewUserIsTheDefaultUserWhereThatIsPossible(t *testing.T) {
	for _, c := range []struct {
		older bool
		flag  *string
		want  string
	}{{false, nil, "shop"}, {false, new(""), ""}, {true, nil, ""}, {true, new("shop"), "refused"}} {
		server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			var made wire.Resource[spec.Cluster]
			_ = json.NewDecoder(r.Body).Decode(&made.Spec)
			if c.older && made.Spec.DefaultUser != nil {
				w.Header().Set("Content-Type", "application/problem+json")
				w.WriteHeader(http.StatusUnprocessableEntity)
				fmt.Fprintf(w, `{"type":%q,"status":422,"errors":[{"path":"default_user","message":"unknown field"}]}`, wire.ProblemInvalid)
				return
			}
			_ = json.NewEncoder(w).Encode(made)
		}))
		defer server.Close()
		client, err := apiclient.New(apiclient.Config{URL: server.URL, Token: "token", CA: pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})})
		if err != nil {
			t.Fatal(err)
		}
		defer client.Close()
		cmd, stderr := &cobra.Command{}, &strings.Builder{}
		cmd.SetContext(t.Context())
		cmd.SetErr(stderr)
		got := "refused"
		made, err := createWithUser(cmd, client, spec.Cluster{Name: "shop", ACLName: "shop", DefaultUser: c.flag})
		if err == nil {
			got = made.Spec.DefaultUserName()
		}
		if got != c.want || (stderr.Len() > 0) != (c.older && c.flag == nil) {
			t.Errorf("%+v: got %q, %v, and %q", c, got, err, stderr)
		}
	}
}

func TestWarningIfTheDefaultSizeIsBelowTheSnapshotsSource(t *testing.T) {
	statuses := map[string]spec.SnapshotStatus{
		"same":    {ClusterConfiguration: &spec.Cluster{NodeMemory: 1 << 30}},
		"larger":  {ClusterConfiguration: &spec.Cluster{NodeMemory: 4 << 30}},
		"sharded": {ClusterConfiguration: &spec.Cluster{NodeMemory: 1 << 30, NumShards: 3}},
		"new":     {},
	}
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_ = json.NewEncoder(w).Encode(map[string]any{"status": statuses[path.Base(r.URL.Path)]})
	}))
	defer server.Close()
	client, err := apiclient.New(apiclient.Config{URL: server.URL, Token: "token", CA: pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})})
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	for _, c := range []struct {
		snapshot string
		shards   int
		want     string
	}{{"", 1, ""}, {"same", 1, ""}, {"new", 1, ""}, {"larger", 1, "4.00 GiB"}, {"sharded", 1, "3.00 GiB"}, {"sharded", 3, ""}} {
		got := snapshotSizeWarning(t.Context(), client, spec.Cluster{Name: "drill", SnapshotName: c.snapshot, NodeMemory: 1 << 30, NumShards: c.shards})
		if !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
