package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"syscall"
	"time"

	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/internal/resp/respreply"
	"github.com/redoubtdb/redoubt/test/cluster"
)

// A fault is injected while the primary's server also leads etcd. Servers restart what is killed.
type fault struct {
	name   string
	inject func(in *installation, primary *cluster.Machine)
}

var faults = []fault{
	{"Planned failover", func(_ *installation, m *cluster.Machine) { m.Run(0, "failover", "--cluster", clusterName) }},
	{"The primary is killed", signalProcess("node", syscall.SIGKILL)},
	{"The primary freezes", signalProcess("node", syscall.SIGSTOP)},
	{"etcd's leader is killed", signalProcess(cluster.EtcdMember, syscall.SIGKILL)},
	{"The server with both freezes", func(_ *installation, m *cluster.Machine) { m.Host.Freeze() }},
	{"Another server freezes", func(in *installation, m *cluster.Machine) { in.after(m).Host.Freeze() }},
}

func signalProcess(command string, signal syscall.Signal) func(*installation, *cluster.Machine) {
	return func(in *installation, m *cluster.Machine) {
		for _, pid := range m.Host.Processes(command) {
			check(in.tb, syscall.Kill(pid, signal))
		}
	}
}

// failovers measures the pauses that an application behind a sidecar sees.
func (n *networkBench) failovers(ctx context.Context) error {
	fmt.Fprintf(n.out, "\n## Failover on three servers\n\nThe longest gap between two replies to a client behind a sidecar, which pauses %d ms between `INCR`s. "+
		"Each fault happens %d times. The measurement fails if the connection closes, or an increment fails, is lost or runs twice.\n\n", probeEvery.Milliseconds(), n.rounds)
	writeTableHead(n.out, "| Fault | Server | Median pause, s | Longest, s |", 2)
	return n.eachBuild(zoneCount, n.c.zoneLatency, func(in *installation) error {
		sidecar := in.startSidecar()
		chosen := slices.DeleteFunc(slices.Clone(faults), func(f fault) bool { return !n.c.rows.MatchString(f.name) })
		pauses := make([][]float64, len(chosen))
		for range n.rounds { // a process that is killed again and again would restart ever later
			for i, f := range chosen {
				pause, err := n.measureFault(ctx, in, sidecar, f)
				if err != nil {
					return fmt.Errorf("%s: %w", f.name, err)
				}
				n.say("%s: %v", f.name, pause)
				pauses[i] = append(pauses[i], pause.Seconds())
			}
		}
		for i, f := range chosen {
			fmt.Fprintf(n.out, "| %s | %s | %.2f | %.2f |\n", f.name, in.name, median(pauses[i]), slices.Max(pauses[i]))
		}
		return nil
	})
}

func (n *networkBench) measureFault(ctx context.Context, in *installation, sidecar *server, f fault) (time.Duration, error) {
	in.machines[0].AwaitOutput("server ls", "(voter ready.*){3}", "Redundant")
	in.arrange()
	// Let the last fault's effects pass, and hit any moment between two renewals of the lease.
	if err := backoff.Sleep(ctx, n.periods(3+rand.Float64())); err != nil {
		return 0, err
	}
	primary := in.arrange()
	for _, m := range in.machines {
		defer m.Host.Thaw()
	}
	return longestPause(ctx, sidecar, func(ctx context.Context) error {
		return n.h.Catch(func() error {
			f.inject(in, primary)
			return backoff.Sleep(ctx, n.periods(2))
		})
	})
}

// longestPause increments a counter on one connection during work, and once more afterwards.
func longestPause(ctx context.Context, s *server, work func(context.Context) error) (longest time.Duration, err error) {
	conn, err := s.login.dial(ctx, s.addr)
	if err != nil {
		return 0, err
	}
	defer conn.Close()
	if err := conn.SetDeadline(time.Now().Add(cluster.Patience)); err != nil {
		return 0, err
	}
	client, last, count := caller{conn, respreply.NewReader(conn)}, time.Now(), int64(0)
	err = probeDuring(ctx, work, func(context.Context, bool) (bool, error) {
		r, err := client.call("INCR", "counter")
		if err == nil && count > 0 && r.Int() != count+1 {
			err = fmt.Errorf("the counter went from %d to %d", count, r.Int())
		}
		longest, last, count = max(longest, time.Since(last)), time.Now(), r.Int()
		return true, err
	})
	return longest, err
}
