package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/cmd/cli/exit"
	"github.com/redoubtdb/redoubt/control/restorejob"
	"github.com/redoubtdb/redoubt/jobs/restore"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// tenant runs commands on the managed cluster shop with nothing but a token.
type tenant struct {
	t     *testing.T
	flags []string
}

func (l *laptop) tenant(role, clusters string) tenant {
	api, token := l.ready().API, strings.TrimSpace(l.cli("token", "create", "--role", role, "--clusters", clusters))
	return tenant{l.t, []string{"--api", api.URL, "--api-ca", api.CAFile, "--token", token, "--cluster", "shop"}}
}

// run checks the exit code and a part of the output, and returns stdout.
func (u tenant) run(code int, text string, args ...string) string {
	u.t.Helper()
	stdout, stderr, got := cli(u.t, append(args, u.flags...)...)
	if got != code || !strings.Contains(stdout+stderr, text) {
		u.t.Fatalf("redoubt %q: want exit code %d and %q, got %d\n%s%s", args, code, text, got, stdout, stderr)
	}
	return stdout
}

func (u tenant) status() (s restore.Status) {
	u.t.Helper()
	if err := json.Unmarshal([]byte(u.run(exit.OK, "", "restore", "--status", "--json")), &s); err != nil {
		u.t.Fatal(err)
	}
	return s
}

