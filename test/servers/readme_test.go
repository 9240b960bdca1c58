package servers

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"runtime"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// site is an installation whose three machines have their own addresses, and an application's host next to it.
type site struct {
	t        *testing.T
	program  string
	dir      string // the operator's and the application's working directory
	s3       *stores.S3
	network  *cluster.Network
	machines []*machine
}

// isolate returns the program if the test is in its private namespaces. If not, it runs the test there, and returns "".
func isolate(t *testing.T) (program string) {
	const programVar = "TEST_PROGRAM"
	if runtime.GOOS != "linux" {
		t.Skip("needs Linux namespaces")
	}
	if !cluster.Isolated() {
		testenv.Tool(t, "ip")
		line := cluster.Isolate("env", programVar+"="+testenv.Redoubt(t), os.Args[0], "-test.v", "-test.run=^"+t.Name()+"$")
		cmd := exec.Command(line[0], line[1:]...)
		cmd.Stdout = t.Output()
		cmd.Stderr = cmd.Stdout
		runtime.LockOSThread() // the namespaces end with this thread
		defer runtime.UnlockOSThread()
		must(t, cmd.Run())
		return ""
	}
	return os.Getenv(programVar)
}

// onSite calls test with a new installation in private namespaces.
func onSite(t *testing.T, test func(*site), initFlags ...string) {
	program := isolate(t)
	if program == "" {
		return
	}
	s := &site{t: t, program: program, dir: t.TempDir(), network: cluster.NewNetwork(t)}
	s.s3, _ = s.network.StartS3()
	for _, name := range []string{"a", "b", "c"} {
		s.machines = append(s.machines, &machine{s.network.NewMachine(name, s.program), t})
	}
	a := s.machines[0]
	join := a.Start(a.InitArgs(s.s3, initFlags...)...).AwaitReady().JoinArgs()
	s.machines[1].Start(join...)
	s.machines[2].Start(join...)
	s.awaitMachines()
	test(s)
}

func (s *site) awaitMachines() {
	s.t.Helper()
	s.machines[0].AwaitOutput("server ls", "Redundant", "(voter ready.*){3}")
}

// shell returns a shell on the application's host, which has the program and no server.
func (s *site) shell(script string) testenv.Command {
	return testenv.Command{Name: "application", Path: "/bin/sh", Dir: s.dir, Env: []string{home.Env + "=" + s.dir},
		Args: []string{"-ec", `redoubt() { exec "$0" "$@"; }; ` + script, s.program}}
}

// startSidecar runs the command that out prints, and returns a client of it that never retries.
func (s *site) startSidecar(out string, login *redis.Options) *redis.Client {
	s.t.Helper()
	testenv.Start(s.t, s.shell(regexp.MustCompile(`redoubt relay .*`).FindString(out)))
	c := redis.NewClient(&redis.Options{
		Addr: regexp.MustCompile(`127\.0\.0\.1:\d+`).FindString(out), Username: login.Username, Password: login.Password, MaxRetries: -1, ReadTimeout: patience,
	})
	s.t.Cleanup(func() { c.Close() })
	testenv.Eventually(s.t, patience, "the sidecar", func(ctx context.Context) error { return c.Ping(ctx).Err() })
	return c
}

// addOrder adds the nth member to a set, and checks that it has all earlier ones.
func addOrder(t *testing.T, c *redis.Client, n int) {
	t.Helper()
	var size int64
	testenv.Eventually(t, patience, "a write", func(ctx context.Context) (err error) {
		if err = c.SAdd(ctx, "orders", n).Err(); err == nil {
			size, err = c.SCard(ctx, "orders").Result()
		}
		return err
	})
	if size != int64(n) {
		t.Fatalf("the cluster has %d of %d writes", size, n)
	}
}

// An application that does what the README's four commands print outlives each machine, and stores nothing in plain text.
func TestReadmePath(t *testing.T) {
	step := steps(t)
	onSite(t, func(s *site) {
		a := s.machines[0]
		contains(t, a.Run(0, "server", "ls"), "a URL names one server")
		out := a.Run(0, "cluster", "create", "shop", "--wait")
		step(out)
		contains(t, out, "names one server", a.Host.Address, s.machines[1].Host.Address, s.machines[2].Host.Address, "redoubt cluster connection shop")
		login, err := redis.ParseURL(regexp.MustCompile(`rediss://\S+`).FindString(out))
		must(t, err)
		cluster.Expect(t, 0, s.shell(s.apiLogin(a)+"redoubt cluster connection shop"))

		var app *redis.Client
		for i, m := range s.machines {
			step("machine " + m.Name + " is lost")
			if m.PowerOff(); app == nil { // the sidecar needs no particular machine to start, either
				app = s.startSidecar(out, login)
			}
			addOrder(t, app, i+1)
			m.Start().AwaitReady()
			s.awaitMachines()
		}
		if got, err := app.Do(t.Context(), "CONFIG", "GET", "maxmemory", "follow-etcd-leader").Result(); fmt.Sprint(got) != "map[follow-etcd-leader:yes maxmemory:678218940]" {
			t.Errorf("the defaults: %v, %v", got, err)
		}
		step("the bucket and the disks are searched")
		s.checkEncryption(app)
	})
}

// apiLogin returns the lines with which a shell on another host uses the API.
func (s *site) apiLogin(m *machine) string {
	s.t.Helper()
	token := regexp.MustCompile(`rdt_\S+`).FindString(m.Run(0, "token", "create", "--role", "operate"))
	return m.Run(0, "cluster", "connection", "--ca-file", s.dir+"/api.pem") + "\nexport REDOUBT_TOKEN=" + token + "\n"
}

// The printed URL, a sidecar and the API follow an address that moves to the other machines when the first one fails.
func TestFloatingIP(t *testing.T) {
	const address = "10.2.0.1"
	testenv.Exhaustive(t)
	step := steps(t)
	onSite(t, func(s *site) {
		a := s.machines[0]
		contains(t, a.Log(), "https://"+address+":8443")
		contains(t, a.Run(0, "server", "env"), "https://"+address+":8443")
		api, login := s.apiLogin(s.machines[1]), a.createShop().options // no machine has the address yet
		contains(t, api, address)
		contains(t, login.Addr, address)
		app := redis.NewClient(login)
		defer app.Close()
		a.Host.TakeAddress(address)
		addOrder(t, app, 1)
		out := cluster.Expect(t, 0, s.shell(api+"redoubt cluster connection shop"))
		if strings.Contains(out+api+a.Run(0, "server", "ls"), "names one server") {
			t.Errorf("a shared address is taken for one machine's:\n%s%s", out, api)
		}
		sidecar := s.startSidecar(out, login)

		step("the machine with the address is lost")
		a.PowerOff()
		addOrder(t, sidecar, 2)
		for i, m := range s.machines[1:] {
			m.Host.TakeAddress(address)
			addOrder(t, app, i+3)
			contains(t, cluster.Expect(t, 0, s.shell(api+"redoubt cluster ls")), "shop")
		}
	}, "--endpoint-address", address)
}
