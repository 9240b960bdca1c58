package integration

import (
	"context"
	"fmt"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// scales: the control plane that changes the number of replicas is killed while it does.
func (l *life) scales() {
	l.losesItsControlPlane(func(s *lifeSpec) { s.Replicas = 2 })
	l.apply(func(s *lifeSpec) { s.Replicas = 0 })
}

// losesItsControlPlane kills the elected control plane while it carries out a change that
// Terraform has asked the standby for. The standby does the rest, and Terraform notices nothing.
func (l *life) losesItsControlPlane(change func(*lifeSpec)) {
	t := l.t
	t.Helper()
	l.ask(change)
	l.hosts.s3.Stop() // a new replica cannot load, so the change cannot finish
	apply := l.beginsToApply()
	l.elected.Kill()
	killed, left := time.Now(), l.newest()
	l.hosts.s3.Cont()
	if left.State.Ended() {
		t.Fatalf("the change had ended before its control plane was killed: %+v", left)
	}
	if code := apply.Wait(3 * time.Minute); code != 0 {
		t.Fatalf("an apply whose control plane was killed: exit code %d\n%s", code, apply.Log())
	}
	if op := l.newest(); op.ID != left.ID || op.State != wire.Done {
		t.Errorf("after the apply the newest operation is %+v, it was %+v", op, left)
	}
	t.Logf("%s was killed when the change was %s; %s took over, and the apply ended after %v",
		l.elected.ID, left.State, l.standby.ID, time.Since(killed).Round(100*time.Millisecond))
	l.elected.Restart()
	l.elected, l.standby = l.standby, l.elected
	l.awaitElected(l.elected)
	l.settled()
}

// awaitElected waits until a control plane is the elected one.
func (l *life) awaitElected(p *cluster.Control) {
	l.t.Helper()
	cli := l.hosts.etcd.Client(l.t)
	testenv.Eventually(l.t, testenv.Patience, p.ID+" to be elected", func(ctx context.Context) error {
		got, err := cli.Get(ctx, "/redoubt-control/leader/", clientv3.WithFirstCreate()...)
		if err == nil && (len(got.Kvs) == 0 || string(got.Kvs[0].Value) != p.ID) {
			err = fmt.Errorf("the first in the election is %v", got.Kvs)
		}
		return err
	})
}
