package store

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
)

func TestProtectionOutlastsAnOlderControlPlane(t *testing.T) {
	s, ctx := open(t, Options{}), t.Context()
	for _, mode := range []string{spec.ModeDisabled, spec.ModeEnabled} {
		c := aCluster(mode)
		c.ClusterMode, c.DeletionProtection = mode, new(true)
		must(s.Clusters.Create(ctx, "bob", c))(t)
		key := s.Clusters.key(c.Name)
		var old wire.Resource[spec.Cluster]
		if err := json.Unmarshal(must(s.etcd.Get(ctx, key))(t).Kvs[0].Value, &old); err != nil {
			t.Fatal(err)
		}
		status, _ := unguardStatus(statusGuard, old.Status)
		if err := json.Unmarshal(status, new(spec.ClusterStatus)); err == nil || !strings.Contains(err.Error(), "deletion protection") {
			t.Errorf("an older reconciler reads the status with %v", err)
		}
		old.Spec.DeletionProtection, old.Deleting = nil, &wire.Deletion{Operation: "older"} // as its API deletes
		must(s.etcd.Do(ctx, put(key, old)))(t)
		if now := must(s.Clusters.Get(ctx, c.Name))(t); !now.Spec.Protected() || now.Deleting != nil || now.Status != nil {
			t.Errorf("after an older control plane's deletion: %+v", now)
		}
		if _, err := s.Clusters.Delete(ctx, "bob", c.Name, DeleteOptions{}); !errors.As(err, new(*ProtectedError)) {
			t.Errorf("a deletion: %v", err)
		}
		c.DeletionProtection = nil
		must(s.Clusters.Update(ctx, "bob", c.Name, 1, c))(t)
		if now := must(s.Clusters.Get(ctx, c.Name))(t); now.Spec.Protected() || now.Deleting != nil {
			t.Errorf("after the protection was cleared: %+v", now)
		}
	}
}

func TestFinalSnapshotIsRepeatedOrCanceled(t *testing.T) {
	s, ctx := open(t, Options{}), t.Context()
	f := elect(t, s)
	for name, c := range map[string]struct {
		status              string
		temporary, canceled bool
	}{
		"retrying": {`{"status":"creating","reason":"S3 is down"}`, true, true},
		"failed":   {`{"status":"failed"}`, true, true},
		"named":    {`{"status":"failed"}`, false, true},
		"complete": {`{"status":"available","uris":["s3://b/0000.rdb"]}`, true, false},
	} {
		must(s.Clusters.Create(ctx, "bob", aCluster(name)))(t)
		first := must(s.Clusters.Delete(ctx, "bob", name, DeleteOptions{FinalSnapshotName: name, Temporary: c.temporary}))(t)
		if err := errors.Join(s.Snapshots.SetStatus(ctx, f, name, []byte(c.status)), s.Operations.Finish(ctx, f, first.Operation, "it failed")); err != nil {
			t.Fatal(err)
		}
		again := must(s.Clusters.Delete(ctx, "bob", name, DeleteOptions{FinalSnapshotName: "other", Temporary: true}))(t)
		if snap := must(s.Snapshots.Get(ctx, name))(t); again.Deleting.FinalSnapshotName != name || hasFailed(snap.Status) || snap.Spec.Temporary != c.temporary {
			t.Errorf("%s, repeated: %+v with %+v", name, again.Deleting, snap)
		}
		skipped := must(s.Clusters.Delete(ctx, "bob", name, DeleteOptions{SkipFinalSnapshot: true}))(t)
		if snap := must(s.Snapshots.Get(ctx, name))(t); skipped.Deleting.FinalSnapshotName != "" || (snap.Deleting != nil) != c.canceled {
			t.Errorf("%s, skipped: %+v with %+v", name, skipped.Deleting, snap)
		}
	}
}
