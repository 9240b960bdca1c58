package api_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/control/apitest"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
)

func TestMaintenanceWindowWarns(t *testing.T) {
	a := apitest.Start(t)
	const required = `"node_memory":"1GiB","acl_name":"open-access"`
	usual := spec.NewCluster("usual")
	usual.Default()

	for _, c := range []struct {
		method, path, fields string
		warns                bool
	}{
		{"POST", "", `"name":"plain"`, false},
		{"POST", "", fmt.Sprintf(`"name":"usual","maintenance_window":%q,"snapshot_window":%q`, usual.MaintenanceWindow, usual.SnapshotWindow), false},
		{"POST", "", `"name":"pinned","maintenance_window":"mon:12:00-mon:13:00","upgrade_policy":"pinned"`, false},
		{"POST", "", `"name":"shop","maintenance_window":"mon:12:00-mon:13:00"`, true},
		{"PATCH", "/shop", `"version":1,"description":"unrelated"`, false},
		{"PATCH", "/shop", `"version":2,"maintenance_window":"tue:12:00-tue:13:00"`, true},
		{"PATCH", "/pinned", `"version":1,"maintenance_window":"tue:12:00-tue:13:00"`, false},
	} {
		w := a.Do(t, apitest.Request{Method: c.method, Path: "/v1/clusters" + c.path, Token: a.Tokens[wire.Admin], Body: "{" + required + "," + c.fields + "}"})
		warning := w.Header().Get(wire.WarningHeader)
		if w.Code >= 300 || strings.Contains(warning, "--upgrade-policy pinned") != c.warns {
			t.Errorf("%s %s: status %d, warning %q: %s", c.method, c.fields, w.Code, warning, w.Body)
		}
	}
}
