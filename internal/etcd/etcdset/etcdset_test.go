package etcdset_test

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/internal/etcd/etcdset"
	"github.com/redoubtdb/redoubt/test/bubble"
	"github.com/redoubtdb/redoubt/test/sim/world"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

func ok(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestRegisterNamesTheCauseOfARefusal(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		w := world.New(t, 1)
		main := w.Process("test", "any").Etcd
		w.AddEtcd("b")
		w.AddEtcd("c")
		w.AddEtcd("down").Stop()
		for _, c := range []struct {
			name, endpoints, text string
			kind                  error
		}{
			{"main", "http://b:2379", "reserved", etcdset.ErrInvalid},
			{"a/b", "http://b:2379", "lowercase", etcdset.ErrInvalid},
			{"x", "", "1 to 16 endpoints", etcdset.ErrInvalid},
			{"x", "b:2379", "not a URL", etcdset.ErrInvalid},
			{"x", "http://b:2379/v3", "not a URL", etcdset.ErrInvalid},
			{"x", "http://b", "no port", etcdset.ErrInvalid},
			{"x", "https://b:2379", "TLS settings", etcdset.ErrInvalid},
			{"x", "http://root:secret@b:2379", "root:xxxxx@", etcdset.ErrInvalid},
			{"x", "http://b:2379 http://b:2379", "twice", etcdset.ErrInvalid},
			{"x", "http://down:2379", "cannot write", etcdset.ErrInvalid},
			{"b", "http://b:2379 http://c:2379", "different etcd clusters", etcdset.ErrInvalid},
			{"x", "http://b:2379", "already registered as b", etcdset.ErrConflict},
		} {
			if err := etcdset.Register(t.Context(), main, c.name, strings.Fields(c.endpoints)); !errors.Is(err, c.kind) || !strings.Contains(err.Error(), c.text) {
				t.Errorf("%s=%s: got %v, want %q", c.name, c.endpoints, err, c.text)
			}
		}
		ok(t, etcdset.SetDraining(t.Context(), main, "down", true))
		ok(t, etcdset.Register(t.Context(), main, "down", []string{"http://down:2379"}))
		if all, err := etcdset.List(t.Context(), main); err != nil || len(all) != 4 || all[0].Name != etcdset.Main || !all[3].Draining {
			t.Errorf("the registry is %+v, %v", all, err)
		}
		if _, err := etcdset.Client(t.Context(), main, "x"); !errors.Is(err, etcdset.ErrNotFound) {
			t.Error(err)
		}
	})
}

func TestClientFollowsAReplacedEtcd(t *testing.T) {
	testenv.Extended(t)
	start := func() *stores.Etcd { return stores.StartEtcd(t, 1, stores.EtcdOptions{}) }
	main, lost, replacement := start(), start(), start()
	operator, node := main.Client(t), main.Client(t)
	register := func(e *stores.Etcd) error { return etcdset.Register(t.Context(), operator, "b", e.Endpoints()) }
	if err := register(main); !errors.Is(err, etcdset.ErrConflict) {
		t.Errorf("main under another name: %v", err)
	}
	ok(t, register(lost))
	cli, err := etcdset.Client(t.Context(), node, "b")
	ok(t, err)
	_, err = cli.Put(t.Context(), "k", "v")
	ok(t, err)
	if err := register(replacement); !errors.Is(err, etcdset.ErrConflict) {
		t.Errorf("the name of a running etcd: %v", err)
	}

	lost.Process(0).Kill()
	ok(t, register(replacement))
	testenv.Eventually(t, testenv.Patience, "the client reaches the replacement", func(ctx context.Context) error {
		_, err := cli.Get(ctx, "k")
		return err
	})
	if node.Close(); cli.Ctx().Err() == nil {
		t.Error("the client outlives main's")
	}
}
