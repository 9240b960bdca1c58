package servers

import (
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/control/health/condition"
	"github.com/redoubtdb/redoubt/internal/crypto/pki"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/runbooks"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// newNetworkRig starts a rig without a cluster, on a host with its own disk and address. It returns a function that
// joins another such machine, or nothing outside the test's private namespaces.
func newNetworkRig(t *testing.T) (r *rig, join func(name string) *machine) {
	program := isolate(t)
	if program == "" {
		return nil, nil
	}
	network := cluster.NewNetwork(t)
	s3, _ := network.StartS3()
	r = startRig(&machine{network.NewMachine("a", program), t}, s3)
	return r, func(name string) *machine {
		return &machine{network.NewMachine(name, program).Start(r.a.JoinArgs()...).AwaitReady(), t}
	}
}

func TestDrillDiskSpace(t *testing.T) {
	testenv.Exhaustive(t)
	t.Parallel()
	r, _ := newNetworkRig(t)
	if r == nil {
		return
	}
	free := r.withShop().a.Host.FillDisk()

	d := runbooks.Await(t, r.a.Command, condition.DiskSpace)
	contains(t, d.Run("redoubt status"), d.Seen.Part)
	d.Do("Free up space", free)
	if !r.a.Running() {
		d.Do("`systemctl start redoubt-server`", func() { r.a.Start() })
	}
	d.Finish()
	r.a.AwaitOutput("cluster ls", "shop available")
	r.healthy()
}

// A mount stands in for a file system that the kernel has made read-only. Open files remain writable.
func TestDrillDiskReadOnlyAndOpenFiles(t *testing.T) {
	testenv.Exhaustive(t)
	t.Parallel()
	program := isolate(t)
	if program == "" {
		return
	}
	r := startRig(newMachine(t, "a", program), stores.StartVersityGW(t)).withShop()
	system := func(name string, args ...string) {
		cluster.Expect(t, 0, testenv.Command{Name: name, Path: name, Args: args})
	}
	dir := r.a.Dir.Path(home.Etcd)
	system("mount", "--no-mtab", "--bind", "--read-only", dir, dir)
	makeWritable := sync.OnceFunc(func() { system("umount", "--no-mtab", "--lazy", dir) })
	defer makeWritable()

	d := runbooks.Await(t, r.a.Command, condition.DiskReadOnly)
	contains(t, d.Run("redoubt status"), dir+" on a is read-only")
	d.Do("mount the file system read-write", makeWritable)
	d.Finish()
	r.healthy()

	// The primary keeps its files, and can open no other.
	pid := strconv.Itoa(r.a.primaryPID())
	system("prlimit", "--pid", pid, "--nofile=3:")
	d = runbooks.Await(t, r.a.Command, condition.ClientsRefused)
	contains(t, d.Seen.Message+d.Seen.Advice, "limit of open files", "prlimit --pid "+pid)
	if out := r.a.Run(0, "status"); strings.Contains(out, "firewall") {
		t.Errorf("status blames the network:\n%s", out)
	}
	d.Do("`prlimit --pid PID --nofile=NUMBER`", func() { system("prlimit", "--pid", pid, "--nofile=1024:") })
	d.Finish()
	r.healthy()
}

// primaryPID returns the process of the installation's only node.
func (m *machine) primaryPID() int {
	all, err := fleet.Open(m.dialEtcd(), fleet.Options{}).Overview(m.t.Context())
	must(m.t, err)
	return all.Statuses[m.Name][m.shop().Shards[0].Nodes[0].Name].PID
}

// The control plane's keys are deleted from etcd, as by a mistaken `etcdctl del --prefix`.
func TestDrillControlPlaneHalted(t *testing.T) {
	testenv.Exhaustive(t)
	t.Parallel()
	r := newRig(t)
	_, err := r.a.dialEtcd().Delete(t.Context(), "/redoubt-control", clientv3.WithPrefix())
	must(t, err)

	d := runbooks.Await(t, r.a.Command, condition.ControlPlaneHalted)
	contains(t, d.Run("redoubt status"), "this etcd does not know")
	contains(t, d.Run("redoubt recover --all --dry-run"), "will be restored")
	d.Run("redoubt recover --all --yes")
	r.a.AwaitOutput("status", condition.AgentDown)
	d.Run("redoubt server restart", "NAME", "a")
	d.Finish()
	r.healthy()
}

// A certificate expires because its directory has become read-only.
func TestDrillCertificateExpiring(t *testing.T) {
	testenv.Exhaustive(t)
	t.Parallel()
	program := isolate(t)
	if program == "" {
		return
	}
	r := startRig(newMachine(t, "a", program), stores.StartVersityGW(t)).withShop()
	// The server reads its certificates every minute, so it sees this one before the renewal is due.
	r.a.shortenCertificate(home.HostCert, 150*time.Second)
	dir := filepath.Dir(r.a.Dir.Path(home.HostCert))
	cluster.Expect(t, 0, testenv.Command{Name: "mount", Path: "mount", Args: []string{"--no-mtab", "--bind", "--read-only", dir, dir}})
	makeWritable := sync.OnceFunc(func() {
		cluster.Expect(t, 0, testenv.Command{Name: "umount", Path: "umount", Args: []string{"--no-mtab", "--lazy", dir}})
	})
	defer makeWritable()

	d := runbooks.Await(t, r.a.Command, condition.CertificateExpiring)
	contains(t, d.Run("redoubt status"), "certificates of a")
	contains(t, d.Expect(1, "redoubt server renew"), "read-only file system")
	d.Do("Fix that cause", makeWritable)
	d.Do("`systemctl restart redoubt-server`", func() { r.a.restart() })
	r.a.AwaitReady()
	d.Finish()
	r.healthy()
}

// shortenCertificate reissues one of the machine's certificates with a short lifetime, because a test cannot wait 90 days.
func (m *machine) shortenCertificate(file string, life time.Duration) {
	ca, err := pki.ParseCertificates([]byte(m.read(home.CA)))
	must(m.t, err)
	block, _ := pem.Decode([]byte(m.read(home.CAKey)))
	signer, err := x509.ParsePKCS8PrivateKey(block.Bytes)
	must(m.t, err)
	block, key := pem.Decode([]byte(m.read(file)))
	leaf, err := x509.ParseCertificate(block.Bytes)
	must(m.t, err)
	leaf.NotBefore, leaf.NotAfter = time.Now(), time.Now().Add(life)
	block.Bytes, err = x509.CreateCertificate(rand.Reader, leaf, ca[0], leaf.PublicKey, signer)
	must(m.t, err)
	must(m.t, m.Dir.Write(file, append(pem.EncodeToMemory(block), key...)))
}
