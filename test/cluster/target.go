package cluster

import (
	"slices"
	"strings"

	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// Target is what a redoubt process needs to find a cluster. A change affects only later processes.
type Target struct {
	Setup
	Program  string
	Name     string // of the cluster
	EtcdURLs []string
	StoreURL string // s3://bucket/prefix
	Access   stores.S3Access
	Flags    []string // additional flags of every process
	Env      []string // additional variables of every process
	Forbid   []string // additional text that no process may print
}

// NewTarget returns a cluster that is stored under the prefix "redoubt" of the server's bucket. It is set up
// like an installed cluster, except for what the test opts out of.
func NewTarget(t testenv.TB, program, name string, etcd []string, s3 *stores.S3, without ...OptOut) Target {
	t.Helper()
	return Target{Setup: newSetup(t, without), Program: program, Name: name, EtcdURLs: etcd, StoreURL: s3.URL("redoubt"), Access: s3.S3Access}
}

// Named returns another cluster on the same stores.
func (g Target) Named(name string) Target {
	g.Name = name
	return g
}

// StoreFlags say where etcd and S3 are.
func (g Target) StoreFlags() []string {
	return slices.Concat([]string{
		"--etcd", strings.Join(g.EtcdURLs, ","),
		"--store", g.StoreURL, "--store-endpoint", g.Access.Endpoint, "--store-path-style", "--region", g.Access.Region,
	}, g.Flags)
}

// ClusterFlags are StoreFlags and the cluster's name.
func (g Target) ClusterFlags() []string {
	return slices.Concat([]string{"--cluster", g.Name}, g.StoreFlags())
}

// EtcdLogin issues a client certificate for an etcd user, and returns the flags that present it.
func EtcdLogin(ca *testenv.TLS, user string) []string {
	cert, key := ca.Issue(user)
	return []string{"--etcd-ca", ca.CAFile, "--etcd-cert", cert, "--etcd-key", key}
}

// Command returns a command that operates on the cluster.
func (g Target) Command(args ...string) testenv.Command {
	return g.BareCommand(args[0], slices.Concat(args, g.ClusterFlags())...)
}

// BareCommand returns a named command with the target's program and environment, and no flags added.
func (g Target) BareCommand(name string, args ...string) testenv.Command {
	c := Command(g.Program, slices.Concat(g.Access.Env(), g.env(), g.Env), args...)
	c.Name, c.Forbid = name, append(c.Forbid, g.Forbid...)
	return c
}
