package gigabytes

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/redis/go-redis/v9/logging"

	"github.com/redoubtdb/redoubt/internal/text/bytesize"
	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/testenv"
)

var (
	sizesFlag   = flag.String("sizes", "", "the sizes of the dataset, such as 400MB,4GB; TestJobsAtScale is skipped without any")
	stepsFlag   = flag.String("steps", "", "the steps to run, or their first words, such as undo,seed-rdb (default: all)")
	programFlag = flag.String("program", "", "the redoubt program (default: a build of this tree)")
	planFlag    = flag.String("plan", "", "internal: the plan of the process in the namespaces, as JSON")
)

// plan is what the process in the namespaces does at one size.
type plan struct {
	Program    string
	Size       int64
	Steps      []string
	East, West []cluster.Hardware
	Results    string // the file to which it appends a result after each step
}

func (p plan) selects(step string) bool { return slices.Contains(p.Steps, step) }

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestJobsAtScale(t *testing.T) {
	if *planFlag != "" {
		var p plan
		must(t, json.Unmarshal([]byte(*planFlag), &p))
		logging.Disable() // clients would log every failed connection
		newSite(t, p).runSteps(t)
		return
	}
	if *sizesFlag == "" {
		t.Skip("runs in make scale")
	}

	if err := cluster.CheckHardware(); err != nil {
		t.Fatalf("make scale cannot run here: %v", err)
	}
	sizes, err := parseSizes(*sizesFlag)
	must(t, err)
	steps, err := selectSteps(*stepsFlag)
	must(t, err)
	program := *programFlag
	if program == "" {
		program = testenv.Redoubt(t)
	}

	// The cgroups and loop devices would outlive a process that a signal has ended.
	ctx, stop := signal.NotifyContext(t.Context(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP, syscall.SIGPIPE)
	defer stop()
	var results []result
	for _, size := range sizes {
		if ctx.Err() != nil {
			break
		}
		t.Run(formatSize(size), func(t *testing.T) {
			results = append(results, runIsolated(ctx, t, plan{Program: program, Size: size, Steps: steps})...)
		})
	}

	fmt.Printf("\n%s\n", table(results)) // without the log's indentation
	for _, problem := range problems(results) {
		t.Error(problem)
	}
}

func parseSizes(list string) (sizes []int64, _ error) {
	for word := range strings.SplitSeq(list, ",") {
		// The manual's MB and GB are decimal, but in redis.conf only M and G are.
		size, err := bytesize.Parse(strings.NewReplacer("MB", "M", "GB", "G").Replace(word))
		if err != nil {
			return nil, fmt.Errorf("-sizes: %w", err)
		}
		if size < 1e6 {
			return nil, fmt.Errorf("-sizes: %s is less than 1MB", word)
		}
		sizes = append(sizes, int64(size))
	}
	slices.Sort(sizes)
	return slices.Compact(sizes), nil
}

// runIsolated creates the hardware, and runs this test again on it in private namespaces.
func runIsolated(ctx context.Context, t *testing.T, p plan) []result {
	for range 3 {
		p.East = append(p.East, newHardware(t, p.Size))
	}
	for range 2 {
		p.West = append(p.West, newHardware(t, p.Size))
	}
	t.Logf("each server has %d MiB, and a node of shop %d MiB", serverMemory(p.Size)>>20, nodeMemory(p.Size, 1)>>20)

	// A killed process would leave its files. The name is short because the servers have sockets below it.
	dir, err := os.MkdirTemp("", "")
	must(t, err)
	defer os.RemoveAll(dir)
	p.Results = filepath.Join(dir, "results")
	must(t, os.WriteFile(p.Results, nil, 0o600))

	encoded, err := json.Marshal(p)
	must(t, err)
	line := cluster.IsolateAsRoot("env", "TMPDIR="+dir, os.Args[0], "-test.v", "-test.run=^TestJobsAtScale$", "-plan="+string(encoded))
	cmd := exec.CommandContext(ctx, line[0], line[1:]...)
	cmd.Stdout = t.Output()
	cmd.Stderr = cmd.Stdout
	runtime.LockOSThread() // the namespaces end with this thread
	defer runtime.UnlockOSThread()
	if err := cmd.Run(); err != nil {
		t.Errorf("the test in its private namespaces: %v", err)
	}
	return readResults(t, p)
}

// readResults returns a result for every step of the plan, including those that were not reached.
func readResults(t *testing.T, p plan) (results []result) {
	file, err := os.Open(p.Results)
	must(t, err)
	defer file.Close()
	saved := map[string]result{}
	for d := json.NewDecoder(file); d.More(); {
		var r result
		must(t, d.Decode(&r))
		saved[r.Step] = r
	}

	for _, name := range p.Steps {
		r, ok := saved[name]
		if !ok {
			r = result{Step: name, Size: p.Size, Failure: "did not run"}
		}
		results = append(results, r)
	}
	return results
}

func (p plan) save(t *testing.T, r result) {
	file, err := os.OpenFile(p.Results, os.O_WRONLY|os.O_APPEND, 0)
	must(t, err)
	defer file.Close()
	must(t, json.NewEncoder(file).Encode(r))
}
