package workload

import (
	"context"
	"fmt"
	"slices"
	"sync"
)

// Subscribers publishes and subscribes through the primary port. A failover may close a subscriber's
// connection. Until then the subscriber gets no error, and every acknowledged message once and in order.
type Subscribers struct {
	env *Env

	mu            sync.Mutex
	published     map[string]Result // by message
	subscriptions []subscription
}

// NewSubscribers is the workload of one round.
func NewSubscribers(env *Env) *Subscribers {
	return &Subscribers{env: env, published: map[string]Result{}}
}

const publishers, subscribers = 2, 3

// Name is "subscribers".
func (w *Subscribers) Name() string { return "subscribers" }

// Clients is the publishers and the subscribers.
func (w *Subscribers) Clients() int { return publishers + subscribers }

// Operations is how many messages were published.
func (w *Subscribers) Operations() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.published)
}

// Run is a publisher or a subscriber.
func (w *Subscribers) Run(ctx context.Context, n int, c *Client) {
	c.eachSession(ctx, w.Name(), func(s *session) {
		switch {
		case n < publishers:
			w.publish(ctx, c, s)
		case n == publishers:
			w.subscribe(ctx, s, "PSUBSCRIBE", w.channel()+"*")
		default:
			w.subscribe(ctx, s, "SUBSCRIBE", w.channel())
		}
	})
}

func (w *Subscribers) channel() string { return w.env.key(w.Name(), "channel") }

func (w *Subscribers) publish(ctx context.Context, c *Client, s *session) {
	for i := 0; !s.closed && c.Think(ctx); i++ {
		message := fmt.Sprintf("%d.%d", s.process, i)
		r := s.do("PUBLISH", w.channel(), message)
		if w.env.reportError(w.Name(), r, "PUBLISH", message) {
			r.Outcome = Unknown
		}
		w.mu.Lock()
		w.published[message] = r
		w.mu.Unlock()
	}
}

// subscribe records messages until the connection is closed. When ctx ends it sends a PING, whose
// reply comes after all messages that were acknowledged by then.
func (w *Subscribers) subscribe(ctx context.Context, s *session, command ...any) {
	r := s.do(command...)
	if w.env.reportError(w.Name(), r, command...) || r.Outcome != Done {
		return
	}
	sub := subscription{name: fmt.Sprintf("p%d %s", s.process, s.node), since: r.Return}
	pinged := make(chan int64, 1)
	defer context.AfterFunc(ctx, func() {
		pinged <- w.env.Clock.Now()
		_ = s.send(Cmd("PING")) // receive fails too
	})()
	for !s.closed {
		reply, err := s.receive()
		switch words := texts(reply); {
		case err != nil:
		case len(words) >= 3 && (words[0] == "message" || words[0] == "pmessage"):
			sub.received = append(sub.received, words[len(words)-1])
		case slices.Equal(words, []string{"pong", ""}) && ctx.Err() != nil:
			sub.openUntil = <-pinged
			s.close()
		default:
			s.report("a subscriber was sent %v", reply)
			s.close()
		}
	}
	w.env.Trace.note(Result{Call: sub.since, Return: w.env.Clock.Now(), Process: s.process, Node: s.node, Value: sub.received}, Cmd("messages"))
	w.mu.Lock()
	defer w.mu.Unlock()
	w.subscriptions = append(w.subscriptions, sub)
}

// Check compares what each connection received with what was published.
func (w *Subscribers) Check(context.Context, *Client) error {
	for _, sub := range w.subscriptions {
		if err := sub.check(w.published); err != nil {
			w.env.Report(w.Name(), "%s: %v", sub.name, err)
		}
	}
	return nil
}
