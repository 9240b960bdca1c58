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
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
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
	forward := proxyTo(t, n.s3.Endpoint)
	n.s3Endpoint = serveOnBridge(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		address, _, _ := strings.Cut(r.RemoteAddr, ":")
		if _, unavailable := n.s3Outages.Load(address); unavailable {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		forward.ServeHTTP(w, r)
	}))
	return n
}

func proxyTo(t *testing.T, endpoint string) http.Handler {
	target, err := url.Parse(endpoint)
	check(t, err)
	return httputil.NewSingleHostReverseProxy(target)
}

// serveOnBridge returns the URL at which hosts reach h.
func serveOnBridge(t *testing.T, h http.Handler) string {
	listener, err := net.Listen("tcp", bridgeAddress+":0")
	check(t, err)
	server := &http.Server{Handler: h}
	go server.Serve(listener)
	t.Cleanup(func() { server.Close() })
	return "http://" + listener.Addr().String()
}

// serverHost is a machine of scripts/machine on the bridge.
type serverHost struct {
	booted
	name, address string
	link          string // its port on the bridge
	init          int    // the PID of its systemd
	logFile       string
	dir           string   // what it writes
	flags         []string // further ones for systemd-nspawn
	env           []string // of all its processes
}

// boot starts an empty host at a new address.
func (n *network) boot(t *testing.T, name string) *serverHost {
	return n.bootHost(t, &serverHost{name: name, address: newAddress(), env: []string{"AWS_EC2_METADATA_DISABLED=true"}})
}

// bootHost starts h with an empty root disk.
func (n *network) bootHost(t *testing.T, h *serverHost) *serverHost {
	h.t, h.dir = n.t, n.t.TempDir()
	h.logFile = filepath.Join(n.logs, h.name+"-"+h.address+"-"+filepath.Base(h.dir)+".log")
	write(t, h.dir+"/upper/etc/hostname", h.name+"\n")
	write(t, h.dir+"/upper/etc/systemd/system.conf.d/test.conf", "[Manager]\nDefaultEnvironment="+strings.Join(h.env, " ")+"\n")
	n.start(t, h)
	run(t, h.shell("rm /usr/bin/openssl; ! command -v openssl etcdctl redoubt-etcdctl")...)
	return h
}

// start boots a host from its disk.
func (n *network) start(t *testing.T, h *serverHost) {
	h.init = 0
	h.process = testenv.Start(n.t, testenv.Command{Name: "host-" + h.name, Path: script(t, "machine"), Args: append([]string{
		"boot", h.dir, "--private-network", "--resolv-conf=delete", "--hostname=" + h.name, "--bind=" + n.home + ":/root",
		"--bind-ro=" + testenv.Tool(t, "terraform") + ":/usr/bin/terraform",
	}, h.flags...)})
	n.t.Cleanup(func() { h.destroy(n.t) })
	await(t, "active", h.command("systemctl", "is-active", "multi-user.target")...)
	h.init = childOf(t, childOf(t, h.process.PID(), "systemd-nspawn"), "systemd")
	h.root = fmt.Sprint("/proc/", h.init, "/root")

	pid := strconv.Itoa(h.init)
	h.link = "port" + pid
	mac := append(net.HardwareAddr{2, 0}, net.ParseIP(h.address).To4()...).String() // the same after a reboot
	run(t, "ip", "link", "add", "name", h.link, "up", "type", "veth", "peer", "name", "eth0", "address", mac, "netns", pid)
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
	args := slices.Concat([]string{"env", "CHECKPOINT_DISABLE=1", "TF_CLI_ARGS=-no-color"}, h.env, env)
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
	ctx, cancel := context.WithTimeout(context.Background(), testenv.Patience)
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
