package store

import (
	"errors"
	"testing"
)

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
