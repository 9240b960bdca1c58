package api_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/api"
	"github.com/redoubtdb/redoubt/control/apitest"
	"github.com/redoubtdb/redoubt/control/health"
	"github.com/redoubtdb/redoubt/control/store"
	"github.com/redoubtdb/redoubt/control/token"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/test/testenv"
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
		testenv.Eventually(t, testenv.Patience, want, func(context.Context) error {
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
	publish := func() {
		_, err := health.Replace(t.Context(), admin.a.Etcd, published)
		must(err)
	}
	publish()
	await(admin, "warning 1 [{shop ok available}] MachineDown BackupOld")
	await(shop, "ok 0 [{shop ok available}]")

	published.Checked = time.Now().Add(-2 * health.MaxAge)
	publish()
	await(admin, "critical 0 "+clusters+" NoPrimary ReportMissing")
}

// withoutQuorum answers only the reads that need none.
type withoutQuorum struct{ clientv3.KV }

func (kv withoutQuorum) Get(ctx context.Context, key string, options ...clientv3.OpOption) (*clientv3.GetResponse, error) {
	if clientv3.OpGet(key, options...).IsSerializable() {
		return kv.KV.Get(ctx, key, options...)
	}
	<-ctx.Done()
	return nil, ctx.Err()
}

func TestOutageNamesMachinesOnlyToTokensForAllClusters(t *testing.T) {
	t.Parallel()
	a := apitest.Start(t)
	tokens := token.Open(a.Etcd)
	create := func(scope wire.Scope) *wire.CreatedToken {
		made, err := tokens.Create(t.Context(), "the test", wire.NewToken{Role: wire.Read, Clusters: scope})
		if err != nil {
			t.Fatal(err)
		}
		return made
	}
	scoped, revoked := create(wire.Scope{"shop"}), create(nil)
	if err := tokens.Revoke(t.Context(), revoked.ID); err != nil {
		t.Fatal(err)
	}
	found := health.WithoutQuorum(time.Now(), time.Now())
	found.Machines = []wire.MachineHealth{{Name: "a"}}
	a.Etcd.KV = withoutQuorum{a.Etcd.KV}
	a.Handler = api.New(api.Config{Etcd: a.Etcd, Store: a.Store, Tokens: tokens, Outage: func(context.Context) *wire.Health { return &found }})

	for text, machines := range map[string]int{a.Tokens[wire.Read]: 1, string(scoped.Secret): 0, string(revoked.Secret): 0, "": 0} {
		for path, header := range map[string]map[string]string{"/v1/health": nil, "/v1/clusters": {wire.FailFastHeader: "true"}} {
			p := problem(t, a, apitest.Request{Method: "GET", Path: path, Token: text, Header: header})
			if p.Type != wire.ProblemUnavailable || p.Health == nil || !health.LacksQuorum(*p.Health) || len(p.Health.Machines) != machines {
				t.Errorf("%s with the token %q: %+v, %+v", path, token.IDOf(text), p, p.Health)
			}
		}
	}
}
