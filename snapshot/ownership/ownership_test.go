package ownership

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"

	"github.com/redoubtdb/redoubt/dev/objectserver"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/test/stores"
)

func TestDecide(t *testing.T) {
	owner := func(id string, generation uint64) *s3segments.Owner {
		return &s3segments.Owner{ID: id, Generation: generation}
	}
	for _, c := range []struct {
		name         string
		mine, newest *s3segments.Owner
		over         uint64
		want         step
		generation   uint64
	}{
		{"a new cluster, or one from before there were owners", nil, nil, 0, write, 1},
		{"claimed in etcd only", owner("a", 1), nil, 0, publish, 0},
		{"ours", owner("a", 1), owner("a", 1), 0, settled, 0},
		{"ours again", owner("a", 1), owner("a", 3), 0, settled, 0},
		{"another etcd was first", nil, owner("b", 1), 0, refuse, 0},
		{"another etcd won the race", owner("a", 1), owner("b", 1), 0, refuse, 0},
		{"another etcd took over", owner("a", 1), owner("b", 2), 0, refuse, 0},
		{"the folder was emptied and another began in it", owner("a", 2), owner("b", 1), 0, refuse, 0},
		{"take over", nil, owner("b", 1), 1, write, 2},
		{"take over, claimed in etcd", owner("a", 2), owner("b", 1), 1, publish, 0},
		{"take back", owner("a", 1), owner("b", 2), 2, write, 3},
		{"take over, with an old claim", owner("a", 7), owner("b", 1), 1, write, 2},
		{"take over, and somebody else did meanwhile", owner("a", 2), owner("c", 2), 1, refuse, 0},
	} {
		if got, generation := decide(view{c.mine, c.newest}, c.over); got != c.want || generation != c.generation {
			t.Errorf("%s: step %d, generation %d, want %d, %d", c.name, got, generation, c.want, c.generation)
		}
	}
}

// TestOwnership: clusters of two names in one etcd stand for one in two of them.
func TestOwnership(t *testing.T) {
	cli := stores.StartEtcd(t, 1, stores.EtcdOptions{}).Client(t)
	shardOf := func(etcd string, store *s3segments.Store) Shard {
		return Shard{Etcd: etcdfence.Open(cli, etcd, 0, etcdfence.Options{}), Objects: s3segments.NewShard(store, 0), By: "node " + etcd}
	}
	notOwner := func(t *testing.T, err error, named string) {
		t.Helper()
		if !errors.Is(err, s3segments.ErrNotOwner) || !strings.Contains(err.Error(), "by node "+named) {
			t.Errorf("got %v, want that it belongs to %s", err, named)
		}
	}

	t.Run("race", func(t *testing.T) {
		store, ctx := newStore(t), t.Context()
		var won [2]s3segments.Owner
		var errs [6]error
		var wg sync.WaitGroup
		for i := range errs { // three nodes each
			wg.Go(func() {
				o, err := shardOf([]string{"race-a", "race-b"}[i%2], store).Claim(ctx)
				if errs[i] = err; err == nil && i < 2 {
					won[i] = o
				}
			})
		}
		wg.Wait()
		first := 0
		if errs[0] != nil {
			first = 1
		}
		for i, err := range errs {
			if i%2 == first && err != nil {
				t.Errorf("claim %d: %v", i, err)
			}
			if i%2 != first {
				notOwner(t, err, []string{"race-a", "race-b"}[first])
			}
		}
		if o := won[first]; o.Generation != 1 {
			t.Errorf("the first owner is %+v", o)
		}
	})

	t.Run("take over", func(t *testing.T) {
		store, ctx := newStore(t), t.Context()
		a, b := shardOf("over-a", store), shardOf("over-b", store)
		must(t, a.Check(ctx)) // nobody has said anything
		must(t, b.Check(ctx))
		first, err := a.Claim(ctx)
		must(t, err)
		must(t, a.Check(ctx))
		notOwner(t, b.Check(ctx), "over-a")
		_, err = b.Claim(ctx)
		notOwner(t, err, "over-a")
		must(t, a.Objects.StillOwner(ctx, first))

		for range 2 { // once more is harmless
			second, err := b.TakeOver(ctx)
			must(t, err)
			if second.Generation != 2 {
				t.Errorf("took over as %+v", second)
			}
		}
		notOwner(t, a.Objects.StillOwner(ctx, first), "over-b")
		notOwner(t, a.Check(ctx), "over-b")
		_, err = a.Claim(ctx)
		notOwner(t, err, "over-b")
		_, err = b.Claim(ctx)
		must(t, err)
		if who := a.Whose(ctx); !strings.Contains(who, "it belongs to the etcd at http://127.0.0.1:") {
			t.Errorf("whose it is: %s", who)
		}
	})

	// b's etcd is made from a copy of a's: both have the same id.
	t.Run("a copy", func(t *testing.T) {
		store, ctx := newStore(t), t.Context()
		a, b := shardOf("copy-a", store), shardOf("copy-b", store)
		first, err := a.Claim(ctx)
		must(t, err)
		_, err = b.Etcd.SetClaim(ctx, etcdfence.Claim{}, string(first.Encode()))
		must(t, err)
		must(t, b.Check(ctx))
		second, err := b.Renew(ctx)
		if must(t, err); second.ID == first.ID || second.Generation != 2 {
			t.Errorf("%+v after %+v", second, first)
		}
		notOwner(t, a.Objects.StillOwner(ctx, first), "copy-b")
		must(t, b.Check(ctx))
	})
}

func newStore(t *testing.T) *s3segments.Store {
	t.Helper()
	server, err := objectserver.Start(t.Context(), objectserver.Config{
		Dir: t.TempDir(), Addr: "127.0.0.1:0", Bucket: "test", AccessKey: "key", SecretKey: "secret",
	})
	must(t, err)
	t.Cleanup(func() { must(t, server.Close()) })
	store, err := s3segments.OpenStore(context.Background(), s3segments.Config{
		URL: "s3://test", Cluster: "shop", Endpoint: server.URL(), PathStyle: true, AccessKey: "key", SecretKey: "secret",
	})
	must(t, err)
	t.Cleanup(store.Close)
	return store
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestASiblingsClaimIsNotForeign(t *testing.T) {
	owner, reads := &s3segments.Owner{ID: "a", Generation: 1}, 0
	v, _, err := confirm(t.Context(), func(context.Context) (view, etcdfence.Claim, error) {
		if reads++; reads == 1 { // etcd was read before the claim, and the bucket after it
			return view{newest: owner}, etcdfence.Claim{}, nil
		}
		return view{owner, owner}, etcdfence.Claim{Value: "a"}, nil
	})
	if err != nil || v.foreign() {
		t.Errorf("got %+v, %v", v, err)
	}
}
