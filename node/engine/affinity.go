package engine

import (
	"errors"

	"github.com/redoubtdb/redoubt/data/command"
)

// Affinity is the node that a connection wants. It decides what happens to a command that this
// node cannot run in its present role: the command is either refused with an error, as in Redis, or
// forwarded together with its connection (see Forward and Session.Leave).
type Affinity uint8

const (
	// ThisNode is a connection to the node's own port. It is never forwarded.
	ThisNode Affinity = iota
	// ThePrimary is a connection to the primary port. It follows the primary.
	ThePrimary
	// AnyReplica is a connection to the reader port. Its writes are refused.
	AnyReplica
	// SentinelPrimary is a connection in Sentinel mode that was opened on a primary or has written.
	// It is forwarded at its first command that involves data, messages or scripts.
	SentinelPrimary
	// SentinelReplica is any other connection in Sentinel mode. A replica answers its reads, and
	// forwards it at its first write.
	SentinelReplica
)

// errForward is not a reply: the command has had no effect and must run on the primary.
var errForward = errors.New("the command must run on the primary")

// SetAffinity is called by the client's own goroutine before its first command.
func (s *Session) SetAffinity(a Affinity) {
	if s.affinity = a; a == AnyReplica {
		s.e.lock.Lock()
		defer s.e.lock.Unlock()
		s.readonly = true
	}
}

// forwards reports whether the client's commands go to the primary instead of being refused.
// In Sentinel mode, READONLY keeps a connection on its node.
func (s *Session) forwards() bool {
	return s.affinity == ThePrimary || (s.affinity == SentinelPrimary || s.affinity == SentinelReplica) && !s.readonly
}

// readsReplica reports whether the client accepts reads from a replica. A cluster client's reads of keys
// are redirected before this matters; those without keys are fresh reads unless it has sent READONLY.
func (s *Session) readsReplica() bool {
	return s.readonly || s.affinity == SentinelReplica || s.peer.Cluster || s.e.ImplicitReadonly && s.affinity == ThisNode && !s.followsRedirects
}

// ListensToPrimary reports whether a client in Sentinel mode has subscribed on the primary, and so
// must follow it without waiting for its next command. The lock is held.
func (s *Session) ListensToPrimary() bool {
	return s.affinity == SentinelPrimary && s.subscribed.Load() && s.forwards() && s.e.term != nil
}

// serving reports whether the node is the primary and not about to step down.
func (e *Engine) serving() bool { return e.term != nil && !e.term.leaving }

// mustForward decides whether a command, judged by flags, is forwarded before it runs.
func (e *Engine) mustForward(s *Session, cmd *command.Command, flags command.Flags) bool {
	if e.serving() || !s.forwards() {
		return false
	}
	exec := cmd.Flags&command.RunQueue != 0 && s.tx != nil
	switch s.affinity {
	case SentinelReplica:
		// A script on its own is forwarded at its first write. One in a transaction cannot be.
		return flags&command.Write != 0 || s.tx != nil && mayWriteByScript(flags) || exec && s.tx.scripts
	case SentinelPrimary:
		return exec || involvesShard(cmd)
	}
	return true
}

// involvesShard reports whether a command is about the shard's data, messages or scripts, rather
// than about the connection or this node.
func involvesShard(cmd *command.Command) bool {
	return cmd.Flags&(command.Write|command.ReadOnly|command.MayReplicate|command.PubSub|command.NeedsShard) != 0
}
