package engine

import (
	"strings"

	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/internal/slot/migration"
	"github.com/redoubtdb/redoubt/node/command"
	"github.com/redoubtdb/redoubt/node/internal/script"
)

// Routing decides whether a request of a cluster client runs here, is redirected with MOVED, or is held
// (hold.go). It is part of admission, so it is repeated under the lock each time a request is about to run:
// after CLIENT PAUSE, the fresh-read gate, a hold, or a wait for a key.

const (
	errCrossSlot command.Error = "CROSSSLOT Keys in request don't hash to the same slot"
	errNonLocal  command.Error = "ERR Script attempted to access a non local key in a cluster node"
	errOtherSlot command.Error = "ERR Script attempted to access keys that do not hash to the same slot"
	errNoCluster command.Error = "ERR Can not run script on cluster, 'no-cluster' flag is set."
	errSharded   command.Error = "ERR the key's slot is not served by this shard; connect to a cluster port with a cluster client"
)

// isRouting reports whether err is one that clients must see as it is, also as the reply to EXEC.
func isRouting(err error) bool {
	return err == errCrossSlot || strings.HasPrefix(err.Error(), "MOVED ")
}

// keySlot is the slot of a set of keys. The zero value stands for no keys.
type keySlot int32

// severalSlots is the keySlot of keys that are not in one slot.
const severalSlots keySlot = -1

func slotOfKey(key []byte) keySlot { return keySlot(slot.Of(key) + 1) }

// number returns the slot, if there is exactly one.
func (k keySlot) number() int { return int(k) - 1 }

// join returns the keySlot of the keys of both.
func (k keySlot) join(other keySlot) keySlot {
	switch {
	case k == 0:
		return other
	case other == 0 || other == k:
		return k
	}
	return severalSlots
}

// keysOf returns the keys and shard channels of a request, valid until the next call. If they cannot be
// found, the command's handler reports the error.
func (e *Engine) keysOf(cmd *command.Command, args [][]byte) []command.KeyPos {
	find := cmd.AppendKeys
	if cmd.GetKeys != nil {
		find = cmd.GetKeys // it reads the options as the handler does
	}
	keys, err := find(e.cluster.keys[:0], args)
	if cap(keys) <= FewArgs {
		e.cluster.keys = keys
	}
	if err != nil {
		return nil
	}
	return keys
}

// slotOf returns the slot of a request's keys.
func (e *Engine) slotOf(cmd *command.Command, args [][]byte) (at keySlot) {
	switch {
	case len(cmd.KeySpecs) == 0:
		return 0
	case cmd.First > 0 && cmd.First == cmd.Last && cmd.First < len(args) && cmd.Flags&command.MovableKeys == 0:
		return slotOfKey(args[cmd.First])
	}
	for _, k := range e.keysOf(cmd, args) {
		if at = at.join(slotOfKey(args[k.Index])); at == severalSlots {
			break
		}
	}
	return at
}

// route returns nil if a cluster client's request, judged by flags, may run or be queued here.
func (e *Engine) route(s *Session, cmd *command.Command, args [][]byte, flags command.Flags) error {
	c := &e.cluster
	exec := cmd.Flags&command.RunQueue != 0 && s.tx != nil
	if exec {
		c.current = s.tx.slot
	} else {
		c.current = e.slotOf(cmd, args)
	}
	switch {
	case c.leaseOver && e.term != nil: // no reply could leave; the node is about to step down
		return errHeld
	case c.current == severalSlots:
		return errCrossSlot
	case c.current > 0 && c.serves.Has(c.current.number()) && e.serving():
		e.awaitOwnership(c.current.number())
		return nil
	}
	// A script is sent to the primary unless it cannot write: a refusal in its middle could not be a redirect.
	writes := flags&command.Write != 0 || mayWriteByScript(flags) || exec && s.tx.scripts
	if c.current == 0 {
		return e.routeKeyless(s, cmd, writes)
	}
	writes = writes || publishes(cmd) || exec && s.tx.publishes
	return e.routeSlot(s, cmd, c.current.number(), writes)
}

