package servers

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/auth"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/oidcstub"
	"github.com/redoubtdb/redoubt/test/testenv"
)

const workload = "system:serviceaccount:shop:checkout"

// tokenFeed gives the applications their tokens, in a file and as go-redis's streaming provider.
type tokenFeed struct {
	t      *testing.T
	issuer *oidcstub.Issuer
	file   string

	mu        sync.Mutex
	current   string
	issued    []string
	listeners map[auth.CredentialsListener]bool
}

// issue returns a token that must appear nowhere.
func (f *tokenFeed) issue(subject string, claims map[string]any) string {
	token := f.issuer.Token(subject, claims)
	f.mu.Lock()
	defer f.mu.Unlock()
	f.issued = append(f.issued, token)
	return token
}

// renew replaces the file as the kubelet does.
func (f *tokenFeed) renew() {
	token := f.issue(workload, nil)
	must(f.t, os.WriteFile(f.file+".new", []byte(token), 0o600))
	must(f.t, os.Rename(f.file+".new", f.file))

	f.mu.Lock()
	defer f.mu.Unlock()
	f.current = token
	for l := range f.listeners {
		l.OnNext(auth.NewBasicCredentials("checkout", token))
	}
}

func (f *tokenFeed) Subscribe(l auth.CredentialsListener) (auth.Credentials, auth.UnsubscribeFunc, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.listeners[l] = true
	return auth.NewBasicCredentials("checkout", f.current), func() error { return nil }, nil
}

// appearsIn returns a token whose signature is in a text, or "".
func (f *tokenFeed) appearsIn(text []byte) string {
	for _, token := range f.issued {
		if bytes.Contains(text, []byte(token[strings.LastIndex(token, ".")+1:])) {
			return token
		}
	}
	return ""
}

// counters are go-redis and redis-py with their credential providers, and ioredis without any login behind a sidecar.
type counters struct {
	libraries

	mu      sync.Mutex
	goRedis []answer
}

func startCounters(t *testing.T, feed *tokenFeed, options redis.Options, caFile string) *counters {
	c, root := &counters{libraries: libraries{t, map[string]*testenv.Process{}}}, testenv.Root(t)
	start := func(script, interpreter string, config map[string]any) {
		config["cluster_mode"], config["key"], config["workers"], config["pause_ms"] = false, script, 1, 5
		encoded, err := json.Marshal(config)
		must(t, err)
		c.apps[script] = testenv.Start(t, testenv.Command{
			Name: script, Path: interpreter, Args: []string{filepath.Join(root, "test/clients", script), string(encoded)},
			Env: []string{"NODE_PATH=" + filepath.Join(root, ".tools/clients/node_modules")},
		})
	}
	start("redispy.py", filepath.Join(root, ".tools/python/bin/python"), map[string]any{
		"host": sharedName, "port": 6477, "ca": caFile, "username": "checkout", "password": nil, "token_file": feed.file,
	})
	start("ioredis.js", testenv.Tool(t, "node"), map[string]any{"host": "127.0.0.1", "port": 6379})

	options.StreamingCredentialsProvider, options.ReadTimeout = feed, 30*time.Second
	client := redis.NewClient(&options)
	var counting sync.WaitGroup
	t.Cleanup(func() {
		client.Close()
		counting.Wait()
	})
	counting.Go(func() {
		for backoff.Sleep(t.Context(), 5*time.Millisecond) == nil {
			n, err := client.Incr(t.Context(), "go-redis").Result()
			a := answer{Op: "count", Value: n, At: float64(time.Now().UnixMilli())}
			if err != nil {
				a.Error = err.Error()
			}
			c.mu.Lock()
			c.goRedis = append(c.goRedis, a)
			c.mu.Unlock()
		}
	})
	return c
}

func (c *counters) all() map[string][]answer {
	c.mu.Lock()
	defer c.mu.Unlock()
	return map[string][]answer{"go-redis": slices.Clone(c.goRedis), "redis-py": c.answers("redispy.py"), "ioredis": c.answers("ioredis.js")}
}