func TestRestoreWithAToken(t *testing.T) {
	t.Parallel()
	testenv.Extended(t)
	key := filepath.Join(t.TempDir(), "key")
	if err := os.WriteFile(key, []byte(strings.Repeat("7a", 32)), 0o600); err != nil {
		t.Fatal(err)
	}
	l := startLaptopWith(t, nil, "--encryption-key", "file:"+key)
	l.cli("cluster", "create", "shop", "--node-memory", "128MiB", "--acl-name", "open-access", "--num-replicas-per-shard", "0", "--tls-enabled=false", "--wait")
	shop := l.primary("shop")
	do := func(args ...any) any {
		t.Helper()
		reply, err := shop.Do(t.Context(), args...).Result()
		if err != nil {
			t.Fatalf("%v: %v", args[0], err)
		}
		return reply
	}
	const jobs = 2000
	job := func(i int) string { return fmt.Sprintf("job:%04d", i) }
	if _, err := shop.Pipelined(t.Context(), func(p redis.Pipeliner) error {
		for i := range jobs {
			p.Set(t.Context(), job(i), strings.Repeat("x", 2000), 0)
		}
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	do("SET", "\x00\xff", "binary")
	operator, reader := l.tenant("operate", "shop"), l.tenant("read-data", "shop")
	operator.run(exit.NotFound, "no FLUSHALL", "restore", "--before-flush", "--yes")
	operator.run(exit.Usage, "", "restore", "--at-seq", "1000000", "--yes")
	do("FLUSHALL")

	reader.run(exit.Failed, "needs operate", "restore", "--before-flush", "--yes")
	l.tenant("operate", "bank").run(exit.Failed, "scope", "restore", "--before-flush", "--yes")
	l.tenant("read", "shop").run(exit.Failed, "needs read-data", "history", job(0))
	operator.run(exit.OK, job(0), "restore", "--before-flush", "--dry-run")
	operator.run(exit.OK, "", "restore", "--before-flush", "--escaped", "--match", `\x00\xff`, "--yes")
	if got := do("DBSIZE"); got != int64(1) || do("GET", "\x00\xff") != "binary" {
		t.Fatalf("%d keys after a dry run and the restore of one", got)
	}
	reader.run(exit.OK, "by user (token:", "history", "--escaped", `\x00\xff`)

	// maxmemory stops a restore at a known place. It is canceled once, and then started again.
	do("SET", "spare", strings.Repeat("x", 1<<20))
	do("SETRANGE", "ballast", freeMemory(t, shop)-2<<20, "x") // which leaves 1 MiB, because the string gets room to grow
	operator.run(exit.Failed, "Raise maxmemory", "restore", "--before-flush", "--yes")
	operator.run(exit.Failed, "--resume", "restore", "--before-flush", "--yes")
	operator.run(exit.OK, "", "restore", "--cancel")
	operator.run(exit.NotFound, "no unfinished restore", "restore", "--resume")
	do("DEL", "spare")
	operator.run(exit.Failed, "Raise maxmemory", "restore", "--before-flush", "--yes")
	stopped := operator.status()
	if stopped.State != restore.Unfinished || stopped.Created == 0 {
		t.Fatalf("at maxmemory: %+v", stopped)
	}
	consumed := job(int(do("DBSIZE").(int64)) - 3) // the last one that was restored, besides the binary key and the ballast
	do("GETDEL", consumed)
	do("DEL", "ballast")
	do("SET", job(jobs-1), "new")

	following, stopFollowing := context.WithCancel(t.Context())
	var followed, logged syncBuffer
	var follower sync.WaitGroup
	defer follower.Wait()
	defer stopFollowing()
	follower.Go(func() {
		Run(following, append([]string{"changes", "--match", "mark"}, reader.flags...), &followed, &logged)
	})
	await := func(b *syncBuffer, text string) {
		t.Helper()
		testenv.Eventually(t, testenv.Patience, "changes prints "+text, func(context.Context) error {
			if !strings.Contains(b.String(), text) {
				return errors.New(logged.String())
			}
			return nil
		})
	}
	await(&logged, "delivering changes")
	do("SET", "mark", "before")
	await(&followed, "SET mark before")
	do("DEL", "mark")

	// The control plane is killed while the resumed restore waits for the pause to end. The next one finishes it.
	do("CLIENT", "PAUSE", 600_000, "WRITE")
	waiting, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	said := make(chan string)
	go func() {
		var out syncBuffer
		Run(waiting, append([]string{"restore", "--resume"}, operator.flags...), &out, &out)
		said <- out.String()
	}()
	testenv.Eventually(t, testenv.Patience, "the restore waits", func(ctx context.Context) error {
		if clients := shop.Info(ctx, "clients").Val(); !strings.Contains(clients, "blocked_clients:1") {
			return fmt.Errorf("INFO says %q", clients)
		}
		return nil
	})
	interrupt()
	if text := <-said; !strings.Contains(text, "continues the restore") {
		t.Errorf("after Ctrl-C: %s", text)
	}

	// First only the restore's own process is killed. The control plane reports that, and tries again.
	killed := restoreProcess(t, l, 0)
	if err := syscall.Kill(killed, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	orphan := restoreProcess(t, l, killed)
	operator.run(exit.OK, "it was killed", "restore", "--status")
	l.proc.Kill()
	testenv.Eventually(t, testenv.Patience, "the restore's process ends with the control plane", func(context.Context) error {
		if args, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", orphan)); strings.Contains(string(args), restorejob.Command) {
			return errors.New("it is running")
		}
		return nil
	})
	l.proc.Restart()
	l.ready()
	shop = l.primary("shop")
	testenv.Eventually(t, testenv.Patience, "the restore ends", func(context.Context) error {
		audited, err := os.ReadFile(filepath.Join(l.dir, "audit.jsonl"))
		if want := "restore " + stopped.Basis.ID + " is finished"; err == nil && !strings.Contains(string(audited), want) {
			return fmt.Errorf("the audit log lacks %q", want)
		}
		return err
	})
	if s := operator.status(); s.State != restore.Finished || s.Skipped != 1 || s.Created != s.Steps-1 {
		t.Errorf("after the restart: %+v", s)
	}
	if do("DBSIZE") != int64(jobs) || do("EXISTS", consumed) != int64(0) || do("GET", job(jobs-1)) != "new" {
		t.Errorf("%d keys; %s must stay deleted, and the last job must keep its new value", do("DBSIZE"), consumed)
	}
	do("SET", "mark", "after")
	if await(&followed, "SET mark after"); strings.Count(followed.String(), "\n") != 3 {
		t.Errorf("changes through the restart:\n%s", followed.String())
	}
	audited, err := os.ReadFile(filepath.Join(l.dir, "audit.jsonl"))
	for _, action := range []string{"plan-restore", "start-restore", "cancel-restore", "history", "changes"} {
		if !strings.Contains(string(audited), `"audit":"cluster.`+action+`","outcome":"ok"`) {
			t.Errorf("%s is not in the audit log: %v", action, err)
		}
	}
	changesMatchDirectAccess(t, l, reader, key)
}

// freeMemory returns how far a node is below its maxmemory.
func freeMemory(t *testing.T, node *redis.Client) int {
	t.Helper()
	info := node.InfoMap(t.Context(), "memory")
	limit, err1 := strconv.Atoi(info.Item("Memory", "maxmemory"))
	used, err2 := strconv.Atoi(info.Item("Memory", "used_memory"))
	if err := errors.Join(info.Err(), err1, err2); err != nil {
		t.Fatal(err)
	}
	return limit - used
}

// restoreProcess waits until the control plane has a child for a restore, other than a former one, and returns its ID.
func restoreProcess(t *testing.T, l *laptop, former int) (pid int) {
	t.Helper()
	parent := fmt.Sprintf("\nPPid:\t%d\n", l.proc.PID())
	testenv.Eventually(t, testenv.Patience, "a process runs the restore", func(context.Context) error {
		folders, err := filepath.Glob("/proc/[0-9]*")
		for _, folder := range folders {
			if status, _ := os.ReadFile(folder + "/status"); !strings.Contains(string(status), parent) {
				continue
			}
			args, _ := os.ReadFile(folder + "/cmdline")
			pid, _ = strconv.Atoi(filepath.Base(folder))
			if pid != former && strings.Contains(string(args), restorejob.Command) {
				return nil
			}
		}
		return errors.Join(err, errors.New("there is none"))
	})
	return pid
}

// directAccess returns a function that runs the program on the cluster shop with etcd and S3, and returns its output.
func (l *laptop) directAccess(flags ...string) func(args ...string) string {
	t, e := l.t, l.ready()
	store := e.StoreConfig()
	return func(args ...string) string {
		t.Helper()
		out, code, err := testenv.Run(t.Context(), testenv.Command{
			Name: "direct", Path: testenv.Redoubt(t), Env: []string{"AWS_ACCESS_KEY_ID=" + store.AccessKey, "AWS_SECRET_ACCESS_KEY=" + store.SecretKey},
			Args: append(append(args, flags...), "--cluster", "shop", "--etcd", e.Etcd[0], "--store", store.URL, "--store-endpoint", store.Endpoint,
				"--store-path-style", "--region", store.Region),
		})
		if err != nil || code != 0 {
			t.Fatalf("%q: %d, %v\n%s", args, code, err, out)
		}
		return out
	}
}

// changesMatchDirectAccess also switches one position file from the control plane to etcd and S3, and back.
func changesMatchDirectAccess(t *testing.T, l *laptop, reader tenant, key string) {
	direct := l.directAccess("--encryption-key", "file:"+key, "--log-level", "error")
	for _, form := range []string{"--values", "--deltas"} {
		args := []string{"changes", "--from", "oldest", "--once", "--json", form}
		if got, want := reader.run(exit.OK, "FLUSHALL", args...), direct(args...); got != want {
			t.Errorf("%s: %d bytes with a token, %d without", form, len(got), len(want))
		}
	}
	shop, args := l.primary("shop"), []string{"changes", "--once", "--match", "n", "--position-file", filepath.Join(t.TempDir(), "position")}
	reader.run(exit.OK, "", args...)
	for i, read := range []func(...string) string{direct, func(args ...string) string { return reader.run(exit.OK, "", args...) }} {
		shop.Set(t.Context(), "n", i, 0)
		if got := read(args...); strings.Count(got, "\n") != 1 || !strings.Contains(got, "SET n "+strconv.Itoa(i)) {
			t.Errorf("run %d: %s", i, got)
		}
	}
}
