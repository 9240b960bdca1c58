package api_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/control/apitest"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
)

func TestRestoredClusterInheritsParameters(t *testing.T) {
	a := apitest.Start(t)
	admin := caller{t, a, a.Tokens[wire.Admin]}
	admin.do(201, `POST parameter-groups {"name":"json","parameters":{"module-dialect":"valkey","maxclients":"50","timeout":"1"}}`)
	admin.do(201, `POST parameter-groups {"name":"slow","parameters":{"timeout":"9"}}`)
	admin.do(201, `POST parameter-groups {"name":"redis","parameters":{"module-dialect":"redis"}}`)
	admin.do(201, "POST clusters "+smallCluster("shop", `,"parameter_group_name":"json","parameters":{"timeout":"5"}`))
	for name, status := range map[string]string{
		"pending":  `{"status":"creating"}`,
		"older":    `{"cluster_configuration":{"parameter_group_name":"json","parameters":{"timeout":"6"}}}`,
		"recorded": `{"cluster_configuration":{"parameter_group_name":"gone"},"parameters":{"module-dialect":"valkey"}}`,
		"empty":    `{"cluster_configuration":{"parameter_group_name":"json"},"parameters":{}}`,
	} {
		admin.do(201, fmt.Sprintf(`POST snapshots {"name":%q,"cluster_name":"shop"}`, name))
		admin.setStatus(wire.Snapshots, name, status)
	}

	for i, c := range []struct {
		fields, want string
		warned       bool
	}{
		{`"snapshot_name":"pending"`, "maxclients:50 module-dialect:valkey timeout:5", false},
		{`"restore_from":"shop"`, "maxclients:50 module-dialect:valkey timeout:5", false},
		{`"snapshot_name":"older","parameter_group_name":"default"`, "maxclients:50 module-dialect:valkey timeout:6", false},
		{`"snapshot_name":"recorded"`, "module-dialect:valkey", false},
		{`"snapshot_name":"empty"`, "", false},
		{`"snapshot_name":"older","parameter_group_name":"json"`, "timeout:6", false},
		{`"snapshot_name":"older","parameter_group_name":"slow"`, "module-dialect:valkey", false},
		{`"snapshot_name":"older","parameter_group_name":"redis"`, "timeout:6", false},
		{`"snapshot_name":"older","parameters":{"module-dialect":"redis"}`, "module-dialect:redis", false},
		{`"snapshot_name":"older","parameters":{}`, "", true},
		{`"restore_from":"shop","drill":true,"parameter_group_name":"json"`, "", false},
	} {
		w := a.Do(t, apitest.Request{Method: "POST", Path: "/v1/clusters", Token: admin.token, Body: smallCluster(fmt.Sprint("copy", i), ","+c.fields)})
		got := fmt.Sprint(parsed[wire.Resource[spec.Cluster]](t, w.Body.String()).Spec.Parameters)
		warned := strings.Contains(w.Header().Get(wire.WarningHeader), "module-dialect valkey")
		if w.Code != 201 || got != "map["+c.want+"]" || warned != c.warned {
			t.Errorf("%s: warned %v, %d %s", c.fields, warned, w.Code, w.Body)
		}
	}
}
