package engine

import (
	"time"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/internal/resp"
	"github.com/redoubtdb/redoubt/node/pubsub/broker"
	"github.com/redoubtdb/redoubt/node/routing"
)

// The engine's side of package routing: it describes sessions and their requests to the router.

const errNoCluster command.Error = "ERR Can not run script on cluster, 'no-cluster' flag is set."

func newRouter(e *Engine, cfg Config) routing.Router {
	return routing.New(routing.Env{
		Shard: cfg.Shard, Source: cfg.Cluster, Started: e.stats.Started, Lock: e,
		ReplyAfter: &e.wait, Keyspace: e.Keyspace, IndexMemory: e.indexes.SlotMemory, SlotsLost: e.slotsLost,
	})
}

func clusterRows() []*command.Command {
	return routing.Rows(func(x *command.Ctx) (*routing.Router, routing.Client) {
		return &Of(x).Router, SessionOf(x).routingClient()
	})
}

func (e *Engine) routingRole() routing.Role {
	switch {
	case e.serving():
		return routing.Primary
	case e.role == Primary:
		return routing.Leaving
	case e.role == Replica:
		return routing.Replica
	}
	return routing.Loading
}

func (s *Session) routingClient() routing.Client {
	return routing.Client{Local: s.peer.Local, TLS: s.peer.TLS, Cluster: s.peer.Cluster, ReadOnly: s.readonly, Ports: s.caller().peer.Ports}
}

// executes returns the queued commands that cmd runs: none, unless it is EXEC.
func (s *Session) executes(cmd *command.Command) []queued {
	if cmd.Flags&command.RunQueue != 0 && s.tx != nil {
		return s.tx.commands
	}
	return nil
}

// route returns nil if a cluster client's request, whose effective flags are given, may run or be queued here.
func (s *Session) route(cmd *command.Command, args [][]byte, flags command.Flags) error {
	router, role := &s.e.Router, s.e.routingRole()
	exec := cmd.Flags&command.RunQueue != 0 && s.tx != nil
	var at routing.KeySlot
	if exec {
		at = s.tx.slot
	} else {
		at = router.SlotOf(cmd, args)
	}
	if router.Accept(at, role) {
		return nil
	}
	if s.peer.Ports != nil && role != routing.Primary {
		return errForward // MOVED would name the port that the client has used
	}
	if s.e.Users.Unknown() && cmd.Credentials != nil {
		return routing.ErrHeld // cluster clients do not retry a login that gets LOADING
	}
	err := router.Route(&routing.Request{
		Client:    s.routingClient(),
		Cmd:       cmd,
		Writes:    flags&command.Write != 0 || mayWriteByScript(flags) && !s.triesScripts() || exec && s.tx.scripts,
		Publishes: broker.Publishes(cmd) || exec && s.tx.publishes,
	}, role)
	if routing.IsMoved(err) && (s.requeues(cmd) || s.requeued > 0 && s.queues(cmd)) {
		return nil // an earlier primary may have answered QUEUED, so EXEC is redirected instead
	}
	return err
}

// triesScripts reports whether a replica runs a cluster client's script that may write, until it does.
// A request that has been held is not tried again, which would restart its timeout.
func (s *Session) triesScripts() bool {
	return s.readonly && s.e.role == Replica && s.tx == nil && s.heldUntil == 0 && !s.e.scripts.rerouting
}

// reroute routes a script as a write, after a replica has stopped it before its first effect.
func (s *Session) reroute(out *resp.Writer, args [][]byte) (Ran, error) {
	s.e.scripts.rerouting = true
	defer func() { s.e.scripts.rerouting = false }()
	return s.e.Run(s, out, args)
}

// reroutesWait reports whether a wait that cannot continue here is routed again, rather than moved to the next primary.
func (s *Session) reroutesWait() bool {
	return s.peer.redirectedInFailover() || s.peer.Cluster && s.e.serving() // then its slot has left
}

// checkStandalone refuses a standalone client's request if it has keys that the shard does not serve.
func (s *Session) checkStandalone(cmd *command.Command, args [][]byte) error {
	router, ownership := &s.e.Router, s.e.ks.Ownership()
	for _, q := range s.executes(cmd) {
		if err := router.CheckStandalone(ownership, q.cmd, q.args); err != nil {
			return err
		}
	}
	return router.CheckStandalone(ownership, cmd, args)
}

// route decides whether a script may call a command on its keys.
func (r *scriptRun) route(cmd *command.Command, args [][]byte) error {
	switch router := &r.e.Router; {
	case r.by.peer.Cluster:
		return router.CheckScriptCall(&r.keys, r.by.routingClient(), r.e.routingRole(), cmd, args)
	case router.Partial():
		return router.CheckStandalone(r.e.ks.Ownership(), cmd, args)
	}
	return nil
}

// hold postpones the command that s is about to run, or closes the connection if it has been held for too long.
func (s *Session) hold() Outcome {
	if !s.e.Router.Hold(s.client, &s.heldUntil) {
		s.ending.setOver()
		return Answered
	}
	s.postponed = true
	return Postponed
}

// whileLoading decides what becomes of a command that needs the data while the node loads it.
func (s *Session) whileLoading(cmd *command.Command) error {
	switch {
	case !s.peer.Cluster, cmd.Flags&command.Alive != 0: // PING is the readiness check
		return errLoading
	case cmd.Group == "cluster" && !cmd.Keyspace:
		return nil
	}
	return routing.ErrHeld
}

// invokeInSlot is invokeAlone for a cluster client's request with keys, which it counts.
func (e *Engine) invokeInSlot(s *Session, out *resp.Writer, cmd *command.Command, args [][]byte) {
	e.Router.Count()
	if !e.Router.Settings.SlotStats {
		e.invokeAlone(s, out, cmd, args)
		return
	}
	cost := e.Router.Counters()
	cost.AddRequest(args)
	for _, q := range s.executes(cmd) {
		cost.AddRequest(q.args)
	}
	replied, began := out.Len(), time.Now()
	e.invokeAlone(s, out, cmd, args)
	cost.AddReply(out.Len()-replied, time.Since(began))
}

// HasClusterClients reports whether a client is connected to a cluster port. The lock is not held.
func (e *Engine) HasClusterClients() bool {
	e.lock.Lock()
	defer e.lock.Unlock()
	for s := range e.clients {
		if s.peer.Cluster && s.lastCommand != nil { // other nodes connect to that port too, and send no commands
			return true
		}
	}
	return false
}

// ActingPeer returns the peer of the client whose command runs, and false if there is none. The lock is held.
func (e *Engine) ActingPeer() (Peer, bool) {
	if e.acting == nil {
		return Peer{}, false
	}
	return e.acting.peer, true
}

// SpeaksCluster implements command.ClusterSession.
func (s *Session) SpeaksCluster() bool { return s.peer.Cluster }
