package mover

import (
	"context"
	"net"
	"slices"
	"sync"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/server/peer"
	"github.com/redoubtdb/redoubt/server/rolemove"
	"github.com/redoubtdb/redoubt/server/roster"
	"github.com/redoubtdb/redoubt/server/timing"
)

// Unreachable returns the check that precedes a planned failover on a server. It returns the evidence that most machines
// cannot connect to a node, or "". Such a node follows the log as usual, so nothing in etcd speaks against it.
func Unreachable(dir home.Dir) func(context.Context, etcdfence.NodeInfo) string {
	return func(ctx context.Context, n etcdfence.NodeInfo) string {
		state, err := dir.Load()
		if err != nil {
			return "" // without witnesses, a failover proceeds
		}
		peers, port := peer.NewClient(dir), rolemove.Node{NodeInfo: n}.Port()
		defer peers.Close()
		return pollWitnesses(ctx, state.View.Machines, port, func(ctx context.Context, m roster.Machine) rolemove.Result {
			result, _ := peer.Reach.Call(ctx, peers, m, port) // a silent or older machine is no witness
			return result
		})
	}
}

// WithoutBucket returns the evidence that a replica's machine cannot reach the bucket, or "". It ignores that while the
// primary's machine is unfit too.
func WithoutBucket(hosts fleet.Overview, replica, primary string) string {
	markOf := func(node string) *fleet.Unfitness {
		for host, assigned := range hosts.Assigned {
			if _, runs := assigned[node]; runs {
				return hosts.Hosts[host].Unfit
			}
		}
		return nil
	}
	return markOf(replica).BucketObstacle(markOf(primary))
}

// pollWitnesses returns as soon as the missing answers cannot make the port unreachable, so a machine that is down
// delays no failover to a healthy node.
func pollWitnesses(ctx context.Context, machines []roster.Machine, port string, ask func(context.Context, roster.Machine) rolemove.Result) string {
	var asking sync.WaitGroup
	defer asking.Wait()
	ctx, cancel := context.WithTimeout(ctx, trialTime+timing.Tick)
	defer cancel()
	reportOf := func(m roster.Machine, r rolemove.Result) rolemove.Report {
		return rolemove.Report{Machine: m.Name, Paths: rolemove.Paths{Ports: map[string]rolemove.Result{port: r}}}
	}
	var worstCase []rolemove.Report
	answers := make(chan rolemove.Report, len(machines))
	for _, m := range machines {
		worstCase = append(worstCase, reportOf(m, rolemove.Fails))
		asking.Go(func() { answers <- reportOf(m, ask(ctx, m)) })
	}
	for left := len(machines); left > 0 && rolemove.UnreachableSuccessor(worstCase, port) != ""; left-- {
		answer := <-answers
		worstCase[slices.IndexFunc(worstCase, func(r rolemove.Report) bool { return r.Machine == answer.Machine })] = answer
	}
	return rolemove.UnreachableSuccessor(worstCase, port)
}

// answerReach handles peer.Reach. Unlike a trial, it ends with the first connection.
func answerReach(ctx context.Context, address string) (rolemove.Result, error) {
	t := trial{dial: new(net.Dialer).DialContext}
	first, cancel := context.WithTimeout(ctx, attemptTime)
	defer cancel()
	if conn, err := t.dial(first, "tcp", address); err == nil {
		return rolemove.Works, conn.Close()
	}
	return t.tryPort(ctx, address), nil
}
