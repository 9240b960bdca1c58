package api_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/control/store"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/health"
	"github.com/redoubtdb/redoubt/internal/test/testenv"
)

func TestHealthConditions(t *testing.T) {
	admin, shop := twoTeams(t)
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	await := func(by caller, want string) {
		t.Helper()
		testenv.Eventually(t, time.Minute, want, func(context.Context) error {
			h := parsed[wire.Health](t, by.do(200, "GET health"))
			got := fmt.Sprint(h.State, " ", len(h.Machines), h.Clusters)
			for _, c := range h.Conditions {
				got += " " + c.Code
			}
			if got != want {
				return fmt.Errorf("got %s", got)
			}
			return nil
		})
	}
	leader, err := admin.a.Etcd.Put(t.Context(), "/redoubt-control/leader/1", "")
	must(err)
	fence := store.Fence{Key: "/redoubt-control/leader/1", CreateRevision: leader.Header.Revision}
	must(admin.a.Store.Clusters.SetStatus(t.Context(), fence, "bank", []byte(`{"status":"available","observed_version":1}`)))
	const clusters = "[{bank critical available} {shop unknown creating}]"
	await(admin, "critical 0 "+clusters+" NoPrimary")

	published := wire.Health{
		State: wire.SeverityWarning, Checked: time.Now().Add(health.MaxAge), Machines: []wire.MachineHealth{{Name: "a"}},
		Clusters:   []wire.ClusterHealth{{Name: "shop", State: wire.SeverityOK, Status: "available"}},
		Conditions: []wire.Condition{{Code: "MachineDown", Severity: wire.SeverityWarning, Machine: "a"}, {Code: "BackupOld", Cluster: "bank"}},
	}
	must(health.Publish(t.Context(), admin.a.Etcd, published))
	await(admin, "warning 1 [{shop ok available}] MachineDown BackupOld")
	await(shop, "ok 0 [{shop ok available}]")

	published.Checked = time.Now().Add(-2 * health.MaxAge)
	must(health.Publish(t.Context(), admin.a.Etcd, published))
	await(admin, "critical 0 "+clusters+" NoPrimary ReportMissing")
}
