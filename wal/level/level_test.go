package level

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/test/testenv"
)

// TestTable: a level without a row, or a row without its number, would be written by
// nobody and read as another.
func TestTable(t *testing.T) {
	for i, l := range All() {
		if l.Number != First+i || l.Brought == "" {
			t.Errorf("row %d: %+v", i, l)
		}
	}
	if n := len(All()); n != Newest {
		t.Errorf("%d rows, the newest level is %d", n, Newest)
	}
	for _, l := range All() {
		if got := OfEngine(Engine(l.Number)); got != l.Number {
			t.Errorf("a snapshot of level %d is taken for one of level %d", l.Number, got)
		}
	}
	if Engine(First) != 2 || OfEngine(1) != First || Engine(Newest) != NewestEngine {
		t.Error("the release wrote snapshots of engine 2, and reads those of engine 1")
	}
	if Said(0) != First || Said(7) != 7 {
		t.Error("who says nothing is of the release")
	}
}

func TestCheck(t *testing.T) {
	if err := Check(Newest); err != nil {
		t.Error(err)
	}
	if err := Check(Newest + 1); err == nil || !strings.Contains(err.Error(), "run a newer version") {
		t.Errorf("got %v", err)
	}
}

// TestReleaseHasNoNextLevel: what the tag nextlevel brings is for tests of upgrades
// alone, and would be in the log of whoever met it.
func TestReleaseHasNoNextLevel(t *testing.T) {
	files := func(flags ...string) string {
		t.Helper()
		args := append([]string{"list", "-f", `{{join .GoFiles " "}}`}, flags...)
		cmd := exec.Command("go", append(args, "./wal/level", "./data/command")...)
		cmd.Dir = testenv.Root(t)
		out, err := cmd.Output()
		if err != nil {
			t.Fatalf("%v: %v", cmd.Args, err)
		}
		return string(out)
	}
	release, tagged := files(), files("-tags", "nextlevel")
	for _, name := range []string{"next_on.go", "nextlevel.go"} {
		if strings.Contains(release, name) || !strings.Contains(tagged, name) {
			t.Errorf("%s is in a release: %v; with the tag: %v", name, strings.Contains(release, name), strings.Contains(tagged, name))
		}
	}
}