// awaitExactlyOnce waits for a write of each application, and checks that every counter has always risen by one.
func (c *counters) awaitExactlyOnce(errorsAllowed bool) {
	c.t.Helper()
	since := float64(time.Now().UnixMilli())
	testenv.Eventually(c.t, patience, "every application writes", func(context.Context) error {
		var waiting []error
		for name, answers := range c.all() {
			var last answer
			for _, a := range answers {
				if a.Error != "" && !errorsAllowed || a.counted() && a.Value != last.Value+1 {
					c.t.Fatalf("%s got %+v after %+v", name, a, last)
				}
				if a.counted() {
					last = a
				}
			}
			if last.At <= since {
				waiting = append(waiting, fmt.Errorf("the last answer of %s is %+v", name, answers[max(0, len(answers)-1):]))
			}
		}
		return errors.Join(waiting...)
	})
}

// nodesOn returns the machine of the primary, and one without a node.
func (s *site) nodesOn() (primary, spare *machine) {
	nodes := s.machines[0].shop().Shards[0].Nodes
	for _, m := range s.machines {
		i := slices.IndexFunc(nodes, func(n spec.NodeStatus) bool { return n.Endpoint.Address == m.Host.Address })
		if i < 0 {
			spare = m
		} else if nodes[i].Role == "primary" {
			primary = m
		}
	}
	if primary == nil || spare == nil {
		s.t.Fatalf("the nodes are %+v", nodes)
	}
	return primary, spare
}

func (s *site) pointNameAt(m *machine) {
	must(s.t, os.WriteFile(filepath.Join(s.dir, "hosts"), fmt.Appendln(nil, "127.0.0.1 localhost\n"+m.Host.Address, sharedName), 0o644))
}

