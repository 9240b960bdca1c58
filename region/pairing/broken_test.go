//go:build broken

package pairing

import (
	"regexp"
	"testing"

	"github.com/redoubtdb/redoubt/internal/broken"
)

func TestBrokenVariantsAreFound(t *testing.T) {
	finds := map[broken.Variant]struct {
		scenario
		violation string
	}{
		broken.UndecidedTakeover:  {switchovers, "two regions|two histories|not settle"},
		broken.UnendedRelease:     {switchovers, "vanished|another log"},
		broken.UncopiedRelease:    {switchovers, "cannot write|not settle"},
		broken.ShortTakeover:      {switchovers, "cannot write|not settle"},
		broken.UntaggedStep:       {cancellations, "not settle"},
		broken.UnfrozenPromotion:  {promotions, "cannot write"},
		broken.UnfencedRejoin:     {promotions, "vanished"},
		broken.UnsavedRewind:      {promotions, "vanished"},
		broken.EarlyCopy:          {promotions, "two histories|both kept"},
		broken.ForgottenPromotion: {bothPromoted, "two histories|vanished|cannot write"},
	}
	for _, v := range broken.All() {
		if !v.Regional() {
			continue
		}
		t.Run(string(v.Variant), func(t *testing.T) {
			defer broken.Use(v.Variant)()
			want := finds[v.Variant]
			_, violation := want.search()
			if t.Log(violation); violation == "" || !regexp.MustCompile(want.violation).MatchString(violation) {
				t.Errorf("want %q: %s", want.violation, v.What)
			}
		})
	}
}
