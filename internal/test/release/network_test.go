package release

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/internal/test/stores"
	"github.com/redoubtdb/redoubt/internal/test/testenv"
)

const (
	bridge        = "bridge0"
	bridgeAddress = "10.0.0.1"
	serverDir     = "/var/lib/redoubt-server"
)

// network is a bridge in the test's own network namespace, with an S3 server and no route out.
type network struct {
	t          *testing.T // of the installation: hosts outlive the step that boots them
	s3         *stores.S3
	s3Endpoint string   // as hosts reach it
	home       string   // /root of every host: the operator's files
	logs       string   // kept if the test fails
	s3Outages  sync.Map // the addresses of the hosts for which S3 is unavailable
}

// addresses counts those that were given out on the bridge.
var addresses int

func newAddress() string {
	addresses++
	return fmt.Sprint("10.0.0.", 10+addresses)
}

func createBridge(t *testing.T) {
	interfaces, err := net.Interfaces()
	check(t, err)
	for _, i := range interfaces {
		if i.Flags&net.FlagUp != 0 {
			t.Fatalf("%s is up, but this test needs a new network namespace; run make test-hosts", i.Name)
		}
	}
	run(t, "ip", "link", "set", "lo", "up")
	// Without an address of its own, a bridge changes it as hosts come and go.
	run(t, "ip", "link", "add", "name", bridge, "address", "02:00:00:00:00:01", "up", "type", "bridge")
	run(t, "ip", "address", "add", bridgeAddress+"/24", "dev", bridge)
}

func newNetwork(t *testing.T) *network {
	n := &network{t: t, s3: stores.StartVersityGW(t), home: t.TempDir()}
	var err error
	n.logs, err = os.MkdirTemp("", "redoubt-hosts-")
	check(t, err)
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("the logs of all hosts are in %s", n.logs)
		} else {
			check(t, os.RemoveAll(n.logs))
		}
	})
	target, err := url.Parse(n.s3.Endpoint)
	check(t, err)
	listener, err := net.Listen("tcp", bridgeAddress+":0")
	check(t, err)
	forward := httputil.NewSingleHostReverseProxy(target)
	proxy := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		address, _, _ := strings.Cut(r.RemoteAddr, ":")
		if _, unavailable := n.s3Outages.Load(address); unavailable {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		forward.ServeHTTP(w, r)
	})}
	go proxy.Serve(listener)
	t.Cleanup(func() { proxy.Close() })
	n.s3Endpoint = "http://" + listener.Addr().String()
	return n
}

// serverHost is a machine of scripts/machine on the bridge.
type serverHost struct {
	booted
	name, address string
	link          string // its port on the bridge
	init          int    // the PID of its systemd
	logFile       string
	dir           string // what it writes
}

// boot starts an empty host at a new address.
func (n *network) boot(t *testing.T, name string) *serverHost {
	h := &serverHost{booted: booted{t: n.t}, name: name, address: newAddress()}
	h.logFile = filepath.Join(n.logs, name+"-"+h.address+".log")
	h.dir = n.t.TempDir()
	write(t, h.dir+"/upper/etc/hostname", name+"\n")
	write(t, h.dir+"/upper/etc/systemd/system.conf.d/test.conf", "[Manager]\nDefaultEnvironment=AWS_EC2_METADATA_DISABLED=true\n")
	n.start(t, h)
	run(t, h.shell("rm /usr/bin/openssl; ! command -v openssl etcdctl redoubt-etcdctl")...)
	return h
}

// start boots a host from its disk.
func (n *network) start(t *testing.T, h *serverHost) {
	h.init = 0
	h.process = testenv.Start(n.t, testenv.Command{Name: "host-" + h.name, Path: script(t, "machine"), Args: []string{
		"boot", h.dir, "--private-network", "--resolv-conf=delete", "--hostname=" + h.name, "--bind=" + n.home + ":/root",
		"--bind-ro=" + testenv.Tool(t, "terraform") + ":/usr/bin/terraform",
	}})
	n.t.Cleanup(func() { h.destroy(n.t) })
	await(t, "active", h.command("systemctl", "is-active", "multi-user.target")...)
	h.init = childOf(t, childOf(t, h.process.PID(), "systemd-nspawn"), "systemd")
	h.root = fmt.Sprint("/proc/", h.init, "/root")

	pid := strconv.Itoa(h.init)
	h.link = "port" + pid
	run(t, "ip", "link", "add", "name", h.link, "up", "type", "veth", "peer", "name", "eth0", "netns", pid)
	h.setAddress(t, h.address)
	h.connect(t)
}

func (h *serverHost) setAddress(t *testing.T, address string) {
	h.address = address
	run(t, "nsenter", "--target", strconv.Itoa(h.init), "--net", "sh", "-ec", "ip address flush dev eth0; ip address add $0/24 dev eth0; ip link set eth0 up", address)
}

func childOf(t *testing.T, parent int, name string) int {
	pid, err := strconv.Atoi(strings.TrimSpace(run(t, "pgrep", "--parent", strconv.Itoa(parent), "--exact", name)))
	check(t, err)
	return pid
}

// shell returns the command that runs a script as root.
func (h *serverHost) shell(text string, env ...string) []string {
	args := append([]string{"env", "AWS_EC2_METADATA_DISABLED=true", "CHECKPOINT_DISABLE=1", "TF_CLI_ARGS=-no-color"}, env...)
	return h.command(append(args, "timeout", fmt.Sprint(patience.Seconds()), "bash", "-eo", "pipefail", "-c", text)...)
}

func (h *serverHost) connect(t *testing.T) { run(t, "ip", "link", "set", h.link, "master", bridge) }

// disconnect drops all of the host's packets without telling either side.
func (h *serverHost) disconnect(t *testing.T) { run(t, "ip", "link", "set", h.link, "nomaster") }

// destroy saves the host's logs and kills all its processes at once.
func (h *serverHost) destroy(t *testing.T) {
	if !h.process.Running() {
		return
	}
	if h.init == 0 {
		h.process.Terminate(patience)
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	logs, _ := try(ctx, h.shell("journalctl --no-pager --output short-precise; find "+serverDir+" -type f -name '*log' -exec tail -v -n +1 {} +")...)
	check(t, syscall.Kill(h.init, syscall.SIGKILL))
	h.process.Wait(patience)
	write(t, h.logFile, logs)
	for _, bad := range testenv.RedoubtForbid {
		if strings.Contains(logs, bad) {
			t.Errorf("%q in %s", bad, h.logFile)
		}
	}
}
