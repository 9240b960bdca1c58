package servers

import (
	"context"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/test/cluster"
)

var soakFor = flag.Duration("soak", 0, "how long TestNothingKeepsGrowing runs; 0 skips it")

const (
	// soakPeriods is how many periods are compared. As many precede them, in which caches fill.
	soakPeriods = 4
	// Growth over those periods that is taken for noise.
	memoryNoiseKiB, filesNoise = 16 << 10, 8
)

// keepsGrowing reports whether the lowest sample rises from each period to the next, and by more than noise in all.
// The lowest leaves out garbage and passing connections.
func keepsGrowing(samples []int, noise int) bool {
	n := len(samples) / soakPeriods
	floor := func(period int) int { return slices.Min(samples[period*n:][:n]) }
	for period := 1; period < soakPeriods; period++ {
		if floor(period) <= floor(period-1) {
			return false
		}
	}
	return floor(soakPeriods-1)-floor(0) > noise
}

func TestKeepsGrowing(t *testing.T) {
	for name, c := range map[string]struct {
		samples []int
		want    bool
	}{
		"leak":     {[]int{10, 90, 20, 90, 30, 90, 40, 90}, true},
		"garbage":  {[]int{10, 20, 10, 40, 10, 60, 10, 80}, false},
		"one step": {[]int{10, 10, 50, 50, 50, 50, 50, 50}, false},
		"noise":    {[]int{10, 10, 11, 11, 12, 12, 13, 13}, false},
	} {
		if keepsGrowing(c.samples, 5) != c.want {
			t.Errorf("%s: want %v", name, c.want)
		}
	}
}

// statusField is a number in /proc/PID/status; 0 if the process has exited.
func statusField(pid int, name string) (n int) {
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	_, rest, _ := strings.Cut(string(status), "\n"+name+":")
	fmt.Sscan(rest, &n)
	return n
}

// installationProcesses returns the processes of the test's PID namespace that run the program.
func installationProcesses() (pids []int) {
	dirs, _ := filepath.Glob("/proc/[0-9]*")
	for _, dir := range dirs {
		line, _ := os.ReadFile(dir + "/cmdline")
		if args := strings.Split(string(line), "\x00"); len(args) > 1 && slices.Contains([]string{"server", "control", "agent", "relay", "node"}, args[1]) {
			var pid int
			fmt.Sscan(filepath.Base(dir), &pid)
			pids = append(pids, pid)
		}
	}
	return pids
}

// processUsage is the history of one process.
type processUsage struct {
	pid              int
	name             string
	memoryKiB, files []int
}

func newProcessUsage(pid int) *processUsage {
	line, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid))
	_, args, _ := strings.Cut(strings.ReplaceAll(string(line), "\x00", " "), " ")
	return &processUsage{pid: pid, name: fmt.Sprintf("process %d (%.30s)", pid, args)}
}

func (u *processUsage) sample(t *testing.T) {
	files, err := os.ReadDir(fmt.Sprintf("/proc/%d/fd", u.pid))
	if err != nil {
		t.Fatalf("%s has exited: %v", u.name, err)
	}
	u.memoryKiB, u.files = append(u.memoryKiB, statusField(u.pid, "RssAnon")), append(u.files, len(files))
}

// churn uses a new connection, and keys, scripts, channels and consumers with new names. It leaves no more data than it found.
func (a *application) churn(ctx context.Context, round int) error {
	options := *a.options
	options.ClientName, options.ReadTimeout = fmt.Sprint("client", round), patience
	c := redis.NewClient(&options)
	defer c.Close()
	subscriber := c.Subscribe(ctx, options.ClientName)
	defer subscriber.Close()
	_, err := c.Pipelined(ctx, func(p redis.Pipeliner) error {
		for i := range 50 {
			name := fmt.Sprint("key", round, ":", i)
			p.Eval(ctx, fmt.Sprintf("return redis.call('SET', KEYS[1], '%200s', 'PX', 1000)", name), []string{"expiring" + name})
			p.Do(ctx, "WATCH", name)
			p.RPush(ctx, name, "job")
			p.BLPop(ctx, time.Second, name)
			p.XGroupCreateMkStream(ctx, name, name, "0")
			p.XAdd(ctx, &redis.XAddArgs{Stream: name, Values: []string{name, "job"}})
			p.XReadGroup(ctx, &redis.XReadGroupArgs{Group: name, Consumer: name, Streams: []string{name, ">"}})
			p.Del(ctx, name)
			p.Publish(ctx, options.ClientName, name)
		}
		return nil
	})
	return err
}

// No process of three servers may keep growing in memory or open files while the data does not.
func TestNothingKeepsGrowing(t *testing.T) {
	const durationVar = "TEST_SOAK" // the process in the namespaces gets no flags
	switch {
	case cluster.Isolated():
		must(t, flag.Set("soak", os.Getenv(durationVar)))
	case *soakFor == 0:
		t.Skip("runs in make leaks")
	default:
		t.Setenv(durationVar, soakFor.String())
	}
	onSite(t, soak)
}

// soak connects to the printed URL, so that the relays take part.
func soak(s *site) {
	t, a := s.t, s.machines[0]
	app := a.createShop("--set", "lease-ttl="+cluster.LongLease.String())
	defer func() { t.Log(a.Run(0, "event", "ls")) }()
	app.write(a)

	round, pace := 0, time.NewTicker(100*time.Millisecond)
	defer pace.Stop()
	work := func(d time.Duration) {
		for end := time.Now().Add(d); time.Now().Before(end); <-pace.C {
			round++
			must(t, app.churn(t.Context(), round))
		}
		a.shop() // a request to the control plane
	}
	early := installationProcesses()
	work(*soakFor / 2)
	var watched []*processUsage
	for _, pid := range installationProcesses() {
		if slices.Contains(early, pid) { // unlike a snapshot's process
			watched = append(watched, newProcessUsage(pid))
		}
	}
	if len(watched) < 3*5+2 {
		t.Fatalf("found %d processes, want five on each server and two nodes", len(watched))
	}
	const samples = 10 * soakPeriods
	for range samples {
		work(*soakFor / 2 / samples)
		for _, u := range watched {
			u.sample(t)
		}
	}
	app.write(a)
	t.Logf("%d rounds", round)
	for _, u := range watched {
		t.Logf("%s: %d to %d KiB, %d to %d files", u.name, u.memoryKiB[0], u.memoryKiB[samples-1], u.files[0], u.files[samples-1])
		if keepsGrowing(u.memoryKiB, memoryNoiseKiB) || keepsGrowing(u.files, filesNoise) {
			t.Errorf("%s keeps growing:\nKiB: %v\nfiles: %v", u.name, u.memoryKiB, u.files)
		}
	}
}
