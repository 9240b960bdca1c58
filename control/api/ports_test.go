package api_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/control/apitest"
	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/control/wire"
)

func TestEndpointPortsAreCheckedAndKept(t *testing.T) {
	a := apitest.Start(t)
	if err := fleet.Open(a.Etcd, fleet.Options{}).SetEndpoint(t.Context(), nil, "bank", &fleet.Endpoint{ClusterPort: 6390}); err != nil {
		t.Fatal(err)
	}
	const shop = `"name":"shop","node_memory":"1GiB","acl_name":"open-access"`
	for _, c := range []struct {
		status        int
		request, want string
	}{
		{201, `POST clusters {` + shop + `,"standby":true,"mirror_store":"none","inherit":["tls_enabled"]}`, `"endpoint_ports","tls_enabled"]`},
		{422, `PATCH clusters/shop {"version":1,"tls_enabled":false,"inherit":[]}`, "cannot be changed in place"},
		{422, `PATCH clusters/shop {"version":1,"endpoint_ports":[6390]}`, "taken by cluster bank"},
		{422, `PATCH clusters/shop {"version":1,"endpoint_ports":[6391,6391]}`, "twice"},
		{422, `PATCH clusters/shop {"version":1,"endpoint_ports":[0]}`, "between 1024"},
		{422, `PATCH clusters/shop {"version":1,"endpoint_ports":[6391,6392,6393,6394]}`, "at most 3"},
		{422, `PATCH clusters/shop {"version":1,"endpoint_ports":["6391"]}`, "list of integers"},
		{200, `PATCH clusters/shop {"version":1,"endpoint_ports":[6391]}`, "[6391]"},
		{200, `PUT clusters/shop {"version":2,` + shop + `}`, "[6391]"}, // as an older provider sends it
		{422, `POST clusters/shop/detach {"generation":1,"allow_client_changes":true}`, "only to a switchover"},
	} {
		if got := (caller{t, a, a.Tokens[wire.Admin]}).do(c.status, c.request); !strings.Contains(got, c.want) {
			t.Errorf("%s: %s, want %q", c.request, got, c.want)
		}
	}
}

func TestCreationIsRefusedWhenThePortsRunOut(t *testing.T) {
	a := apitest.Start(t)
	host := fleet.Host{ID: "h1", Instance: "one", FirstPort: 6379, LastPort: 6479, FirstEndpointPort: 6379, LastEndpointPort: 6479}
	registration, err := fleet.Open(a.Etcd, fleet.Options{TTL: time.Hour}).Register(t.Context(), host)
	if err != nil {
		t.Fatal(err)
	}
	defer registration.Close()
	create := func(status int, name string) string {
		return caller{t, a, a.Tokens[wire.Admin]}.do(status, `POST clusters {"name":"`+name+`","node_memory":"1GiB","acl_name":"open-access"}`)
	}

	// No control plane runs, so none of these has its endpoint yet, as in one apply of Terraform.
	for i := range 17 {
		create(201, fmt.Sprint("shop", i))
	}
	if got := create(422, "bank"); !strings.Contains(got, "no ports left for another endpoint") {
		t.Errorf("the 18th cluster: %s", got)
	}
	create(409, "shop0")
}
