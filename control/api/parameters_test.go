package api_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/control/api"
	"github.com/redoubtdb/redoubt/control/apitest"
	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/s3segments"
)

func TestClusterParameters(t *testing.T) {
	a := apitest.StartWith(t, api.Access{MirrorStores: map[string]s3segments.Config{"west": {}}})
	admin := caller{t, a, a.Tokens[wire.Admin]}
	says := func(status int, want, request string) {
		t.Helper()
		if got := admin.do(status, request); !strings.Contains(got, want) {
			t.Errorf("%s: %s, want %q", request, got, want)
		}
	}
	patch := func(status int, want, parameters string) {
		t.Helper()
		version := parsed[wire.Resource[any]](t, admin.do(200, "GET clusters/shop")).Version
		says(status, want, fmt.Sprintf(`PATCH clusters/shop {"version":%d,"parameters":{%s}}`, version, parameters))
	}
	put := func(key, value string) {
		if _, err := a.Etcd.Put(t.Context(), key, value); err != nil {
			t.Fatal(err)
		}
	}
	const tuned = `,"parameter_group_name":"tuned","mirror_store":"west"`
	admin.do(201, `POST parameter-groups {"name":"tuned"}`)
	says(422, "could not start", "POST clusters "+smallCluster("shop", `,"parameters":{"head-limit":"1mb"}`))
	admin.do(201, "POST clusters "+smallCluster("shop", tuned+`,"parameters":{"segment-age":"1s"}`))
	says(200, "segment-age", "PUT clusters/shop "+smallCluster("shop", tuned+`,"version":1,"description":"by an older provider"`))
	if got := admin.do(200, "PUT clusters/shop "+smallCluster("shop", tuned+`,"version":2,"parameters":{}`)); strings.Contains(got, `"parameters"`) {
		t.Errorf("the field stays in %s", got)
	}
	patch(422, "cannot be set", `"audit-log":"off"`)
	patch(422, "did you mean", `"segment-ag":null`)

	// Each layer is valid by itself.
	patch(200, "", `"head-limit":"40mb"`)
	says(422, "could not start", `PATCH parameter-groups/tuned {"version":1,"parameters":{"segment-size":"16mb"}}`)
	a.Hosts.Set(fleet.Host{ID: "h1", NodeSettings: map[string]string{"segment-size": "16mb"}})
	patch(422, "could not start", `"head-limit":"50mb"`)
	patch(200, "", `"head-limit":null`)

	patch(200, "", `"timeout":"5"`)

	const pair = `{"format":1,"number":9,"generation":3,"phase":%q,"region":"a","peer":"b"}`
	put("/redoubt/shop/users/default", `{"rules":"off"}`)
	put("/redoubt/shop/parameters/maxclients", `{"value":"99"}`)
	put("/redoubt/shop/pair", fmt.Sprintf(pair, "following"))
	patch(409, "primary region", `"maxclients":"50"`)
	patch(409, "primary region", `"maxclients":null`)
	put("/redoubt/shop/pair", fmt.Sprintf(pair, "primary"))
	patch(503, "try again", `"maxclients":null`) // the reconciler has yet to record what is inherited
	patch(200, "", `"maxclients":"99"`)

	patch(200, "", `"timeout":null`)
}
