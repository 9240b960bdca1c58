package mirror

import "testing"

func TestFinishCopiesTheHeadAndTheFinalSnapshot(t *testing.T) {
	twoSites(t, func(t *testing.T, a, b *site) {
		must(t, a.copier(b).Once(t.Context()))
		a.segment(0)
		a.write(0)
		a.writeValue(0, make([]byte, 2<<20)) // it is spilled
		a.snapshot("final")
		for range 2 {
			must(t, a.copier(b).Finish(t.Context()))
		}
		if !b.has("snapshots/final/manifest.json") {
			t.Errorf("the mirror has only %q", b.list(""))
		}
		b.remove("snapshots/")
		b.wantCopyOf(a)

		must(t, Fence(t.Context(), b.Store, 0))
		a.write(0)
		wantError(t, a.copier(b).Finish(t.Context()), ErrFenced)
	})
}
