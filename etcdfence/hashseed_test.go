package etcdfence

import (
	"testing"

	"golang.org/x/sync/errgroup"
)

func TestHashSeed(t *testing.T) {
	e := newEnv(t)
	_, err := HashSeed(e.ctx(), e.open())
	e.isErr(err, ErrGuard)

	first := e.init(Sealed{})
	cluster := first.Cluster.name
	second, unrelated := Open(e.cli, cluster, 1, Options{}), Open(e.cli, "other-"+cluster, 0, Options{})
	e.ok(second.Initialize(e.ctx(), Sealed{}))
	e.ok(unrelated.Initialize(e.ctx(), Sealed{}))
	var racing errgroup.Group
	var got [5]string
	ctx := e.ctx()
	for i, s := range []*Shard{first, second, first, second, unrelated} {
		racing.Go(func() (err error) {
			got[i], err = HashSeed(ctx, s)
			return err
		})
	}
	e.ok(racing.Wait())
	secret := got[0]
	if len(secret) < 26 || [4]string(got[:4]) != [4]string{secret, secret, secret, secret} || got[4] == secret {
		t.Fatalf("want one secret for each cluster, got %q", got)
	}

	deleted, err := e.cli.Delete(ctx, "/redoubt/"+cluster+"/hash-seed")
	e.ok(err)
	if again, err := HashSeed(ctx, second); deleted.Deleted != 1 || again != secret {
		t.Errorf("without the cluster's key, the shard's secret is %q (%v), want %q", again, err, secret)
	}
}
