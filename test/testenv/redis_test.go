package testenv

import (
	"os"
	"strings"
	"testing"
)

func TestRedisKeepsItsAOF(t *testing.T) {
	r := StartRedis(t, "--appendonly", "yes", "--appendfsync", "always")
	cli := Tool(t, "redis-cli")
	run := func(args ...string) string {
		t.Helper()
		_, port, _ := strings.Cut(r.Addr, ":")
		p := Start(t, Command{Name: "redis-cli", Path: cli, Args: append([]string{"-p", port}, args...)})
		if code := p.Wait(Patience); code != 0 {
			t.Fatalf("redis-cli %q: exit code %d", args, code)
		}
		return strings.TrimSpace(p.Log())
	}
	if got := run("SET", "k", "v"); got != "OK" {
		t.Fatalf("SET: %s", got)
	}
	r.Kill()
	if err := PingRedis(t.Context(), r.Addr); err == nil {
		t.Error("answers PING after Kill")
	}
	r.Restart()
	if got := run("GET", "k"); got != "v" {
		t.Errorf("GET after a restart: %s", got)
	}
	if _, err := os.Stat(r.Dir() + "/appendonlydir"); err != nil {
		t.Errorf("working directory: %v", err)
	}
}
