package controlstate

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/internal/etcd/etcdauth"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdkeys"
)

// failingKV fails every transaction after the first few.
type failingKV struct {
	clientv3.KV
	left int
}

func (f *failingKV) Txn(ctx context.Context) clientv3.Txn {
	if f.left--; f.left < 0 {
		canceled, cancel := context.WithCancel(ctx)
		cancel()
		return f.KV.Txn(canceled)
	}
	return f.KV.Txn(ctx)
}

func TestRecoveryResumesAfterEveryStep(t *testing.T) {
	old, ctx := newWorld(t).empty(), t.Context()
	old.addCluster("shop", longAgo)
	for i := range maxOps + 30 {
		old.put(fmt.Sprint(tokensPrefix, i), stamped(longAgo))
	}
	for _, key := range []string{eventsPrefix + "1", etcdkeys.Etcds + "east", controlPrefix + "ca/shop", controlPrefix + "founding", "/redoubt/shop/parameters/timeout", "/redoubt/shop/export"} {
		old.put(key, "\xff"+key)
	}
	old.mustSave()
	want := old.dump()
	want.drop("/redoubt/shop/shards/")
	want.drop(clustersPrefix)
	for steps, err := 0, errInjected; err != nil; steps++ {
		s := old.empty()
		working := s.etcd.KV
		s.etcd.KV = &failingKV{working, steps}
		if _, err = s.Restore(ctx); err == nil {
			if s.get(assignedPrefix+"h1/shop-1") != "" {
				t.Fatal("a node was assigned before its shard could be recovered")
			}
			err = s.Finish(ctx)
		}
		if s.etcd.KV = working; err != nil {
			if err := s.Save(ctx); !errors.Is(err, ErrHalted) {
				t.Fatalf("Save after %d steps: %v", steps, err)
			}
			s.mustRecover()
		}
		got := s.dump()
		got.drop(clustersPrefix)
		if ops := difference(got, want); len(ops) > 0 || !strings.Contains(s.get(clustersPrefix+"shop"), `"status":"modifying"`) {
			t.Fatalf("after %d steps, %d keys differ; the cluster is %s", steps, len(ops), s.get(clustersPrefix+"shop"))
		}
	}
}

func TestDeletionsDoNotReturnWithABackupOfEtcd(t *testing.T) {
	s, ctx := newWorld(t).empty(), t.Context()
	for _, name := range []string{"kept", "deleted", "recreated"} {
		s.addCluster(name, longAgo)
	}
	s.put(tokensPrefix+"revoked", stamped(longAgo))
	must(t, etcdauth.AdmitHost(ctx, s.etcd, "h1"))
	s.mustSave()
	backup := s.clone()
	for _, prefix := range []string{tokensPrefix, clustersPrefix + "deleted", assignedPrefix + "h1/deleted", "/redoubt/deleted/"} {
		s.delete(prefix)
	}
	s.addCluster("recreated", longAgo.Add(time.Hour))
	s.put(usersPrefix+"app", stamped(longAgo.Add(time.Hour))) // a new password, which the nodes do not have yet
	s.mustSave()

	must(t, etcdauth.AdmitHost(ctx, backup.etcd, "revoked"))
	backup.put(tokensPrefix+"new", stamped(time.Now()))
	if r := backup.mustRecover(); r.Condition != Outdated || !slices.Equal(r.Dropped, []string{"deleted", "recreated"}) {
		t.Errorf("report %+v", r)
	}
	for key, want := range map[string]bool{
		tokensPrefix + "revoked": false, tokensPrefix + "new": true, clustersPrefix + "deleted": false, clustersPrefix + "recreated": true,
		"/redoubt/deleted/shards/0000/sealed": false, "/redoubt/recreated/shards/0000/sealed": false, "/redoubt/kept/shards/0000/sealed": true,
		"/redoubt/kept/users/app": false,
	} {
		if got := backup.get(key) != ""; got != want {
			t.Errorf("%s exists: %v", key, got)
		}
	}
	for name, goal := range map[string]string{"kept": "run", "recreated": "run", "deleted": "stop"} {
		if got := backup.get(assignedPrefix + "h1/" + name + "-1"); !strings.Contains(got, goal) {
			t.Errorf("the node of %s: %s", name, got)
		}
	}
	users, err := backup.etcd.UserList(ctx)
	must(t, err)
	want := []string{etcdauth.Host("h1"), etcdauth.Cluster{Name: "kept", Created: longAgo}.User(), etcdauth.Cluster{Name: "recreated", Created: longAgo.Add(time.Hour)}.User()}
	if !slices.Equal(users.Users, want) {
		t.Errorf("etcd's users: %v", users.Users)
	}
}

func TestClusterNewerThanTheCopyIsNotTakenForDeleted(t *testing.T) {
	s := newWorld(t).empty()
	s.addCluster("kept", longAgo)
	s.mustSave()
	backup := s.clone()
	s.put(tokensPrefix+"a", stamped(longAgo))
	s.mustSave()
	backup.addCluster("unsaved", time.Now().Add(time.Minute))
	if _, err := backup.Restore(t.Context()); err == nil || !strings.Contains(err.Error(), "unsaved") {
		t.Errorf("the recovery returns %v", err)
	}
	if backup.get("/redoubt/unsaved/shards/0000/sealed") == "" {
		t.Error("the cluster's log was deleted")
	}
}

func TestRestoreKeepsWhatIsNewerThanTheCopy(t *testing.T) {
	s, ctx := newWorld(t).empty(), t.Context()
	if _, err := s.Restore(ctx); !errors.Is(err, ErrNoCopy) {
		t.Errorf("without a copy: %v", err)
	}
	s.put(tokensPrefix+"a", stamped(longAgo))
	s.put(etcdkeys.Etcds+"east", "old address")
	s.mustSave()

	other := s.empty()
	other.addCluster("theirs", longAgo)
	if _, err := other.Restore(ctx); err == nil || !strings.Contains(err.Error(), "theirs") {
		t.Errorf("into an etcd with other clusters: %v", err)
	}

	s.delete(tokensPrefix)
	s.addCluster("unsaved", longAgo)
	s.beforeUpload(func() error { return errInjected })
	if _, err := s.Restore(ctx); err == nil || s.Finish(ctx) == nil {
		t.Fatal("recovered without taking the copy over")
	}
	if s.mustRecover(); s.get(tokensPrefix+"a") != "" || s.get(clustersPrefix+"unsaved") == "" {
		t.Error("a current etcd was rolled back to the copy")
	}

	fresh := s.empty()
	fresh.put(etcdkeys.Etcds+"east", "new address")
	if fresh.mustRecover(); fresh.get(etcdkeys.Etcds+"east") != "new address" {
		t.Error("an etcd's new address was replaced")
	}
}

func TestLaterOfTwoRecoveriesWins(t *testing.T) {
	s := newWorld(t).empty()
	s.mustSave()
	first := s.empty()
	_, err := first.Restore(t.Context())
	must(t, err)
	s.empty().mustRecover()
	if err := first.Finish(t.Context()); !errors.Is(err, ErrHalted) {
		t.Errorf("Finish: %v", err)
	}
}
