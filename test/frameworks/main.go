// Command frameworks runs the own tests of frameworks against Redoubt and against redis-server: `make
// frameworks`. It fails when Redoubt fails a test that redis-server passes.
//
// The tests come with the module that test/clients uses: asynq's. BullMQ and Sidekiq publish
// theirs in their repositories alone.
package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// module has the tests, and packages those of them that talk to a server.
const module = "github.com/hibiken/asynq"

var packages = []string{".", "./internal/rdb"}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	dir, err := os.MkdirTemp("", "frameworks-")
	if err == nil {
		defer os.RemoveAll(dir)
		p := testenv.NewProgram("frameworks", dir)
		err = p.Catch(func() error { return run(ctx, p) })
		p.Close()
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "frameworks:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, p *testenv.Program) error {
	source, err := tests(ctx, p.TempDir())
	if err != nil {
		return err
	}
	var passed [2][]string
	for i, s := range []struct {
		name string
		addr string
	}{{"redis-server", testenv.StartRedis(p).Addr}, {"Redoubt", cluster.NewDev(p, testenv.Redoubt(p)).Start().Addr}} {
		fmt.Printf("asynq's own tests against %s; this takes minutes\n", s.name)
		var failed []string
		if passed[i], failed, err = results(ctx, source, s.addr); err != nil {
			return err
		}
		fmt.Printf("%s: %d passed, %d failed %q\n", s.name, len(passed[i]), len(failed), failed)
	}
	missing := slices.DeleteFunc(passed[0], func(test string) bool { return slices.Contains(passed[1], test) })
	if len(missing) > 0 {
		return fmt.Errorf("redis-server passes these, and Redoubt does not: %q", missing)
	}
	return nil
}

// tests copies the module to where it can be written.
func tests(ctx context.Context, dir string) (string, error) {
	out, err := exec.CommandContext(ctx, "go", "list", "-m", "-f", "{{.Dir}}", module).Output()
	if err != nil {
		return "", fmt.Errorf("find the module %s: %w", module, err)
	}
	to := filepath.Join(dir, "asynq")
	if err := os.CopyFS(to, os.DirFS(strings.TrimSpace(string(out)))); err != nil {
		return "", err
	}
	return to, filepath.WalkDir(to, func(path string, _ os.DirEntry, err error) error {
		return errors.Join(err, os.Chmod(path, 0o700)) // modules are kept read-only
	})
}

// results runs the tests against a server.
func results(ctx context.Context, source, addr string) (passed, failed []string, err error) {
	args := slices.Concat([]string{"test", "-json", "-count=1", "-p=1", "-mod=mod"}, packages, []string{"-args", "-redis_addr=" + addr})
	cmd := exec.CommandContext(ctx, "go", args...)
	cmd.Dir, cmd.Stderr = source, os.Stderr
	out, err := cmd.StdoutPipe()
	if err != nil {
		return nil, nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, nil, err
	}
	for lines := bufio.NewScanner(out); lines.Scan(); {
		var e struct{ Action, Package, Test string }
		if json.Unmarshal(lines.Bytes(), &e) != nil || e.Test == "" {
			continue
		}
		name, _, _ := strings.Cut(e.Package+" "+e.Test, "(") // some have the time in their names
		switch e.Action {
		case "pass":
			passed = append(passed, name)
		case "fail":
			failed = append(failed, name)
		}
	}
	// That tests fail is told by the results.
	if err := cmd.Wait(); err != nil && len(failed) == 0 {
		return nil, nil, fmt.Errorf("run asynq's tests: %w", err)
	}
	return passed, failed, nil
}
