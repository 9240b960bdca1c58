package server

import (
	"context"

	"github.com/redoubtdb/redoubt/control/store"
	"github.com/redoubtdb/redoubt/server/checkup"
	"github.com/redoubtdb/redoubt/server/coordinator"
	"github.com/redoubtdb/redoubt/server/etcdstate"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/server/mover"
	"github.com/redoubtdb/redoubt/server/notify"
	"github.com/redoubtdb/redoubt/server/revisions"
	"github.com/redoubtdb/redoubt/server/rollout"
)

// assemble creates the parts that both the loops and the peer API use. Each gets only its dependencies. They read the
// supervisor's state and status through functions, and none takes its lock, except through catchUp.
func (s *supervisor) assemble() {
	s.upgrader = &rollout.Upgrader{
		Dir: s.dir, Engines: s.engines, Etcd: s.etcd, Local: s.local, Peers: s.peers,
		State: s.state, Status: s.status.Load, Log: s.log,
	}

	s.writer = revisions.Writer{
		Dir: s.dir, Self: s.self, Etcd: s.etcd, Peers: s.peers, Bucket: s.bucket, Credentials: s.revision.credentials,
		State: s.state, Status: s.status.Load,
	}
	s.follower = &revisions.Follower{
		Dir: s.dir, Self: s.self, Etcd: s.etcd, Peers: s.peers, Bucket: s.bucket,
		Status: s.status.Load, CatchUp: s.catchUp, Log: s.log,
	}
	s.preflight = revisions.Preflight{
		Writer: s.writer, Started: s.revision.started, ReadBucket: s.readBucket,
		Program: s.cfg.Program, Args: s.cfg.Args, OwnEnv: s.cfg.OwnEnv,
	}

	s.monitor = checkup.Monitor{
		Etcd: s.etcd, Local: s.local, Peers: s.peers, BucketClock: &s.meter.BucketClock,
		State: s.state, Status: s.status.Load, Checked: s.checked.Load, Report: s.cfg.ReportHealth, Log: s.log,
		Events: store.Attach(s.etcd, store.Options{}).Events,
	}

	s.notifier = notify.Notifier{
		Etcd: s.etcd, Events: s.monitor.Events, Peers: s.peers, State: s.state, Health: s.monitor.Latest, Log: s.log,
		Webhook: func() home.Webhook { return *s.revision.webhook.Load() },
		Quorum:  func() bool { return s.status.Load().Quorum },
		Leads: func(ctx context.Context) bool {
			return s.status.Load().Serving != 0 && !s.checked.Load().Follows() && etcdstate.Leads(ctx, s.local)
		},
	}

	events := mover.Events{Store: store.Attach(s.etcd, store.Options{}).Events, Log: s.log}
	s.mover = mover.New(mover.Config{
		Dir: s.dir, Self: s.self, Etcd: s.etcd, Peers: s.peers, Meter: &s.meter, Events: events,
		State: s.state, Status: s.status.Load, ReadBucket: s.readBucket, Log: s.log,
	})

	s.coordinator = coordinator.Coordinator{
		Dir: s.dir, Self: s.self, Local: s.local, Peers: s.peers, Bucket: s.bucket, Hints: s.hints, Clock: s.clock,
		Events: events, History: &s.mover.History, Log: s.log,
		State: s.state, Status: s.status.Load, Fitness: s.mover.Fitness, Checked: &s.checked, Newer: &s.newer,
	}
}