// routeSlot routes a request that is not simply for a slot of this primary.
func (e *Engine) routeSlot(s *Session, cmd *command.Command, at int, writes bool) error {
	c := &e.cluster
	e.awaitOwnership(at)
	listens := cmd.Flags&command.Listening != 0
	switch {
	case c.view == nil:
		return errHeld
	case listens && c.owned.Has(at) && e.role != Loading:
		return nil // on any node of the shard; the subscription ends if the slot leaves
	case c.serves.Has(at) && !writes && (e.role == Primary || e.role == Replica && s.readonly):
		return nil
	case c.fenced.Has(at):
		return errHeld
	}
	owner, known := c.slots.Owner(at)
	if !known {
		return errHeld
	}
	return e.redirectTo(s, owner, at)
}

// routeKeyless routes a request without keys. It is about this shard, so only a write has to go elsewhere.
func (e *Engine) routeKeyless(s *Session, cmd *command.Command, writes bool) error {
	c := &e.cluster
	switch {
	case c.view == nil && (writes || isAbout(cmd, "cluster")):
		return errHeld
	case c.view != nil && c.view.Unsettled && cmd.FullName() == "cluster|slots":
		return errHeld // GLIDE compares the replies of all nodes, and pauses for half a second after a tie
	case e.Leaving() && cmd.FullName() == "script|flush": // a primary logs it, a replica need not
		return errHeld
	case writes && cmd.Keyspace && e.ks.Ownership().Has(migration.Ready):
		return errHeld // a flush would miss the keys that are about to be acquired
	case !writes || e.serving():
		return nil
	}
	for _, a := range c.assigned {
		if a.Shard == c.shard {
			return e.redirectTo(s, c.shard, a.First)
		}
	}
	// MOVED must name a slot, and this shard has none. If the client remembers it, the primary corrects that.
	return e.redirectTo(s, c.shard, 0)
}

// redirectTo sends a request to the primary of a shard, or holds it until there is one.
func (e *Engine) redirectTo(s *Session, shard, at int) error {
	to := e.cluster.view.RedirectTarget(shard)
	if to == nil || shard == e.cluster.shard && e.term != nil { // the view is behind this node's own term
		return errHeld
	}
	return command.Error(e.clusterClient(s).Moved(at, to))
}

// checkStandalone refuses a standalone client the keys that the shard's log does not let it serve.
func (e *Engine) checkStandalone(cmd *command.Command, args [][]byte) error {
	for _, k := range e.keysOf(cmd, args) {
		at := slot.Of(args[k.Index])
		if e.awaitOwnership(at); e.ks.Ownership().Access(at) != migration.Serve {
			return errSharded
		}
	}
	return nil
}

// checkStandaloneRequest is checkStandalone for a request, which may be EXEC.
func (e *Engine) checkStandaloneRequest(s *Session, cmd *command.Command, args [][]byte) error {
	if cmd.Flags&command.RunQueue != 0 && s.tx != nil {
		for _, q := range s.tx.commands {
			if err := e.checkStandalone(q.cmd, q.args); err != nil {
				return err
			}
		}
	}
	return e.checkStandalone(cmd, args)
}

// scriptSlot returns the slot to which a script with flags f is confined, and whether it is confined at all.
// A script without a shebang line is not, as in Redis 7.
func (e *Engine) scriptSlot(f script.Flags) (at keySlot, confined bool) {
	return e.cluster.current, f&script.Declared != 0 && f&script.AllowCrossSlot == 0
}

// route decides whether a script may call a command, whose keys it need not have declared.
func (r *scriptRun) route(cmd *command.Command, args [][]byte) error {
	e := r.e
	if !r.by.peer.Cluster {
		if e.cluster.partial {
			return e.checkStandalone(cmd, args)
		}
		return nil
	}
	at := e.slotOf(cmd, args)
	switch {
	case at == 0:
		return nil
	case at == severalSlots:
		return command.Error("ERR Command '" + cmd.FullName() + "' in script attempted to access keys that don't hash to the same slot")
	}
	e.awaitOwnership(at.number())
	if !e.cluster.serves.Has(at.number()) || e.role != Primary && !r.by.readonly {
		return errNonLocal
	}
	if r.confined {
		joined := r.slot.join(at)
		if joined == severalSlots {
			return errOtherSlot
		}
		r.slot = joined
	}
	return nil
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
