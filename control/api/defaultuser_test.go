package api_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/control/apitest"
	"github.com/redoubtdb/redoubt/control/store"
	"github.com/redoubtdb/redoubt/control/wire"
)

func TestDefaultUser(t *testing.T) {
	a := apitest.Start(t)
	admin := caller{t, a, a.Tokens[wire.Admin]}
	says := func(status int, want, request string) {
		t.Helper()
		if got := admin.do(status, request); !strings.Contains(got, want) {
			t.Errorf("%s: %s, want %q", request, got, want)
		}
	}
	put := func(key, value string) {
		if _, err := a.Etcd.Put(t.Context(), key, value); err != nil {
			t.Fatal(err)
		}
	}
	for name, rules := range map[string]string{"app": "on", "next": "on", "unlisted": "on", "former": "off"} {
		admin.do(201, fmt.Sprintf(`POST users {"name":%q,"access_string":%q,"passwords":["a long enough password"]}`, name, rules))
	}
	admin.do(201, `POST users {"name":"guest",`+anybody+`}`)
	admin.do(201, `POST acls {"name":"apps","user_names":["app","next","former","guest"]}`)
	const create, plan = `POST clusters {"node_memory":"1GiB","acl_name":"apps",`, "POST clusters/shop/plan-update "
	says(422, "engine 1.0.0", create+`"name":"shop","default_user":"app","engine_version":"1.0.0"}`)
	admin.do(201, create+`"name":"shop","default_user":"app"}`)
	for user, why := range map[string]string{"unlisted": "not in the cluster's ACL", "former": "is off", "guest": "no password", "default": "with a password", "app on nopass": "default_user"} {
		says(422, why, `PATCH clusters/shop {"version":1,"default_user":"`+user+`"}`)
	}
	says(422, "has the user default", plan+`{"default_user":"next","acl_name":"open-access"}`)
	says(200, "user next instead of app", plan+`{"default_user":"next"}`)
	says(200, "engine 1.0.0 has no login by password alone", plan+`{"engine_version":"1.0.0"}`)
	for _, request := range []string{
		plan + `{"default_user":""}`, plan + `{"acl_name":"open-access"}`,
		`POST acls/apps/plan-update {"user_names":["next"]}`, `POST acls/apps/plan-update {"user_names":["app","default"]}`,
		`POST users/app/plan-update {"authentication":"no-password-required"}`,
	} {
		says(200, "no longer log in as user app by password alone", request)
	}
	says(200, `"default_user":"app"`, `PUT clusters/shop {"version":1,"node_memory":"1GiB","acl_name":"apps","description":"by an older provider"}`)
	if got := admin.do(200, `PATCH clusters/shop {"version":2,"default_user":""}`); strings.Contains(got, "default_user") {
		t.Errorf("the field stays in %s", got)
	}
	says(200, "can log in as user app by password alone", plan+`{"default_user":"app"}`)

	admin.do(201, `POST snapshots {"name":"first","cluster_name":"shop"}`)
	admin.do(201, create+`"name":"restored","snapshot_name":"first","default_user":"unlisted"}`)

	// copy has its default user from another region.
	admin.do(201, create+`"name":"copy","snapshot_name":"first"}`)
	put("/redoubt/copy/inherited", `{"version":1,"local":{"acl_name":"apps","users/default":"{\"rules\":\"off\"}"},`+
		`"values":{"users/theirs":"{\"rules\":\"#00 on\"}","users/default":"{\"rules\":\"off ~alias:theirs\"}"}}`)
	says(200, "send the user name theirs", `POST clusters/copy/plan-update {"engine_version":"1.0.0"}`)
	says(200, "no longer log in as user theirs", `POST clusters/copy/plan-update {"default_user":""}`)
	admin.do(200, `PATCH clusters/copy {"version":1,"default_user":""}`)
	says(200, "can log in as user theirs", `POST clusters/copy/plan-update {"default_user":"theirs"}`)
	if got := admin.do(200, "GET acls/apps"); strings.Contains(got, `"default"`) {
		t.Errorf("an alias is listed as a user: %s", got)
	}

	// Removing a default user must not open a cluster that the other region has closed.
	admin.do(201, `POST clusters {"node_memory":"1GiB","acl_name":"open-access","name":"closed","snapshot_name":"first"}`)
	put("/redoubt/closed/inherited", `{"version":1,"local":{"acl_name":"open-access","users/default":"{\"rules\":\"nopass on ~* \\u0026* +@all\"}"},`+
		`"values":{"users/default":"{\"rules\":\"off ~alias:theirs\"}"}}`)
	says(422, "would open", `PATCH clusters/closed {"version":1,"default_user":""}`)

	shop, err := a.Store.Clusters.Get(t.Context(), "shop")
	if err != nil {
		t.Fatal(err)
	}
	shop.Status = []byte(`{"shards":[{"nodes":[{"engine":"1.2.0"},{"engine":"1.0.0"}]}]}`)
	if _, err := a.Etcd.Do(t.Context(), store.PutCluster(shop)); err != nil {
		t.Fatal(err)
	}
	says(422, "engine 1.0.0", plan+`{"default_user":"app"}`)
}
