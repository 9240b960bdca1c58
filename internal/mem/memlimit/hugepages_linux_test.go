package memlimit

import (
	"testing"

	"golang.org/x/sys/unix"
)

func TestDisableHugePages(t *testing.T) {
	for mode, want := range map[string]int{"[always] madvise never": 1, "": 1, "always [madvise] never": 0, "always madvise [never]": 0} {
		if err := unix.Prctl(unix.PR_SET_THP_DISABLE, 0, 0, 0, 0); err != nil {
			t.Fatal(err)
		}
		if err := disableHugePages([]byte(mode)); err != nil {
			t.Fatal(err)
		}
		if got, err := unix.PrctlRetInt(unix.PR_GET_THP_DISABLE, 0, 0, 0, 0); got != want || err != nil {
			t.Errorf("%q: got %d, %v; want %d", mode, got, err, want)
		}
	}
}
