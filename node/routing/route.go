package routing

import (
	"strings"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/internal/slot/migration"
	"github.com/redoubtdb/redoubt/node/script"
	"github.com/redoubtdb/redoubt/relay/cluster"
)

const (
	errCrossSlot command.Error = "CROSSSLOT Keys in request don't hash to the same slot"
	errNonLocal  command.Error = "ERR Script attempted to access a non local key in a cluster node"
	errOtherSlot command.Error = "ERR Script attempted to access keys that do not hash to the same slot"
	errSharded   command.Error = "ERR the key's slot is not served by this shard; connect to a cluster port with a cluster client"
)

// IsRoutingError reports whether err is one that clients must see as it is, also as the reply to EXEC.
func IsRoutingError(err error) bool {
	return err == errCrossSlot || IsMoved(err)
}

// IsMoved reports whether err is a redirect.
func IsMoved(err error) bool { return err != nil && strings.HasPrefix(err.Error(), "MOVED ") }

// Role is the node's role in its shard when a request is routed.
type Role uint8

const (
	Loading Role = iota // the data is not usable yet
	Replica             // it follows the log
	Primary             // it accepts writes
	Leaving             // a primary that has stopped writes for a planned failover
)

func (r Role) leads() bool { return r == Primary || r == Leaving }

// Client describes the connection that has sent a request.
type Client struct {
	Local    string // the address that it has reached
	TLS      bool
	Cluster  bool // that port speaks the cluster protocol
	ReadOnly bool // it has sent READONLY

	Ports *cluster.Ports // of its sidecar; nil: it reaches the nodes themselves
}

// Request is a command of a cluster client. For EXEC, it describes the queued commands.
type Request struct {
	Client Client
	Cmd    *command.Command
	// Writes includes scripts that may write, unless a replica can stop them before their first effect.
	Writes    bool
	Publishes bool
}

// BeginBatch notes whether the primary's lease has expired. If so, the batch's requests are held.
func (r *Router) BeginBatch(leaseOver bool) { r.leaseOver = leaseOver }

// Current returns the slot of the request that was routed last.
func (r *Router) Current() KeySlot { return r.current }

// Accept starts routing a request. It returns true in the common case, a slot that this primary serves, and then
// the request may run. Otherwise the caller describes the request to Route.
func (r *Router) Accept(at KeySlot, role Role) bool {
	r.current = at
	if role != Primary || r.leaseOver || at <= 0 || !r.serves.Has(at.number()) {
		return false
	}
	r.awaitOwnership(at.number())
	return true
}

// Route decides about the request that Accept has just declined. It returns nil if the request may run or be queued
// here, and otherwise ErrHeld or the error to reply with.
func (r *Router) Route(req *Request, role Role) error {
	switch {
	case r.leaseOver && role.leads(): // no reply could leave; the node is about to step down
		return ErrHeld
	case r.current == severalSlots:
		return errCrossSlot
	case r.current == 0:
		return r.routeKeyless(req, role)
	}
	return r.routeSlot(req, role, r.current.number())
}

// routeSlot routes a request that is not simply for a slot of this primary.
func (r *Router) routeSlot(req *Request, role Role, at int) error {
	r.awaitOwnership(at)
	listens, reads := req.Cmd.Flags&command.Listening != 0, !req.Writes && !req.Publishes
	switch {
	case r.view == nil:
		return ErrHeld
	case listens && r.owned.Has(at) && role != Loading:
		return nil // on any node of the shard; the subscription ends if the slot leaves
	case r.serves.Has(at) && reads && (role.leads() || role == Replica && req.Client.ReadOnly):
		return nil
	case r.fenced.Has(at):
		return ErrHeld
	}
	owner, known := r.slots.Owner(at)
	if !known {
		return ErrHeld
	}
	return r.redirect(req.Client, role, owner, at)
}

// routeKeyless routes a request without keys. It is about this shard, so only a write has to go elsewhere.
func (r *Router) routeKeyless(req *Request, role Role) error {
	cmd, writes, shard := req.Cmd, req.Writes, r.env.Shard
	switch {
	case r.view == nil && (writes || strings.HasPrefix(cmd.FullName(), "cluster|")):
		return ErrHeld
	case r.view != nil && r.view.Unsettled && cmd.Flags&command.NeedsOneView != 0:
		return ErrHeld // GLIDE compares the replies of all nodes, and pauses for half a second after a tie
	case role == Leaving && cmd.Flags&command.NeedsHandover != 0:
		return ErrHeld
	case writes && cmd.Keyspace && r.env.Keyspace().Ownership().Has(migration.Ready):
		return ErrHeld // a flush would miss the keys that are about to be acquired
	case !writes || role == Primary:
		return nil
	}
	for _, a := range r.assigned {
		if a.Shard == shard {
			return r.redirect(req.Client, role, shard, a.First)
		}
	}
	// MOVED must name a slot, and this shard has none. If the client remembers it, the primary corrects that.
	return r.redirect(req.Client, role, shard, 0)
}

// redirect sends a request to the primary of a shard, or holds it until there is one.
func (r *Router) redirect(c Client, role Role, shard, at int) error {
	to := r.target(c, shard)
	if to == nil || shard == r.env.Shard && role.leads() { // the view is behind this node's own term
		return ErrHeld
	}
	return command.Error(r.addressing(c).Moved(at, to))
}

// target returns the node to which a client is redirected for a shard, or nil.
func (r *Router) target(c Client, shard int) *cluster.Node {
	if c.Ports == nil {
		return r.view.RedirectTarget(shard)
	}
	if s := r.view.Shard(shard); s != nil {
		return c.Ports.Node(s) // also during a failover, for which the sidecar waits
	}
	return nil
}

// addressing returns what decides which address of a node a client is given.
func (r *Router) addressing(c Client) cluster.Client {
	if c.Ports != nil {
		return cluster.Client{Prefer: cluster.ByIP}
	}
	return cluster.Client{TLS: c.TLS, Local: c.Local, Prefer: r.Settings.EndpointType}
}

// CheckStandalone refuses a standalone client the keys that the shard's ownership does not let it serve.
func (r *Router) CheckStandalone(ownership *migration.State, cmd *command.Command, args [][]byte) error {
	for _, k := range r.KeysOf(cmd, args) {
		at := slot.Of(args[k.Index])
		if r.awaitOwnership(at); ownership.Access(at) != migration.Serve {
			return errSharded
		}
	}
	return nil
}

// Script tracks the keys of a running script.
type Script struct {
	confined bool    // to one slot
	slot     KeySlot // of its keys so far
}

// BeginScript starts tracking the script of the current request. A script without a shebang line is not confined
// to one slot, as in Redis 7.
func (r *Router) BeginScript(f script.Flags) Script {
	return Script{slot: r.current, confined: f&script.Declared != 0 && f&script.AllowCrossSlot == 0}
}

// CheckScriptCall decides whether a cluster client's script may call a command, whose keys it need not have declared.
func (r *Router) CheckScriptCall(s *Script, c Client, role Role, cmd *command.Command, args [][]byte) error {
	at := r.SlotOf(cmd, args)
	switch {
	case at == 0:
		return nil
	case at == severalSlots:
		return command.Error("ERR Command '" + cmd.FullName() + "' in script attempted to access keys that don't hash to the same slot")
	}
	r.awaitOwnership(at.number())
	if !r.serves.Has(at.number()) || !role.leads() && !c.ReadOnly {
		return errNonLocal
	}
	if s.confined {
		joined := s.slot.Join(at)
		if joined == severalSlots {
			return errOtherSlot
		}
		s.slot = joined
	}
	return nil
}
