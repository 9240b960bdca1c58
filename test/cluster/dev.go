package cluster

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strconv"

	"github.com/redoubtdb/redoubt/test/testenv"
)

const (
	devPorts        = 11 // the cluster endpoint, and five shards of two nodes
	devManagedPorts = 30
)

// Dev is a `redoubt dev`. Cleanup kills it, so one that has child processes needs a call of Shutdown first.
type Dev struct {
	*testenv.Process // nil before Start
	Dir              string
	Port             int      // of the first node or the cluster endpoint; further nodes take the following ports
	Addr             string   // of Port
	Args             []string // of every start
	Env              []string

	t       testenv.TB
	program string
}

// NewDev prepares a dev without a control plane. Its directory does not exist yet.
func NewDev(t testenv.TB, program string, flags ...string) *Dev {
	t.Helper()
	return newDev(t, program, devPorts, flags)
}

// NewSingleNodeDev is NewDev without replicas. It reserves only one port, so a run can start hundreds.
func NewSingleNodeDev(t testenv.TB, program string, flags ...string) *Dev {
	t.Helper()
	return newDev(t, program, 1, append([]string{"--replicas", "0"}, flags...))
}

func newDev(t testenv.TB, program string, ports int, flags []string) *Dev {
	t.Helper()
	d := &Dev{t: t, program: program, Dir: filepath.Join(t.TempDir(), "data"), Port: testenv.FreePorts(t, ports)}
	d.Addr = local(d.Port)
	d.Args = slices.Concat([]string{"dev", "--port", strconv.Itoa(d.Port), "--s3-port", "0", "--api-port", "0", "--lease-ttl", LongLease.String()}, flags)
	return d
}

// WithControlPlane adds a control plane, and ports for the clusters that it creates.
func (d *Dev) WithControlPlane() *Dev {
	d.t.Helper()
	d.Args = append(d.Args, "--api-port", strconv.Itoa(testenv.FreePort(d.t)), "--managed-lease-ttl", LongLease.String(),
		"--node-ports", portRange(testenv.FreePorts(d.t, devManagedPorts), devManagedPorts))
	return d
}

// Command returns a command that operates on the dev's directory.
func (d *Dev) Command(args ...string) testenv.Command {
	return Command(d.program, d.Env, slices.Concat(args, []string{"--dir", d.Dir})...)
}

// Start starts or restarts the dev with additional flags, and waits until it is ready.
func (d *Dev) Start(flags ...string) *Dev {
	d.t.Helper()
	logged := 0
	if c := d.Command(slices.Concat(d.Args, flags)...); d.Process == nil {
		d.Process = testenv.Start(d.t, c)
	} else {
		logged = len(d.Log())
		d.RestartWith(c.Args)
	}
	awaitLog(d.t, d.Process, logged, " is ready after ")
	return d
}

// Shutdown stops the dev and its child processes. It must exit with code 0.
func (d *Dev) Shutdown() {
	d.t.Helper()
	if code := d.Interrupt(Patience); code != 0 {
		d.t.Errorf("dev has exited with code %d", code)
	}
}

// API says how to reach a dev's control plane. It repeats dev.API, whose package links all of etcd's server.
type API struct {
	URL       string `json:"url"`
	CAFile    string `json:"ca_file"`
	TokenFile string `json:"token_file"`
}

// API returns the control plane of a running dev.
func (d *Dev) API() API {
	d.t.Helper()
	var endpoints struct{ API API }
	text, err := os.ReadFile(filepath.Join(d.Dir, "redoubt.json"))
	must(d.t, err)
	must(d.t, json.Unmarshal(text, &endpoints))
	return endpoints.API
}
