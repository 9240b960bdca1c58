package runbooks

import (
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/test/testenv"
)

func TestDrillFailsUnlessItFollowsTheRunbook(t *testing.T) {
	for want, follow := range map[string]func(*Drill){
		`no "redoubt repair"`:         func(d *Drill) { d.Run("redoubt repair") },
		`no "Stop writing" in step 2`: func(d *Drill) { d.Do("Start a", func() {}); d.Do("Stop writing", func() {}) },
		"needs a value for SIZE":      func(d *Drill) { d.Run("redoubt cluster update shop") },
		"not a redoubt command":       func(d *Drill) { d.Run("systemctl") },
	} {
		p := testenv.NewProgram("drill", t.TempDir())
		d := Follow(p, nil, "Example", "shop", "a")
		d.row.Steps = []string{"Stop writing.", "Start {machine} with `systemctl start redoubt-server`.", "Run `redoubt cluster update {cluster} --node-memory SIZE`."}
		if err := p.Catch(func() error { follow(d); return nil }); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

func TestFinalChecks(t *testing.T) {
	checks := finalChecks("`redoubt verify` succeeds, and `redoubt server ls` prints `Redundant` and no longer `down`.")
	if len(checks) != 2 || checks[0].command != "redoubt verify" || checks[1].command != "redoubt server ls" {
		t.Fatalf("got %+v", checks)
	}
	if checks[0].verify("", 0) != nil || checks[0].verify("", 3) == nil {
		t.Error("the exit code does not decide the first check")
	}
	for out, passes := range map[string]bool{"Redundant": true, "Degraded": false, "Redundant, d is down": false} {
		if err := checks[1].verify(out, 0); (err == nil) != passes {
			t.Errorf("%s: %v", out, err)
		}
	}
}
