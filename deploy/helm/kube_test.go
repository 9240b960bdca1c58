//go:build kube

package helm

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9/logging"

	"github.com/redoubtdb/redoubt/test/testenv"
)

var (
	stepsFlag  = flag.String("steps", "", "run only the steps of TestUnderKubelets that match this regular expression")
	clusterDir = os.Getenv("KUBE_DIR")
)

type step struct {
	name string
	run  func(*release)
}

// TestUnderKubelets does what docs/operating/kubernetes.md describes, while clients write through the Services.
func TestUnderKubelets(t *testing.T) {
	if clusterDir == "" || os.Getenv("KUBECONFIG") != filepath.Join(clusterDir, "kubeconfig") {
		t.Fatal("this test needs the cluster of scripts/kube-cluster; run make kube")
	}
	selected, err := regexp.Compile(*stepsFlag)
	must(t, err)
	logging.Disable()
	collectLogs(t)
	tag := "current"
	if selected.MatchString("upgrade") {
		tag = "previous"
	}

	var summary strings.Builder
	// Each life has a release of its own, whose first step runs if any step is selected.
	life := func(name string, steps ...step) {
		if !slices.ContainsFunc(steps, func(s step) bool { return selected.MatchString(s.name) }) {
			return
		}
		t.Run(name, func(t *testing.T) {
			r := newRelease(t)
			for i, s := range steps {
				if !t.Failed() && (i == 0 || selected.MatchString(s.name)) {
					t.Run(s.name, func(t *testing.T) { summary.WriteString(r.runStep(t, s)) })
				}
			}
		})
	}
	life("helm",
		step{"install", func(r *release) { r.install(tag) }},
		step{"upgrade", (*release).upgrade},
		step{"rollback", (*release).upgradeBadly},
		step{"deleted-pod", (*release).deletePod},
		step{"drain", (*release).drain},
		step{"lost-machine", (*release).loseMachine},
		step{"relay", (*release).countThroughRelays},
		step{"quorum", (*release).upgradeWithoutMember},
		step{"member", (*release).replaceMember},
		step{"lost-etcd", (*release).loseEtcd},
		step{"memory", (*release).fillMemory},
		step{"uninstall", (*release).installAgain},
		step{"shards-mode", (*release).enableClusterMode},
		step{"shards-out", (*release).addShard},
		step{"shards-in", (*release).removeShard},
	)
	life("kubectl",
		step{"template", (*release).applyTemplate},
		step{"template-again", (*release).applyTemplateAgain},
	)
	if summary.Len() == 0 && !t.Failed() {
		t.Fatalf("no step matches %q", *stepsFlag)
	}
	t.Logf("these steps lost no acknowledged write:\n%-15s %9s %8s %14s %14s\n%s", "step", "duration", "writes", "longest pause", "tuned clients", &summary)
}

// runStep checks every write that was ever acknowledged after the step, and returns its row of the summary.
func (r *release) runStep(t *testing.T, s step) string {
	r.t = t
	defer func() {
		if t.Failed() {
			state, _ := r.try("kubectl", "get", "nodes,pods,pvc", "-o=wide")
			warnings, _ := r.try("kubectl", "events", "--types=Warning")
			t.Logf("\n%s\n%s", state, warnings)
		}
	}()
	began, writes, pause := time.Now(), 0, map[bool]time.Duration{}
	for _, l := range r.ledgers {
		writes -= l.Count()
	}
	s.run(r)
	failures := 0
	for i, l := range r.ledgers {
		tuned := writers[i].tuned
		pause[tuned] = max(pause[tuned], l.Verify(t))
		writes += l.Count()
		failures += l.TakeFailures()
	}
	// Each client may be connected through each of three pods when that ends.
	if planned := []string{"upgrade", "rollback", "deleted-pod", "drain", "member"}; slices.Contains(planned, s.name) && failures > 3*len(writers) {
		t.Errorf("%d writes failed", failures)
	}
	return fmt.Sprintf("%-15s %7.0f s %8d %12.1f s %12.1f s\n", s.name, time.Since(began).Seconds(), writes,
		max(pause[false], pause[true]).Seconds(), pause[true].Seconds())
}

// collectLogs links the containers' logs, which a kubelet deletes with the pod, and finally checks the nodes' for crashes.
func collectLogs(t *testing.T) {
	dir, err := os.MkdirTemp(filepath.Join(clusterDir, "logs"), "pods-")
	must(t, err)
	var collector sync.WaitGroup
	collector.Go(func() {
		for pace := time.Tick(time.Second); t.Context().Err() == nil; <-pace {
			logs, _ := filepath.Glob(clusterDir + "/m?/var/log/pods/*/*/*.log")
			for _, log := range logs {
				_, name, _ := strings.Cut(log, "/var/log/pods/")
				_ = os.Link(log, filepath.Join(dir, strings.ReplaceAll(name, "/", "_"))) // fails if it is linked already
			}
		}
	})
	t.Cleanup(func() {
		collector.Wait()
		logs, _ := filepath.Glob(dir + "/*_node_*.log")
		for _, log := range logs {
			for _, bad := range testenv.RedoubtForbid {
				if strings.Contains(read(t, log), bad) {
					t.Errorf("%q in %s", bad, log)
				}
			}
		}
	})
}
