package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// The program starts itself in two roles.
const (
	roleVar     = "BENCH_ROLE"
	roleNetwork = "network" // runs networkOps in private namespaces
	roleDelay   = "delay"   // delays the packets between hosts
)

// delayDevice returns each packet to the router after the latency. Not every kernel has netem.
const delayDevice = "delay0"

// runIsolated runs the chosen networkOps in a process with private namespaces.
func runIsolated(ctx context.Context, c config, dir string, out, progress io.Writer) error {
	if c.redisOnly || !slices.ContainsFunc(c.ops, func(op string) bool { return slices.Contains(networkOps, op) }) {
		return nil
	}
	self, err := os.Executable()
	if err != nil {
		return err
	}
	isolate := cluster.Isolate
	if os.Geteuid() == 0 {
		isolate = cluster.IsolateAsRoot
	}
	line := isolate(slices.Concat([]string{"env", roleVar + "=" + roleNetwork, self}, c.args, []string{"-redoubt", c.redoubt, "-dir", dir})...)
	cmd := exec.CommandContext(ctx, line[0], line[1:]...)
	cmd.Stdout, cmd.Stderr = out, progress
	runtime.LockOSThread() // the namespaces end with this thread
	defer runtime.UnlockOSThread()
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("measure in network namespaces: %w", err)
	}
	return nil
}

// runOnNetwork is that process. It is the router, so its clients and the S3 server reach every host without a delay.
func (b *bencher) runOnNetwork(ctx context.Context, h *testenv.Program, c config, out io.Writer) error {
	network := cluster.NewNetwork(h)
	network.RealDisks = true
	// Table 7 has a route only while delayDevice exists.
	shell(h, `for scope in all default; do echo 0 >/proc/sys/net/ipv4/conf/$scope/rp_filter; done
		ip rule add pref 200 iif lo lookup main; ip rule add pref 201 iif `+delayDevice+` lookup main; ip rule add pref 202 lookup 7`)
	n := &networkBench{b, h, c, network, out}
	parts := map[string]func(context.Context) error{
		opInstalledZones: n.writeLatency, opInstalledIdle: n.idleCost, opInstalledFailover: n.failovers, opInstalledSustain: n.sustainedWrites,
	}
	for _, op := range c.ops {
		if part := parts[op]; part != nil {
			if err := part(ctx); err != nil {
				return fmt.Errorf("%s: %w", op, err)
			}
		}
	}
	if h.Failed() {
		return errors.New("a server misbehaved, see above")
	}
	return nil
}

// networkBench measures one system at a time, because three idle servers would take CPU time from the others.
type networkBench struct {
	*bencher
	h       *testenv.Program
	c       config
	network *cluster.Network
	out     io.Writer
}

// eachBuild measures a new installation of each binary. The latency is there from the start, because nodes choose
// their etcd member by it.
func (n *networkBench) eachBuild(servers int, latency time.Duration, measure func(*installation) error, initFlags ...string) error {
	for _, build := range n.c.builds() {
		n.say("installing %s, servers: %d", build.name, servers)
		err := n.withServers(n.h, func() error {
			if latency > 0 {
				spreadHosts(n.h, latency)
			}
			return measure(build.installOn(n.h, n.network, startStore(n.h), servers, initFlags...))
		})
		if err != nil {
			return fmt.Errorf("%s: %w", build.name, err)
		}
	}
	return nil
}

func shell(tb testenv.TB, script string) {
	cluster.Expect(tb, 0, testenv.Command{Name: "sh", Path: "sh", Args: []string{"-ec", script}})
}

// spreadHosts puts a one-way latency between all hosts, until the clean-up.
func spreadHosts(tb testenv.TB, latency time.Duration) {
	self, err := os.Executable()
	check(tb, err)
	p := testenv.Start(tb, testenv.Command{
		Name: roleDelay, Path: self, Args: []string{latency.String()}, Env: []string{roleVar + "=" + roleDelay, "GOGC=1000"}, TimerSlack: time.Nanosecond,
	})
	check(tb, p.Ready(ready, func(context.Context) error {
		_, err := net.InterfaceByName(delayDevice)
		return err
	}))
	shell(tb, "ip link set "+delayDevice+" up txqueuelen 10000; ip route add default dev "+delayDevice+" table 7")
}
