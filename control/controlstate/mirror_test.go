package controlstate

import (
	"testing"

	"github.com/redoubtdb/redoubt/s3segments"
)

func TestMirroredStateNeverDisplacesTheBucketsOwn(t *testing.T) {
	w := newWorld(t)
	mirrors := map[string]*s3segments.Store{}
	for _, cluster := range []string{"shop", "blog"} {
		far := w.empty()
		far.store = far.store.Folder(cluster)
		far.addCluster(cluster, longAgo)
		far.mustSave()
		mirrors[cluster] = far.store
	}
	s := w.empty()
	s.UseMirrors(mirrors)
	if _, err := s.Inspect(t.Context()); err == nil {
		t.Error("one of two control planes was chosen")
	}
	want := func(cluster string, mirrored bool) {
		t.Helper()
		if r, err := s.Inspect(t.Context()); err != nil || r.Clusters[0].Name != cluster || r.Mirrored != mirrored {
			t.Fatalf("want cluster %s, got %+v: %v", cluster, r, err)
		}
	}
	delete(mirrors, "blog")
	s.UseMirrors(mirrors)
	want("shop", true)
	own := w.empty()
	own.addCluster("local", longAgo)
	own.mustSave()
	want("local", false)
}
