package integration

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/internal/test/testenv"
)

// TestKillPrimary kills the primary over and over while writers write and keys are evicted. A replica
// takes over, the killed one comes back as a replica, and all have the same data.
func TestKillPrimary(t *testing.T) {
	t.Parallel()
	c := startCluster(t, clusterOptions{nodes: 3, args: []string{
		"--lease-ttl", "1s", "--segment-size", "64KiB", "--segment-age", "1s", "--maxmemory", "2mb", "--maxmemory-policy", "volatile-lru",
	}})
	ws := startWriters(t, 4, c.addrs)
	endCache := startCache(t, c.addrs)
	var outages []time.Duration
	for round := range testenv.Rounds(t, 12) {
		ws.waitAcks(int64(50 + rand.IntN(200)))
		old := c.waitPrimary("")
		waitEvictions(t, old.addr)
		old.proc.Kill()
		start := time.Now()
		now := c.waitPrimary(old.id)
		outages = append(outages, time.Since(start))
		ws.waitAcks(10)
		db := dial(now.addr)
		ws.verify(db)
		db.Close()
		old.proc.Restart()
		c.waitServing(old)
		if t.Failed() {
			t.Fatalf("round %d", round)
		}
	}
	ws.end()
	endCache()
	db := dial(c.waitPrimary("").addr)
	defer db.Close()
	ws.verify(db)
	c.sameEverywhere()
	t.Logf("%d operations acknowledged; time without a primary, by round: %v", ws.acked.Load(), outages)
	if out, code := c.redoubt("wal", "verify"); code != 0 {
		t.Errorf("wal verify: exit %d\n%s", code, out)
	}
}

// startCache has a client write keys that may be evicted, until end.
func startCache(t *testing.T, addrs func() []string) (end func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	wg.Go(func() {
		value := strings.Repeat("x", 4<<10)
		for n := 0; ctx.Err() == nil; n++ {
			db := dial(addrs()[n%len(addrs())])
			for i := 0; ctx.Err() == nil; i++ {
				if db.Set(ctx, fmt.Sprintf("cache:%d:%d", n, i), value, time.Hour).Err() != nil {
					break // it is not the primary, or has died
				}
			}
			db.Close()
			select {
			case <-ctx.Done():
			case <-time.After(20 * time.Millisecond): // before it looks for the primary elsewhere
			}
		}
	})
	end = func() { cancel(); wg.Wait() }
	t.Cleanup(end)
	return end
}

// waitEvictions waits until a node has evicted something since it leads.
func waitEvictions(t *testing.T, addr string) {
	t.Helper()
	db := dial(addr)
	defer db.Close()
	testenv.Eventually(t, 2*time.Minute, "evictions", func(ctx context.Context) error {
		stats, err := db.InfoMap(ctx, "stats").Result()
		if n := stats["Stats"]["evicted_keys"]; err == nil && (n == "" || n == "0") {
			err = fmt.Errorf("evicted_keys: %q", n)
		}
		return err
	})
}

// TestKillDev kills a whole `redoubt dev` and starts it again on its folder.
func TestKillDev(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "data")
	port := testenv.FreePorts(t, 2)
	addrs := []string{fmt.Sprintf("127.0.0.1:%d", port), fmt.Sprintf("127.0.0.1:%d", port+1)}
	s3 := testenv.FreePort(t)
	dev := testenv.Start(t, testenv.Command{
		Name: "dev", Path: testenv.Redoubt(t), Forbid: testenv.RedoubtForbid,
		Args: []string{"dev", "--dir", dir, "--port", fmt.Sprint(port), "--s3-port", fmt.Sprint(s3), "--api-port", "0", "--segment-size", "64KiB", "--segment-age", "1s"},
	})
	waitDev(t, dev, addrs[0])
	ws := startWriters(t, 4, func() []string { return addrs })
	for range testenv.Rounds(t, 20) {
		ws.waitAcks(int64(50 + rand.IntN(200)))
		dev.Kill()
		dev.Restart()
		waitDev(t, dev, addrs[0])
		ws.waitAcks(10)
		db := dial(addrs[0])
		ws.verify(db)
		db.Close()
		if t.Failed() {
			return
		}
	}
	ws.end()
	// Ctrl-C stops cleanly and loses nothing either.
	if code := dev.Interrupt(20 * time.Second); code != 0 {
		t.Errorf("Ctrl-C: exit code %d\n%s", code, dev.Log())
	}
	dev.Restart()
	waitDev(t, dev, addrs[0])
	db := dial(addrs[0])
	defer db.Close()
	ws.verify(db)
	t.Logf("%d operations acknowledged", ws.acked.Load())
	if out, code := runRedoubt(t, nil, "wal", "verify", "--dir", dir); code != 0 {
		t.Errorf("wal verify: exit %d\n%s", code, out)
	}
}

// waitDev waits until the primary of a dev serves at addr.
func waitDev(t *testing.T, p *testenv.Process, addr string) {
	t.Helper()
	testenv.Eventually(t, 30*time.Second, "dev to serve", func(ctx context.Context) error {
		if !p.Running() {
			return fmt.Errorf("dev has ended:\n%s", p.Log())
		}
		db := dial(addr)
		defer db.Close()
		return db.Set(ctx, "probe", "1", 0).Err()
	})
}

// runRedoubt runs a command of the binary to its end.
func runRedoubt(t *testing.T, env []string, args ...string) (out string, code int) {
	t.Helper()
	return runProgram(t, testenv.Redoubt(t), env, args...)
}

func runProgram(t *testing.T, program string, env []string, args ...string) (out string, code int) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Env = append(cmd.Environ(), env...)
	var b strings.Builder
	cmd.Stdout, cmd.Stderr = &b, &b
	err := cmd.Run()
	if ctx.Err() != nil {
		t.Fatalf("redoubt %s did not end:\n%s", strings.Join(args, " "), b.String())
	}
	if err != nil && cmd.ProcessState == nil {
		t.Fatal(err)
	}
	return b.String(), cmd.ProcessState.ExitCode()
}
