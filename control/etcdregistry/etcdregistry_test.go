package etcdregistry_test

import (
	"context"
	"fmt"
	"testing"

	"github.com/redoubtdb/redoubt/control/etcdregistry"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

func TestDeadMemberIsNotHealthy(t *testing.T) {
	etcd := stores.StartEtcd(t, 3, stores.EtcdOptions{})
	r := etcdregistry.Registry{Main: etcd.Client(t, etcd.Endpoints()[0])}
	await := func(problem string) {
		testenv.Eventually(t, testenv.Patience, "etcd's health", func(ctx context.Context) error {
			all, err := r.EtcdClusters(ctx)
			if err == nil && (all[0].Error != problem || all[0].Healthy != (problem == "")) {
				err = fmt.Errorf("got %+v, want the error %q", all[0], problem)
			}
			return err
		})
	}
	await("")
	etcd.Kill(2)
	await("member m2 (" + etcd.Endpoints()[2] + ") is down or unreachable")
}
