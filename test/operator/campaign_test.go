package operator

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9/logging"

	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/testenv"
)

var (
	durationFlag = flag.Duration("duration", 0, "run every action once, and continue until this time has passed")
	stepsFlag    = flag.String("steps", "", "run only these steps, such as drill,backups+twice")
	programFlag  = flag.String("program", "", "absolute path of the redoubt program (default: built from this tree)")
)

// gateSteps run if no flag selects others.
const gateSteps = "failover+hurried,clean-up+twice,logins+interrupted,maxclients,no-inbound+on-primary,first-disk,forced-recovery,drill"

// outageSteps are the planned changes, and the faults that only an application notices.
const outageSteps = "restart,resize,maxclients,full-memory,taken-port,filtered-relay,filtered-primary,early-certificate,export"

func TestCampaign(t *testing.T) {
	if isolate(t) {
		runCampaign(t, *stepsFlag)
	}
}

func TestOutages(t *testing.T) {
	testenv.Exhaustive(t)
	if isolate(t) {
		runCampaign(t, outageSteps)
	}
}

func TestUnfitPrimaries(t *testing.T) {
	testenv.Exhaustive(t)
	if isolate(t) {
		runCampaign(t, "unreachable-primary,cut-link,bucket-route,bucketless-replica,slow-disk+on-leader,clock-ahead+on-leader")
	}
}

// runCampaign runs the selected steps. Without any, it runs a seeded plan for -duration, or else gateSteps.
func runCampaign(t *testing.T, selected string) {
	seed, began := testenv.Seed(t, 1), time.Now()
	steps, err := parseSteps(cmp.Or(selected, gateSteps))
	if err != nil {
		t.Fatal(err)
	}
	planned := *durationFlag > 0 && selected == ""
	if planned {
		steps = planLap(seed, 0)
	}
	t.Logf("seed %d: %s", seed, formatSteps(steps))
	required, next := len(steps), 0
	remaining := func(yield func(step) bool) {
		for next < required || planned && time.Since(began) < *durationFlag {
			if next == len(steps) {
				steps = append(steps, planLap(seed, next/required)...)
			}
			if next++; planned && strings.HasPrefix(steps[next-1].action, "power-cut") && !cluster.CanCutPower() {
				t.Logf("%v is left out, because it needs root", steps[next-1])
			} else if !yield(steps[next-1]) {
				return
			}
		}
	}
	// After a failure, the remaining steps run in a new world.
	for {
		w := newWorld(t, *programFlag, seed)
		w.brief = selected == "" && !planned
		err := w.run(remaining)
		if err == nil {
			w.removeLogs()
			return
		}
		t.Errorf("%v\nlogs and disks: %s\nrepeat: make operator SEED=%d STORES=%s STEPS=%s", err, w.dir, seed, *storesFlag, formatSteps(w.steps))
		if len(w.steps) == 0 || next >= required && (!planned || time.Since(began) >= *durationFlag) {
			return
		}
	}
}

// isolate reports whether the test is in its private namespaces. If not, it runs the test there, with -program set.
func isolate(t *testing.T) bool {
	if cluster.Isolated() {
		logging.Disable() // the writers would log every failed connection
		return true
	}
	if runtime.GOOS != "linux" {
		t.Skip("needs Linux namespaces")
	}
	testenv.Tool(t, "ip")
	program := *programFlag
	if program == "" {
		program = testenv.Redoubt(t)
	}
	isolated := cluster.Isolate
	if byHand := *durationFlag > 0 || *pausesFlag || *stepsFlag != ""; byHand && os.Geteuid() == 0 {
		isolated = cluster.IsolateAsRoot
	}
	line := isolated(os.Args[0], "-test.v", "-test.run=^"+strings.ReplaceAll(t.Name(), "/", "$/^")+"$",
		"-program="+program, "-steps="+*stepsFlag, "-stores="+*storesFlag, fmt.Sprint("-duration=", *durationFlag), fmt.Sprint("-pauses=", *pausesFlag))
	cmd := exec.Command(line[0], line[1:]...)
	cmd.Stdout = t.Output()
	cmd.Stderr = cmd.Stdout
	runtime.LockOSThread() // the namespaces end with this thread
	defer runtime.UnlockOSThread()
	if err := cmd.Run(); err != nil {
		t.Fatalf("the test in its private namespaces: %v", err)
	}
	return false
}
