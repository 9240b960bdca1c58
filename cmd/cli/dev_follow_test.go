package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/cmd/cli/clitest"
	"github.com/redoubtdb/redoubt/cmd/cli/exit"
	"github.com/redoubtdb/redoubt/test/testenv"
)

func TestDevFollowsARedisWithItsConf(t *testing.T) {
	t.Parallel()
	testenv.NeedsPrograms(t)
	ctx, conf := t.Context(), filepath.Join(t.TempDir(), "redis.conf")
	lines := "requirepass sesame\ndatabases 32\nmaxmemory 100mb\ntimeout 300\nrepl-diskless-sync-delay 0\nuser app on >its-own ~* +@all\n"
	if err := os.WriteFile(conf, []byte(lines), 0o600); err != nil {
		t.Fatal(err)
	}
	server, addr := testenv.StartRedis(t, "--include", conf), testenv.FreeAddr(t)
	do := func(addr, want string, command ...any) {
		t.Helper()
		c := redis.NewClient(&redis.Options{Addr: addr, Username: "app", Password: "its-own", DB: 20, ReadTimeout: time.Minute})
		defer c.Close()
		clitest.WantContains(t, fmt.Sprintf("%v", command), fmt.Sprint(c.Do(ctx, command...).Result()), want)
	}
	_, port, _ := strings.Cut(addr, ":")
	args := []string{"dev", "--dir", t.TempDir(), "--config", conf, "--port", port, "--replicas", "0", "--s3-port", "0", "--api-port", "0", "--from", "redis://" + server.Addr}
	do(server.Addr, "1 <nil>", "INCR", "n")
	p := testenv.Start(t, testenv.Command{Name: "dev", Path: testenv.Redoubt(t), Forbid: testenv.RedoubtForbid, Args: args})
	says := func(text string) { t.Helper(); awaitOutput(t, p, text) }
	says("start again with --switch")
	do(addr, "IMPORTING", "INCR", "n")
	do(addr, "maxmemory:104857600 timeout:300", "CONFIG", "GET", "maxmemory", "timeout")

	p.Kill()
	do(server.Addr, "2 <nil>", "INCR", "n")
	p.RestartWith(append(args, "--switch"))
	says("Point your applications")
	do(server.Addr, "sync_full:1\r", "INFO", "stats")
	do(addr, "3 <nil>", "INCR", "n")

	// Empty, it looks like a new one.
	do(addr, "OK", "FLUSHALL")
	p.Kill()
	server.Kill()
	p.Restart()
	says("--from is not followed")
	do(addr, "1 <nil>", "INCR", "n")
}

func awaitOutput(t *testing.T, p *testenv.Process, text string) {
	t.Helper()
	testenv.Eventually(t, testenv.Patience, "dev to say "+text, func(context.Context) error {
		if log := p.Log(); !strings.Contains(log, text) {
			return fmt.Errorf("it says %s", log)
		}
		return nil
	})
}

func TestDevFollowsIntoShards(t *testing.T) {
	testenv.Extended(t)
	t.Parallel()
	server, addr := testenv.StartRedis(t, "--repl-diskless-sync-delay", "0"), testenv.FreeAddr(t)
	increment := func(db redis.Cmdable, want int64) {
		t.Helper()
		for _, key := range []string{"a", "b"} { // one on each shard
			if got := db.Incr(t.Context(), key); got.Val() != want {
				t.Fatalf("%v, want %d", got, want)
			}
		}
	}
	_, port, _ := strings.Cut(addr, ":")
	args := []string{"dev", "--dir", t.TempDir(), "--shards", "2", "--port", port, "--replicas", "0", "--s3-port", "0", "--api-port", "0", "--from", server.Addr}
	increment(client(t, server.Addr), 1)
	p := testenv.Start(t, testenv.Command{Name: "dev", Path: testenv.Redoubt(t), Forbid: testenv.RedoubtForbid, Args: args})
	awaitOutput(t, p, "start again with --switch")
	p.Interrupt(testenv.Patience)
	increment(client(t, server.Addr), 2)
	p.RestartWith(append(args, "--switch"))
	awaitOutput(t, p, "Point your applications")
	clitest.WantContains(t, "the source's stats", client(t, server.Addr).Info(t.Context(), "stats").Val(), "sync_full:1\r")
	db := redis.NewClusterClient(&redis.ClusterOptions{Addrs: []string{addr}, ReadTimeout: time.Minute})
	defer db.Close()
	increment(db, 3)
	p.Interrupt(testenv.Patience)
}

func TestDevExplainsItsConf(t *testing.T) {
	t.Parallel()
	conf := filepath.Join(t.TempDir(), "redis.conf")
	if err := os.WriteFile(conf, []byte("port 7001\nloadmodule x.so\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	out, _, code := cli(t, "dev", "--config", conf, "--port", "7002", "--explain-config")
	if clitest.WantContains(t, "the explanation", out, "--port is given", "refused"); code != exit.Usage {
		t.Errorf("exit code %d", code)
	}
}

func TestDevNamesAnEmptyConf(t *testing.T) {
	t.Parallel()
	for _, text := range []string{"", "# port 7001\n"} {
		_, stderr, code := cli(t, "dev", "--config", clitest.ConfFile(t, text), "--explain-config")
		if clitest.WantContains(t, "the refusal", stderr, "has no settings"); code != exit.Usage {
			t.Errorf("%q: exit code %d", text, code)
		}
	}
}

// The flag that a refused import asks for is there, and goes before a redis.conf.
func TestDevImportsIntoMoreDatabases(t *testing.T) {
	t.Parallel()
	ctx, dir := t.Context(), t.TempDir()
	source := redis.NewClient(&redis.Options{Addr: testenv.StartRedis(t, "--databases", "32", "--dir", dir).Addr, DB: 20})
	defer source.Close()
	if err := errors.Join(source.Set(ctx, "far", "away", 0).Err(), source.Save(ctx).Err()); err != nil {
		t.Fatal(err)
	}
	addr := testenv.FreeAddr(t)
	_, port, _ := strings.Cut(addr, ":")
	testenv.Start(t, testenv.Command{Name: "dev", Path: testenv.Redoubt(t), Forbid: testenv.RedoubtForbid, Args: []string{
		"dev", "--dir", t.TempDir(), "--port", port, "--replicas", "0", "--s3-port", "0", "--api-port", "0",
		"--import", filepath.Join(dir, "dump.rdb"), "--config", clitest.ConfFile(t, "databases 4\n"), "--databases", "21",
	}})
	c := redis.NewClient(&redis.Options{Addr: addr, DB: 20})
	defer c.Close()
	testenv.Eventually(t, testenv.Patience, "the key in database 20", func(ctx context.Context) error { return c.Get(ctx, "far").Err() })
}
