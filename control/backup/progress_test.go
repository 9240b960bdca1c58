package backup_test

import (
	"regexp"
	"slices"
	"testing"

	"github.com/redoubtdb/redoubt/control/reconcile"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// The children tell their progress to the worker, for a snapshot and for each kind of seed.
func TestJobsShowTheirShare(t *testing.T) {
	t.Parallel()
	b, ctx := newBench(t), t.Context()
	must(t, b.initialize("shop"))
	node, _ := b.node("shop")
	node.Terminate(testenv.Patience)

	var shown []string
	show := func(text string) { shown = append(shown, text) }
	check := func(job string, err error) {
		t.Helper()
		must(t, err)
		midway := regexp.MustCompile(`^[1-9]\d%(, about \w+ left)? \(uploading\)$`)
		if !slices.ContainsFunc(shown, midway.MatchString) || shown[len(shown)-1] != "100% (verifying the upload)" {
			t.Errorf("%s showed %q", job, shown)
		}
		shown = nil
	}
	made, err := b.Create(ctx, "shop", "first", show)
	check("a snapshot", err)
	check("a seed from files", b.InitializeCluster(ctx, "copy", 1, made.URIs, show))
	check("a seed from the log", b.InitializeClusterFrom(ctx, "drill", 2, reconcile.Origin{Cluster: "shop", Latest: true}, show))
	check("a seed from an entry", b.InitializeFrom(ctx, "first", 0, reconcile.Origin{Cluster: "shop", Seq: 1}, show))
}
