package engine

import (
	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/node/pubsub"
	"github.com/redoubtdb/redoubt/node/pubsub/broker"
)

// The engine's side of package broker.

func newBroker(e *Engine) (*broker.Broker, broker.Notifier) {
	primary := func() bool { return e.term != nil }
	b := broker.New(broker.Env{
		Lock: &e.lock, AwaitScript: e.awaitScript, Interrupt: e.Interrupt,
		InScript: func() bool { return e.scripts.slow != nil },
		Pushes:   &e.pushes, SendPushes: e.sendPushes,
		Primary: primary, Tail: func() (uint64, uint64) { return e.term.tail() },
		Applied: e.shown.applied.Load, ErrLost: ErrLost, Acks: &e.Acks,
		WakePostponed: e.pause.wake,
		Clients: func(yield func(broker.Subscriber) bool) {
			e.clients(func(s *Session) bool { return yield(s.subscriber()) })
		},
	})
	return b, broker.NewNotifier(&b.Subscribers, broker.NotifyEnv{
		Keyspace: e.Keyspace, Primary: primary, MayLogState: e.mayLogState, LogState: e.logState, WaitForAll: e.WaitForAll,
	})
}

func pubSubRows() []*command.Command {
	return broker.Rows(func(x *command.Ctx) (*broker.Broker, broker.Caller) {
		return Of(x).Broker, SessionOf(x).subscriber()
	})
}

// subscriber implements broker.Subscriber and broker.Caller.
type subscriber struct{ recipient }

func (s *Session) subscriber() subscriber { return subscriber{recipient{s}} }

func (c subscriber) Subscribed() bool      { return c.s.Subscribed() }
func (c subscriber) SetSubscribed(on bool) { c.s.subscribed.Store(on) }
func (c subscriber) Close(err error)       { c.s.end(err) }
func (c subscriber) InTransaction() bool   { return c.s.e.inExec }
func (c subscriber) ForceReply(on bool)    { c.s.loud = on }

func (c subscriber) SetMemory(bytes int64) {
	c.s.listenMemory = uint32((bytes + listenUnit - 1) / listenUnit)
}

func (c subscriber) MarkPublished() {
	s, e := c.s, c.s.e
	if s == e.scripts.client && e.scripts.run != nil {
		s = e.scripts.run.by
	}
	if e.undo.published = true; !s.readonly {
		s.dismiss() // messages do not cross regions
	}
}

// Subscribed reports whether the client is in pub/sub mode. The lock is not needed.
func (s *Session) Subscribed() bool { return s.subscribed.Load() }

// onlyListens reports whether the client is limited to the commands of pub/sub mode: in RESP2 it could not tell
// a reply from a message.
func (s *Session) onlyListens() bool { return s.proto < 3 && s.subscribed.Load() }

// subscriptions counts the client's subscriptions of a kind.
func (s *Session) subscriptions(k pubsub.Kind) int {
	return s.e.Broker.Subscribers.Count(s.subscriber(), k)
}

// postponesSubscribe postpones a command for which broker.Broker.MustWait holds, and reports whether it did.
func (s *Session) postponesSubscribe(cmd *command.Command, args [][]byte) bool {
	if s.client == nil {
		return false
	}
	retry, wait := s.e.Broker.MustWait(cmd, args, s.e.role == Replica)
	if !wait {
		return false
	}
	s.e.postpone(s)
	if !retry.IsZero() {
		s.client.Sleep(retry)
	}
	return true
}
