package machinecmd

import (
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/internal/app/machine/roster"
)

func TestRemovalAsksForNoSecondReplacement(t *testing.T) {
	v := roster.View{Machines: []roster.Machine{{Name: "a"}, {Name: "b"}, {Name: "c"}, {Name: "e", Removing: true}}}
	if got := removalResult(v, "c"); !strings.Contains(got, "\nTo replace it, run `redoubt server token` on a server.\n") {
		t.Errorf("without a replacement:\n%s", got)
	}
	v.Machines = append(v.Machines, roster.Machine{Name: "d"})
	if got := removalResult(v, "c"); strings.Contains(got, "To replace it") || !strings.Contains(got, "3 servers remain") {
		t.Errorf("after d has joined:\n%s", got)
	}
}
