package api_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/control/api"
	"github.com/redoubtdb/redoubt/control/apitest"
	"github.com/redoubtdb/redoubt/control/reconcile"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/s3segments"
)

func TestOnlyAnExplicitRequestDropsInheritedSettings(t *testing.T) {
	a := apitest.StartWith(t, api.Access{MirrorStores: map[string]s3segments.Config{"west": {}}})
	must := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	says := func(status int, want, request string) {
		t.Helper()
		if got := (caller{t, a, a.Tokens[wire.Admin]}).do(status, request); !strings.Contains(got, want) {
			t.Errorf("%s: %s, want %q", request, got, want)
		}
	}
	enter := func(phase string) {
		must(a.Etcd.Put(t.Context(), "/redoubt/shop/pair", fmt.Sprintf(`{"format":1,"number":9,"generation":2,"phase":%q,"region":"a","peer":"b"}`, phase)))
	}
	user := func(name, access string) spec.User {
		return spec.User{Name: name, AccessString: access, Authentication: spec.NoPassword}
	}
	here := []spec.User{user("app", "on"), user("bob", "on")}
	for _, u := range here {
		must(a.Store.Users.Create(t.Context(), "test", u))
	}
	const cluster = `"name":"shop","node_memory":"1GiB","acl_name":"apps","parameter_group_name":"tuned","mirror_store":"west","parameters":{"timeout":"5"}`
	says(201, "", `POST acls {"name":"apps","user_names":["app","bob"]}`)
	says(201, "", `POST parameter-groups {"name":"tuned"}`)
	says(201, "", "POST clusters {"+cluster+"}")
	c := &spec.Cluster{ACLName: "apps", ParameterGroupName: "tuned"}
	local := reconcile.SettingsWithIssuers(c, here, nil, map[string]string{"timeout": "5"})
	for key, value := range reconcile.SettingsWithIssuers(c, []spec.User{user("app", "on +get"), user("carol", "on"), user("default", "on")}, nil,
		map[string]string{"maxclients": "99", "head-limit": "8mb", "segment-size": "1mb"}) {
		must(a.Etcd.Put(t.Context(), "/redoubt/shop/"+key, value))
	}
	must(a.Etcd.Do(t.Context(), reconcile.Inheritance{Following: true, Local: local}.Put("shop")))
	inherits := func(want string) {
		t.Helper()
		h, actual, err := reconcile.EtcdShards{Client: a.Etcd}.Inherited(t.Context(), "shop")
		keys := strings.Join(slices.Sorted(maps.Keys(h.Overrides(2, local, actual))), " ")
		if got := strings.NewReplacer("users/", "", "parameters/", "").Replace(keys); err != nil || got != want {
			t.Errorf("the cluster inherits %q, want %q: %v", got, want, err)
		}
	}

	enter("following")
	says(409, "primary region", `PATCH acls/apps {"version":1,"drop_inherited":["carol"]}`)
	enter("primary")
	says(200, `"effective_users":{"shop":["app","carol","default"]}`, "GET acls/apps")
	says(200, "", `PUT acls/apps {"version":1,"user_names":["app","bob"]}`)
	says(200, "", `PATCH acls/apps {"version":1,"user_names":["app","bob"]}`)
	says(200, "", `PUT clusters/shop {"version":1,`+cluster+"}")
	says(200, "", `PATCH parameter-groups/tuned {"version":1,"parameters":{"timeout":null}}`) // the cluster overrides it
	says(200, "User carol is removed", `POST acls/apps/plan-update {"drop_inherited":["carol"]}`)
	says(200, "maxclients from 99 to its default", `POST clusters/shop/plan-update {"parameters":{"maxclients":null}}`)
	says(200, "The standby keeps its memory", `POST clusters/shop/plan-update {"node_memory":"2GiB"}`)
	says(422, "nobody", `PATCH acls/apps {"version":1,"user_names":["nobody"],"drop_inherited":["carol"]}`)
	says(422, "list of strings", `PATCH acls/apps {"version":1,"drop_inherited":true}`)
	says(422, "could not start", `PATCH clusters/shop {"version":1,"parameters":{"segment-size":null}}`)
	inherits("head-limit maxclients segment-size timeout app bob carol default")

	says(200, `"version":2`, `PATCH acls/apps {"version":1,"drop_inherited":["app","bob","default"]}`)
	says(200, `"effective_users":{"shop":["app","bob","carol"]}`, "GET acls/apps")
	says(200, `"version":3`, `PATCH acls/apps {"version":2,"drop_inherited":["carol"]}`)
	says(200, `"version":3`, `PATCH acls/apps {"version":3,"drop_inherited":["carol"]}`)
	says(200, `"version":2`, `PATCH clusters/shop {"version":1,"parameters":{"maxclients":null,"timeout":"5"}}`)
	says(200, `"version":2`, `PATCH parameter-groups/tuned {"version":1,"parameters":{"head-limit":null}}`)
	inherits("segment-size app")
}
