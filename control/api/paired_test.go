package api_test

import (
	"crypto/sha256"
	"fmt"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/control/api"
	"github.com/redoubtdb/redoubt/control/apitest"
	"github.com/redoubtdb/redoubt/control/client"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/s3segments"
)

func TestChangesApplyToAPairOrAreRefused(t *testing.T) {
	a := apitest.StartWith(t, api.Access{MirrorStores: map[string]s3segments.Config{"west": {}}})
	const here, there, third = "the password of this region", "the password of the other region", "yet another password"
	says := func(status int, want, format string, args ...any) {
		t.Helper()
		if got := (caller{t, a, a.Tokens[wire.Admin]}).do(status, fmt.Sprintf(format, args...)); !strings.Contains(got, want) {
			t.Errorf("%s: %s, want %q", format, got, want)
		}
	}
	put := func(key, format string, args ...any) {
		if _, err := a.Etcd.Put(t.Context(), "/redoubt/"+key, fmt.Sprintf(format, args...)); err != nil {
			t.Fatal(err)
		}
	}
	enter := func(cluster, phase string) {
		put(cluster+"/pair", `{"format":1,"number":9,"generation":3,"phase":%q,"region":"a","peer":"b"}`, phase)
	}
	for _, name := range []string{"app", "same", "unlisted"} {
		says(201, "", `POST users {"name":%q,"access_string":"on +@all","passwords":[%q]}`, name, here)
	}
	says(201, "", `POST acls {"name":"apps","user_names":["app","same"]}`)
	says(201, "", `POST parameter-groups {"name":"tuned"}`)
	const create = `POST clusters {"name":%q,"node_memory":"1GiB","acl_name":"apps","parameter_group_name":"tuned",%s}`
	says(201, "", create, "shop", `"mirror_store":"west"`)
	for _, name := range []string{"app", "same", "unlisted", "theirs"} {
		put("shop/users/"+name, `{"rules":"#%x on +@all"}`, sha256.Sum256([]byte(there)))
	}
	const password = `PATCH users/%s {"version":%d,"passwords":[%q]}`
	for phase, place := range map[string]string{"following": "primary region (mirror store west)", "requested": "changing roles", "left": "promote or delete"} {
		enter("shop", phase)
		says(409, place, password, "app", 1, third)
		says(409, place, password, "app", 1, here)
		says(409, place, `PATCH acls/apps {"version":1,"user_names":["same"]}`)
		says(409, place, `PATCH clusters/shop {"version":1,"acl_name":"open-access"}`)
		says(409, place, `PATCH parameter-groups/tuned {"version":1,"parameters":{"timeout":"5"}}`)
		says(409, place, "DELETE users/unlisted")
		says(404, place, "DELETE users/theirs")
	}
	both, err := client.New(client.Config{URL: a.URL, CA: a.CA, Token: wire.Secret(a.Tokens[wire.Admin]), BothRegions: true})
	if err != nil {
		t.Fatal(err)
	}
	defer both.Close()
	for _, phase := range []string{"requested", "left", "following"} { // only a standby that follows will get the change
		enter("shop", phase)
		_, err := both.ParameterGroups.Patch(t.Context(), "tuned", 1, map[string]any{"parameters": map[string]string{"timeout": "5"}})
		if (err == nil) != (phase == "following") {
			t.Errorf("a change for both regions, in phase %s: %v", phase, err)
		}
	}
	says(200, "", password, "same", 1, there) // as the primary region has done
	says(200, "", `PATCH users/app {"version":1,"tags":{"team":"shop"}}`)

	enter("shop", "primary")
	says(409, "has replaced the passwords", password, "app", 2, here)
	says(409, "has replaced the passwords", `PATCH users/app {"version":2,"access_string":"on +@read"}`)
	says(409, "ACL apps", password, "unlisted", 1, third)
	says(409, "ACL apps", "DELETE users/unlisted")
	says(404, "ACL apps", "GET users/theirs")
	if plan, err := both.ACLs.PlanPatch(t.Context(), "apps", 1, map[string]any{"user_names": []string{"app", "unlisted"}}); err != nil ||
		!strings.Contains(plan.Warning, "has user theirs") || strings.Contains(plan.Warning, "user unlisted") {
		t.Errorf("an ACL without an inherited user: %+v, %v", plan, err)
	}
	says(200, "", password, "app", 2, third)

	says(201, "", create, "bank", `"mirror_store":"west"`)
	enter("bank", "primary")
	enter("shop", "following")
	says(200, "", password, "app", 3, here) // with opposite roles, one region must go first

	says(201, "", create, "restored", `"restore_from":"bank"`)
	put("restored/inherited", `{"version":1,"local":{"acl_name":"apps"},"values":{"users/copied":"on"}}`)
	says(404, "cluster restored has user copied", "DELETE users/copied")

	says(422, "a drill cannot reach", create, "copy", `"drill":true,"restore_from":"shop","mirror_store":"west"`)
	says(422, "required for a drill", create, "copy", `"drill":true`)
	says(422, "needs the acl_name", `POST clusters {"name":"copy","node_memory":"1GiB","acl_name":"open-access","drill":true,"restore_from":"shop"}`)
}