func TestLoginsWithTokens(t *testing.T) {
	step := steps(t)
	program := isolate(t)
	if program == "" {
		return
	}
	s := &site{t: t, program: program, dir: t.TempDir(), network: cluster.NewNetwork(t)}
	s.s3, _ = s.network.StartS3()
	westS3, _ := s.network.StartS3()
	issuer := oidcstub.StartBehind(t, func(own string) string { return s.network.Expose(own).String() })
	s.shareName() // before the hosts copy the mounts
	for _, name := range []string{"a", "b", "c"} {
		s.machines = append(s.machines, &machine{s.network.NewMachine(name, program), t})
	}
	a, west := s.machines[0], &machine{s.network.NewMachine("west", program), t}
	s.pointNameAt(a)
	mirror := cluster.MirrorArgs(t, westS3) // for each machine, because any may lead the control plane
	a.Start(a.InitArgs(s.s3, append(mirror, "--endpoint-address", sharedName)...)...).AwaitReady()
	for _, m := range s.machines[1:] {
		m.Start(append(a.JoinArgs(), mirror...)...)
	}
	west.Start(west.InitArgs(westS3, append(cluster.MirrorArgs(t, s.s3), "--endpoint-address", sharedName, "--encryption-key", "file:"+a.Dir.Path(home.MasterKey))...)...)
	a.AwaitServers("Redundant")

	step("only the first region registers the issuer")
	app := a.createShop("--mirror-store", "other", "--node-memory", "256MiB")
	a.says(0, "issuer create k8s --url "+issuer.URL+" --issuer-ca-file "+tempFile(t, issuer.CA))
	a.Run(0, "user", "create", "checkout", "--cluster", "shop", "--access-string", "on ~* +@all", "--issuer", "k8s", "--audience", oidcstub.Audience, "--subject", workload)
	a.AwaitOutput("issuer ls", "k8s .* active")
	a.says(2, "user create other --access-string on --audience a --subject s", "need --issuer")
	west.AwaitReady()
	west.says(0, "standby create --cluster shop --mirror-store other"+smallCluster, "was created")
	caFile := filepath.Join(s.dir, "shop-ca.pem")
	a.AwaitOutput("cluster connection shop --ca-file "+caFile, "fits both regions")

	step("expired, unsigned and foreign tokens are refused")
	_, spare := s.nodesOn()
	s.pointNameAt(spare) // its relay carries the two clients without a sidecar
	options := redis.Options{Addr: sharedName + ":6477", TLSConfig: app.options.TLSConfig}
	options.TLSConfig.RootCAs = a.certPool(caFile)
	feed := &tokenFeed{t: t, issuer: issuer, file: filepath.Join(t.TempDir(), "token"), listeners: map[auth.CredentialsListener]bool{}}
	logIn := func(token string) error {
		login := options
		login.Addr, login.Username, login.Password, login.ReadTimeout = spare.Host.Address+":6477", "checkout", token, patience
		c := redis.NewClient(&login)
		defer c.Close()
		return c.Ping(t.Context()).Err()
	}
	valid := feed.issue(workload, nil)
	testenv.Eventually(t, patience, "a login", func(context.Context) error { return logIn(valid) })
	for name, token := range map[string]string{
		"expired":          feed.issue(workload, map[string]any{"exp": time.Now().Unix() - 1}),
		"unsigned":         base64.RawURLEncoding.EncodeToString([]byte(`{"alg":"none"}`)) + "." + strings.Split(valid, ".")[1] + ".",
		"another subject":  feed.issue(workload+"2", nil),
		"another audience": feed.issue(workload, map[string]any{"aud": "vault"}),
		"another issuer":   oidcstub.NewOffline(t, "https://other.example").Token(workload, nil),
		"another key":      oidcstub.NewOffline(t, issuer.URL).Token(workload, nil),
	} {
		if err := logIn(token); !redis.IsAuthError(err) {
			t.Errorf("%s: %v", name, err)
		}
	}

	step("the applications start")
	feed.renew()
	sidecar := testenv.Start(t, testenv.Command{Name: "sidecar", Path: program, Args: []string{
		"relay", "--nodes", sharedName + ":6477", "--node-ca", caFile, "--login-user", "checkout", "--login-token-file", feed.file, "--log-level", "debug",
	}})
	apps := startCounters(t, feed, options, caFile)
	apps.awaitExactlyOnce(false)

	step("the issuer rotates its key")
	issuer.RotateTo("second")
	feed.renew()
	must(t, syscall.Kill(apps.apps["redispy.py"].PID(), syscall.SIGUSR1))
	testenv.Eventually(t, patience, "redis-py logs in again", func(context.Context) error {
		if !slices.ContainsFunc(apps.answers("redispy.py"), func(a answer) bool { return a.Reconnected }) {
			return errors.New("it has not")
		}
		return nil
	})
	apps.awaitExactlyOnce(false)
	if err := logIn(valid); !redis.IsAuthError(err) {
		t.Errorf("a token of the withdrawn key: %v", err)
	}

	step("a planned failover")
	a.says(0, "failover --cluster shop")
	apps.awaitExactlyOnce(false)

	step("the issuer is down, and the primary's machine loses power")
	issuer.Away.Store(true)
	must(t, os.Remove(feed.file))
	_ = logIn(valid) // its unknown key makes the control plane ask
	a.AwaitOutput("issuer ls", "k8s .* failing")
	primary, _ := s.nodesOn()
	primary.PowerOff()
	apps.awaitExactlyOnce(false)
	must(t, logIn(feed.issue(workload, nil)))

	step("a switchover, after which the second region fetches a new key")
	issuer.Away.Store(false)
	feed.renew()
	primary.Start(mirror...).AwaitReady()
	a.AwaitOutput("cluster ls", "shop +available")
	west.says(0, "switchover --cluster shop --allow-client-changes", "primary")
	issuer.RotateTo("third")
	feed.renew()
	s.pointNameAt(west)
	sidecar.Terminate(patience) // it remembers the first region's nodes
	sidecarLog := sidecar.Log()
	sidecar.Restart()
	apps.awaitExactlyOnce(true)

	step("no token is in a log, the audit trail, etcd or a bucket")
	logs, roots := sidecarLog+sidecar.Log(), []string{s.s3.ObjectPath(""), westS3.ObjectPath("")}
	for _, m := range append(s.machines, west) {
		logs, roots = logs+m.Log(), append(roots, string(m.Dir))
		m.PowerOff()
	}
	if token := feed.appearsIn([]byte(logs)); token != "" {
		t.Errorf("a server or the sidecar has logged %s", token)
	}
	audited := strings.Contains(logs, "refused token")
	for _, root := range roots {
		must(t, filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
			if err != nil || !d.Type().IsRegular() {
				return err
			}
			content, err := os.ReadFile(path)
			if token := feed.appearsIn(content); token != "" {
				t.Errorf("%s has %s", path, token)
			}
			audited = audited || bytes.Contains(content, []byte(`"reason":"refused token`))
			return err
		}))
	}
	if !audited {
		t.Error("the search has not covered the audit trail")
	}
}
