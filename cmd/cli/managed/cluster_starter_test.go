package managed

import (
	"encoding/json"
	"encoding/pem"
	"net/http"
	"net/http/httptest"
	"path"
	"strings"
	"testing"

	apiclient "github.com/redoubtdb/redoubt/control/client"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
)

func TestNewUserIsTheDefaultUserUnlessAFlagChooses(t *testing.T) {
	for _, c := range []struct {
		flag *string
		want string
	}{{nil, "shop"}, {new(""), ""}} {
		server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			var made wire.Resource[spec.Cluster]
			_ = json.NewDecoder(r.Body).Decode(&made.Spec)
			_ = json.NewEncoder(w).Encode(made)
		}))
		defer server.Close()
		client, err := apiclient.New(apiclient.Config{URL: server.URL, Token: "token", CA: pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})})
		if err != nil {
			t.Fatal(err)
		}
		defer client.Close()
		made, err := createWithUser(t.Context(), client, spec.Cluster{Name: "shop", ACLName: "shop", DefaultUser: c.flag})
		if err != nil || made.Spec.DefaultUserName() != c.want {
			t.Errorf("%+v: got %+v, %v", c, made, err)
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
