package server

import (
	"context"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/control/health/probe"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/internal/sys/cadence"
	"github.com/redoubtdb/redoubt/server/coordinator"
	"github.com/redoubtdb/redoubt/server/roster"
	"github.com/redoubtdb/redoubt/server/timing"
)

// This file lists everything that runs on a server, and when: checkLoop, and the goroutines of startLoops. Requests
// from other servers and from commands arrive through listen (handlers.go).
//
// There are many loops because etcd, the bucket, a disk or a peer can each hang, and the loop that would react must
// not be the one that waits. A loop that decides gathers facts, calls a pure function, and carries out the result.

// checkLoop tends this machine's own processes and files until ctx ends. It runs every second, and every 300 ms while
// the machine is not ready. Its result is the status that the other loops and the other servers read.
func (s *supervisor) checkLoop(ctx context.Context) {
	for pause := timing.FastTick; backoff.Sleep(ctx, pause) == nil; {
		var status roster.Status
		s.mu.Lock()
		problem := s.check(ctx, &status)
		if ctx.Err() == nil { // an interrupted check says nothing about the machine
			s.publish(status, problem)
		}
		s.mu.Unlock()

		pause = cadence.Until(timing.Tick)
		if problem != nil {
			pause = timing.FastTick
		}
	}
}

// startLoops starts the background work, which ends with ctx. Each comment gives the period and the condition.
func (s *supervisor) startLoops(ctx context.Context, loops *sync.WaitGroup) {
	always := func(loop func(context.Context)) {
		loops.Go(func() { loop(ctx) })
	}
	withQuorum := func(every time.Duration, task func(context.Context) error, failure string) {
		loops.Go(func() { s.repeat(ctx, every, failure, task) })
	}
	hasQuorum := func() bool { return s.status.Load().Quorum }
	serving := func() bool { return s.status.Load().Serving != 0 }
	recovering := func() bool { return s.state().View.Recovering }

	// Maintenance. It all needs etcd, and so pauses while the last check has found no quorum.

	// Every 500 ms on etcd's leader: make the next change of etcd's members (roster.Plan).
	withQuorum(timing.Tick/2, s.coordinator.MemberChanger(), "cannot change etcd's members yet")
	// Every 2 s on each member: defragment it if that is due, or let a full etcd accept writes again.
	withQuorum(2*timing.Tick, s.coordinator.SpaceReclaimer(), "cannot reclaim space in etcd")
	// Every second on etcd's leader: write the heartbeat if it is 5 s old, or if the roster has changed.
	withQuorum(timing.Tick, s.coordinator.Heartbeat(s.meter.NoteHeartbeat), "cannot write the heartbeat to the bucket")
	// Every 2 s: exchange the vector clocks by which a machine recognizes an old copy of its data.
	withQuorum(2*timing.Tick, s.coordinator.ExchangeClocks, "cannot record the age of etcd's data")
	// Every minute on etcd's leader: store the installation's record again if the bucket has lost it.
	withQuorum(coordinator.RecordsEvery, s.coordinator.KeepRecords, "cannot check the installation's record")
	// Every 3 s on a ready machine: offer the versions that nodes use. On etcd's leader, also upgrade the next cluster.
	withQuorum(3*timing.Tick, s.upgrader.Tend, "cannot update the clusters' engines")

	// Automatic moves. They do not wait for a quorum, because the fault may be what makes etcd time out.

	// Every 500 ms on etcd's leader, while its disk is slow: hand the leadership over (rolemove.DecideLeader).
	always(s.coordinator.WatchLeadership)
	// Every 500 ms: tell all machines of the primaries that the prober suspects, each at most every 5 s.
	always(s.mover.ReportSuspects)
	// On such a complaint, if this machine has a replica: run a trial, and request a failover (rolemove.DecidePrimary).
	always(s.mover.ReviewSuspects)
	// Every 3 s, while the bucket is in doubt: if only this machine lacks it, give up its roles (rolemove.Decide).
	always(s.mover.WatchBucketRoute)
	// Every 10 s, or 3 s while a voter is silent: have the voters try this machine's node ports, and mark it while it is
	// unfit for nodes (rolemove.Examine).
	always(s.mover.CheckSelf)
	// Every second: restart a frozen relay, and close a port whose primary only other relays reach (relayguard.Ports).
	guard := s.mover.RelayGuard()
	always(guard.Run)

	// Measurements. Moves and health read their latest results, and so never wait for a source.

	// Every 10 s and sooner after a failure, except during a recovery: probe each cluster through the relay, and at each primary.
	always(func(ctx context.Context) {
		s.meter.Prober.Run(ctx, probe.Config{Etcd: s.etcd, Address: s.self.Address, Paused: recovering, Metrics: s.cfg.ProbeMetrics, ClosedPort: guard.ProbeAddr})
	})
	// Every 3 s: measure the free space of the disks and of etcd, and read when the CAs expire.
	always(func(ctx context.Context) { s.meter.WatchMachine(ctx, s.dir, s.recentHealth, serving) })
	// Every 3 s: read the etcd member's fsync times, and follow the snapshot processes.
	always(func(ctx context.Context) { s.meter.WatchChildren(ctx, s.dir) })
	// Every 20 s, or 3 s after a failure: read the bucket.
	always(func(ctx context.Context) { s.meter.WatchBucket(ctx, s.readBucket) })
	// Every hour, or every 20 s while one is harmful: read each cluster's lifecycle rules.
	always(func(ctx context.Context) { s.meter.WatchLifecycle(ctx, s.bucket) })
	// Every 10 minutes, or every 20 s while it disagrees: read the bucket's clock.
	always(func(ctx context.Context) { s.meter.BucketClock.Follow(ctx, s.witnesses.Bucket) })

	// What the machine knows of the installation. A recovery depends on it, so none of it waits for a quorum.

	// Every 5 s: report the installation's health. etcd's leader derives it (health.Derive), and so does any server
	// that finds no recent result. Lost machines and a lost quorum become events.
	always(s.monitor.Run)
	// Every 3 s, if there is a webhook: etcd's leader sends it the changes of that health, and important events. Without a
	// quorum, one of the servers sends that.
	always(s.notifier.Run)
	// Every minute, every 10 s while it is not confirmed, and at once after a step: vote on this machine's clock.
	always(func(ctx context.Context) { s.witnesses.Watch(ctx, s.log) })
	// Every minute, or every 2 s without a quorum: read from the bucket where the other machines are.
	always(func(ctx context.Context) { s.hints.Run(ctx, s.state(), hasQuorum) })
	// Every 10 s, or every second while nodes run with earlier settings: fetch a revision that this machine has missed.
	always(s.follower.Run)
	// Once, 5 s after the machine is first ready: end the excuse for its planned restart or join.
	always(s.finishRestart)
}

// repeat runs a task while etcd has a quorum, and logs each new error.
func (s *supervisor) repeat(ctx context.Context, every time.Duration, failure string, task func(context.Context) error) {
	for logged := (loggedErrors{}); cadence.Sleep(ctx, every) == nil; {
		if !s.status.Load().Quorum {
			continue
		}
		if err := task(ctx); err == nil {
			clear(logged)
		} else if ctx.Err() == nil && logged.add(err, time.Now()) {
			s.log.Warn(failure, "err", err)
		}
	}
}
