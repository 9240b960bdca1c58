package memetcd

import (
	"errors"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/test/bubble"
	"github.com/redoubtdb/redoubt/test/sim/fabric"
)

func TestOutage(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		f, s, ctx := fabric.New(1), New(), t.Context()
		defer f.Close()
		cli := s.Client(f.Host("client"))
		defer cli.Close()
		lease, err := cli.Grant(ctx, 2)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := cli.Put(ctx, "k", "v", clientv3.WithLease(lease.ID)); err != nil {
			t.Fatal(err)
		}
		patient, strict := cli.Watch(ctx, "k"), cli.Watch(clientv3.WithRequireLeader(ctx), "k")
		s.LoseQuorum()
		if r := <-strict; r.Err() == nil {
			t.Errorf("a watch that requires a leader got %v", r.Events)
		}
		if _, err := cli.Get(ctx, "k"); !errors.Is(err, rpctypes.ErrNoLeader) {
			t.Errorf("a read without a quorum: %v", err)
		}
		time.Sleep(time.Hour)
		s.Start()
		began := time.Now()
		if r := <-patient; len(r.Events) != 1 || time.Since(began).Truncate(time.Second) != 2*time.Second {
			t.Errorf("%v, %v after the outage", r.Events, time.Since(began))
		}
	})
}
