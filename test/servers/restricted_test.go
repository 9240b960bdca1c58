package servers

import (
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// isolatedProgram returns the program if the test is in its private namespaces. If not, it runs the test there and returns "".
func isolatedProgram(t *testing.T) string {
	const variable = "TEST_PROGRAM"
	if cluster.Isolated() {
		return os.Getenv(variable)
	}
	if runtime.GOOS != "linux" {
		t.Skip("needs Linux namespaces")
	}
	testenv.Tool(t, "ip")
	line := cluster.Isolate("env", variable+"="+testenv.Redoubt(t), os.Args[0], "-test.v", "-test.run=^"+t.Name()+"$")
	cmd := exec.Command(line[0], line[1:]...)
	cmd.Stdout = t.Output()
	cmd.Stderr = cmd.Stdout
	runtime.LockOSThread() // the namespaces end with this thread
	defer runtime.UnlockOSThread()
	must(t, cmd.Run())
	return ""
}

// Three EC2 instances have a disk for etcd, a proxy, and the manual's IAM policy.
func TestRestrictedMachines(t *testing.T) {
	testenv.Exhaustive(t)
	step := steps(t)
	program := isolatedProgram(t)
	if program == "" {
		return
	}
	network := cluster.NewNetwork(t)
	aws := newAccount(t, network)
	var all []*machine
	for _, name := range []string{"a", "b", "c"} {
		m := &machine{network.NewMachine(name, program), t}
		network.Cut(m.Host.Address, aws.s3Address)
		m.Export(aws.env...)
		// Temporary files share etcd's disk, whose reserve is 160 MiB.
		m.Shell("mkdir etcd tmp; mount -t tmpfs -o size=640m etcd etcd; mkdir etcd/lost+found etcd/tmp; mount --bind etcd/tmp tmp")
		m.Export("TMPDIR=" + strings.TrimSpace(m.Shell("realpath tmp")))
		all = append(all, m)
	}
	a, b, c := all[0], all[1], all[2]
	a.Start("--init", "--quick-store-check=false", "--store", aws.s3.URL("prod"), "--encryption-key", "awskms:"+aws.key).AwaitReady()
	db := redis.NewClient(a.createShop("--num-replicas-per-shard", "0").options)
	defer db.Close()
	const values = 8
	for i := range values {
		value := make([]byte, 512<<10)
		rand.Read(value)
		testenv.Eventually(t, patience, "a write", func(ctx context.Context) error { return db.Set(ctx, fmt.Sprint(i), value, 0).Err() })
	}

	step("a snapshot leaves the reserve to etcd")
	a.Shell("fallocate -l $(($(df --output=avail -m etcd | tail -1) - 150))M etcd/filler")
	a.requestSnapshot("first")
	testenv.Eventually(t, patience, "the snapshot is refused", func(context.Context) error {
		if log := a.Log(); !strings.Contains(log, "keeps 160 MiB in reserve") {
			return fmt.Errorf("the log has no refusal:\n%s", log)
		}
		return nil
	})
	a.Shell("rm etcd/filler")
	a.createSnapshot("second")
	a.says(0, "snapshot delete second"+a.withToken())

	step("raft bypasses the proxy")
	join := a.JoinArgs()
	b.Start(join...)
	c.Start(join...)
	c.AwaitReady().AwaitServers("Redundant")

	step("a recovery that names a cluster also restores its user and CA")
	for _, m := range all {
		m.Kill()
	}
	a.Shell("rm -r etcd/member")
	b.Shell("rm -r etcd/member")
	for _, m := range all {
		m.Start()
	}
	c.AwaitServers("c: etcd's data is lost")
	t.Log(c.Run(0, "recover", "--all", "--yes", "--cluster", "shop"))
	contains(t, c.Shell("ls etcd"), "etcd.aside-")
	c.AwaitServers("Redundant")
	contains(t, c.Run(0, "user", "ls"), "shop")
	testenv.Eventually(t, patience, "the data is back", func(ctx context.Context) error {
		if n, err := db.DBSize(ctx).Result(); n != values {
			return fmt.Errorf("%d keys, %v", n, err)
		}
		return nil
	})

	step("a removed machine keeps no etcd data")
	a.Run(0, "server", "remove", "c")
	if code := c.Wait(patience); code != 2 {
		t.Errorf("exit code %d", code)
	}
	if left := c.Shell("find . -name 'etcd.aside-*' -o -name member -o -name secrets.json; test -d etcd/lost+found"); left != "" {
		t.Errorf("it has kept:\n%s", left)
	}
}
