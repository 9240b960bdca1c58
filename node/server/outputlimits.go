package server

import "time"

// OutputLimit is what client-output-buffer-limit says of one class; zero: none.
type OutputLimit struct {
	Hard, Soft int64
	SoftFor    time.Duration
}

// strangersOutput is how many bytes of replies a client may leave unread that has not
// authenticated and would have to.
const strangersOutput = 16 << 10

// ClientClass is a class of clients, in the order of CONFIG GET.
type ClientClass int

// The classes.
const (
	ClassNormal ClientClass = iota
	ClassReplica
	ClassPubSub
)

// outputLimit implements outputOwner.
func (c *conn) outputLimit() OutputLimit {
	switch {
	case c.session.Stranger():
		return OutputLimit{Hard: strangersOutput}
	case c.session.Subscribed():
		return c.srv.cfg.outputLimit(ClassPubSub)
	}
	return c.srv.cfg.outputLimit(ClassNormal)
}

// OutputLimits are those of all classes. That of replicas is for messages: the log they read from
// etcd, not from the primary.
type OutputLimits [3]OutputLimit

// defaultOutputLimits are Redis's.
var defaultOutputLimits = OutputLimits{
	ClassReplica: {Hard: 256 << 20, Soft: 64 << 20, SoftFor: time.Minute},
	ClassPubSub:  {Hard: 32 << 20, Soft: 8 << 20, SoftFor: time.Minute},
}
