package cli

import (
	"context"
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/cmd/cli/clitest"
	"github.com/redoubtdb/redoubt/cmd/cli/exit"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

func TestRedisConfVerdicts(t *testing.T) {
	for code, cases := range map[int]map[string]string{
		exit.OK: {
			"TIMEOUT\t300": "timeout +applied", "save 900 1": "ignored .*snapshot import", "appendonly no": "ignored +every write",
			"hz 100": "ignored +a node paces", "tcp-backlog 511": "ignored .*somaxconn", "masterauth sesame": "ignored +replicas",
			"cluster-enabled YES": "applied", "cluster-announce-hostname a.example": "applied", "cluster-node-timeout 5000": "ignored .*no cluster bus",
			"cluster-blacklist-ttl 60": "ignored", `unixsocket ""`: "ignored", "replicaof no one": "ignored", "port 1": "applied .*127.0.0.1 only",
			"bind 127.0.0.1 ::1": "applied .*one address", "bind * -::*": "applied .*--announce", "port 0\ntls-port 1": "port +applied",
			"rename-command FLUSHDB \"\"\nrename-command flushall ''": "(?s):1 +rename-command +applied.*:2 +rename-command +applied", `rename-command TS.DEL ""`: "ignored",
			"loadmodule ./modules/redisjson/rejson.so": "ignored +the JSON", "loadmodule /usr/lib/libsearch.so --reader-threads 2": "ignored +the FT",
			"search-timeout 500":       "ignored +the FT",
			"databases 1\ndatabases 2": ":1 +databases +ignored", "maxclients 5": "ignored +--maxclients is set", "port 1\nlisten :2": "port +ignored",
		},
		exit.Usage: {
			"rename-command CONFIG sesame": "refused .*deny", "slaveof a 1": "refused", "loadmodule a.so": "refused", "loadmodule redisbloom.so": "refused",
			`rename-command FLUSHAL ""`: `did you mean "FLUSHALL"`, `rename-command config|set ""`: "refused .*whole commands", "rename-command FLUSHALL": "refused",
			"unixsocket /a": "refused", "replica-read-only no": "refused", "tls-key-file-pass sesame": "refused", "port 0": "refused", "port 70000": "refused",
			"bind 127.0.0.1 10.0.0.1": "refused .*one address", `bind ""`: "refused", "requirepass sesame # old": "refused .*comments",
			"timeuot 1": `did you mean "timeout"`, "timeout soon\nmaxmemory lots": "line 1: timeout.*\n.*line 2: maxmemory", "databases 010": "write 10",
			"user a on sesame": "refused", "user a +gte": `refused .*\+gte`, "user a (>sesame": "refused", "user a\nuser a": ":2 +user +refused",
			"user a\naclfile f": "one place", `requirepass "sesame`: "line 1: a quote", "port 1\nrequirepass=sesame": "line 2: write all",
			"tls-auth-clients-user CN": "refused .*passwords", "rdma-port 6379": "refused", "import-mode yes": "refused",
			"databases -1": "refused .*at least 1", "databases 0": "refused .*at least 1",
			"include 'SELF'": "includes itself", "include 'SELF.gone'": "no such file",
		},
	} {
		for text, want := range cases {
			stdout, stderr, got := cli(t, "node", "--explain-config", "--maxclients=9", "--config", clitest.ConfFile(t, text))
			if out := stdout + stderr; got != code || !regexp.MustCompile(want).MatchString(out) || strings.Contains(out, "sesame") {
				t.Errorf("%q: exit code %d, want %d and %q:\n%s", text, got, code, want, out)
			}
		}
	}
}

func TestRedisConfKnowsEveryDirective(t *testing.T) {
	for _, build := range []testenv.RedisBuild{testenv.Redis74, testenv.Redis8, testenv.Valkey9} {
		all, err := client(t, build.Start(t).Addr).ConfigGet(t.Context(), "*").Result()
		if err != nil || len(all) < 100 {
			t.Fatalf("%s: %d directives, %v", build, len(all), err)
		}
		var text strings.Builder
		for name, value := range all {
			fmt.Fprintf(&text, "%s %q\n", name, value)
		}
		if _, stderr, code := cli(t, "node", "--explain-config", "--config", clitest.ConfFile(t, text.String())); code != exit.OK {
			t.Errorf("%s: exit code %d, %s", build, code, stderr)
		}
	}
}

// TestRedisConfMeansWhatItDoesToRedis starts a node with the file that a redis-server has read.
func TestRedisConfMeansWhatItDoesToRedis(t *testing.T) {
	const settings = `timeout 300
databases 32
maxmemory 1GB
maxmemory-policy AllKeys-LRU
loglevel notice
notify-keyspace-events "Ex"
hash-max-ziplist-entries 7
client-output-buffer-limit normal 1mb 0 0
client-output-buffer-limit pubsub 2mb 1mb 5
`
	shared := clitest.ConfFile(t, settings+"save 900 1\nrename-command KEYS \"\"\nrequirepass \"01 \\x41#\"\nuser app on '>two words' ~app:* +@all -flushall\n")
	ctx, theirs := t.Context(), testenv.StartRedis(t, "--include", shared)
	etcd, s3 := stores.StartEtcd(t, 1, stores.EtcdOptions{}), stores.StartVersityGW(t)
	for _, pair := range append(s3.Env(), "AWS_EC2_METADATA_DISABLED=true") {
		name, value, _ := strings.Cut(pair, "=")
		t.Setenv(name, value)
	}
	start := func(id, text string) (addr, path string, log *syncBuffer) {
		port, log := testenv.FreePort(t), &syncBuffer{}
		path = clitest.ConfFile(t, fmt.Sprintf("\ufeff# ours\r\nport %d\r\nbind 127.0.0.1 -::1\ncluster shop\netcd %s\nstore %s\nstore-endpoint %s\nstore-path-style yes\n%s",
			port, etcd.Endpoints()[0], s3.URL("conf"), s3.Endpoint, text))
		ended := make(chan int)
		go func() { ended <- Run(ctx, []string{"node", "--node-id", id, "--config", path}, log, log) }()
		t.Cleanup(func() { t.Log("exit code", <-ended, log) })
		addr = fmt.Sprint("127.0.0.1:", port)
		testenv.Eventually(t, testenv.Patience, "the node", func(ctx context.Context) error { return testenv.PingRedis(ctx, addr) })
		return addr, path, log
	}
	login := func(addr, user, password string) *redis.Client {
		c := redis.NewClient(&redis.Options{Addr: addr, Username: user, Password: password})
		t.Cleanup(func() { c.Close() })
		return c
	}
	addr, path, log := start("a", fmt.Sprintf("dir %q\ninclude *.conf\n", filepath.Dir(shared)))
	app, ours, redisServer := login(addr, "app", "two words"), login(addr, "", "01 A#"), login(theirs.Addr, "", "01 A#")
	testenv.Eventually(t, testenv.Patience, "a write", func(ctx context.Context) error { return app.Set(ctx, "app:1", 1, 0).Err() })
	for line := range strings.Lines(settings) {
		name := strings.Fields(line)[0]
		if got, want := ours.ConfigGet(ctx, name), redisServer.ConfigGet(ctx, name); want.Val()[name] == "" || got.String() != want.String() {
			t.Errorf("%v, Redis: %v", got, want)
		}
	}
	clitest.WantContains(t, "a denied command", app.FlushAll(ctx).String(), "NOPERM")
	clitest.WantContains(t, "a disabled command", ours.Keys(ctx, "*").String(), "ERR unknown command 'keys'")
	clitest.WantContains(t, "no password", login(addr, "", "").Get(ctx, "k").String(), "NOAUTH")
	clitest.WantContains(t, "the log", log.String(), "configuration ignored", "directives=save")
	clitest.WantContains(t, "status", mustCLI(t, "status", "--config", path), addr)

	users := clitest.ConfFile(t, "\ufeff# who may\r\nuser default off\r\nuser reader on >pw +acl\r\n")
	addr, _, _ = start("b", fmt.Sprintf("aclfile %s\ndir %q\n", filepath.Base(users), filepath.Dir(users)))
	clitest.WantContains(t, "a user of the ACL file", login(addr, "reader", "pw").Do(ctx, "ACL", "WHOAMI").String(), "reader")
}
