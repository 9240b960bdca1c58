package notify

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/health"
	"github.com/redoubtdb/redoubt/control/store"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/sys/cadence"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/server/peer"
	"github.com/redoubtdb/redoubt/server/roster"
	"github.com/redoubtdb/redoubt/server/timing"
	"github.com/redoubtdb/redoubt/server/webhook"
)

// eventWindow is the age up to which an event is announced. It also bounds what etcd reads in each round.
const eventWindow = time.Hour

// Notifier sends one server's notifications.
type Notifier struct {
	Etcd    clientv3.KV
	Events  *store.Events
	Peers   peer.Client
	Webhook func() home.Webhook
	State   func() home.State
	Quorum  func() bool
	Leads   func(context.Context) bool // whether this machine's member is etcd's leader
	Health  func() *wire.Health        // the latest check, or nil
	Log     *slog.Logger

	problem       atomic.Pointer[string] // why deliveries fail
	reportsOutage atomic.Bool
	tested        atomic.Bool // a test has succeeded since the last round

	// Only Run uses these.
	shared storedLedger
	outage ledger // this server's own
}

// Run sends notifications until ctx ends. It makes no request while there is no webhook.
func (n *Notifier) Run(ctx context.Context) {
	for cadence.Sleep(ctx, timing.MeasureEvery) == nil {
		n.round(ctx, time.Now())
	}
}

func (n *Notifier) round(ctx context.Context, now time.Time) {
	hook, h := n.Webhook(), n.Health()
	if n.outage.Receiver != hook.Since {
		n.outage = ledger{Receiver: hook.Since}
	}
	if n.tested.Swap(false) {
		n.outage.Queue.Problem, n.shared.Queue.Problem = "", ""
	}
	if hook.URL == "" || h == nil {
		n.publish("")
		return
	}

	n.announceOutage(ctx, *h, now)
	n.outage.Queue.deliver(now, n.sender(ctx, hook))
	problem := n.outage.Queue.Problem

	if n.Quorum() && n.Leads(ctx) {
		err := n.lead(ctx, hook, *h, now)
		if err != nil {
			n.Log.Debug("cannot prepare notifications", "err", err) // the health check reports what is wrong with etcd
		}
		problem = cmp.Or(n.shared.Queue.Problem, problem)
	}
	if ctx.Err() == nil {
		n.publish(problem)
	}
}

// announceOutage queues the beginning and the end of a time without a quorum.
func (n *Notifier) announceOutage(ctx context.Context, h wire.Health, now time.Time) {
	outage := outageOf(h)
	if len(n.outage.Conditions) == 0 && len(outage.Conditions) > 0 {
		lasted := h.Checked.Sub(outage.Conditions[0].Since)
		// The check may be from before the quorum has returned.
		if n.Quorum() || !mayAnnounceOutage(n.State().Self.Name, lasted, n.askOthers(ctx)) {
			return
		}
	}

	var changes []webhook.Change
	n.outage.Conditions, changes = compareConditions(n.outage.Conditions, outage)
	if len(changes) > 0 {
		n.outage.Queue.push(n.message(webhook.Changes, h, now, changes))
	}
	n.reportsOutage.Store(len(n.outage.Conditions) > 0 && n.outage.Queue.Problem == "")
}

// askOthers returns the answers of the other servers, by name.
func (n *Notifier) askOthers(ctx context.Context) map[string]peer.NotifierStatus {
	ctx, cancel := context.WithTimeout(ctx, timing.EtcdTimeout)
	defer cancel()

	state, answers := n.State(), map[string]peer.NotifierStatus{}
	var mu sync.Mutex
	var all sync.WaitGroup
	for _, m := range state.View.Machines {
		if m.ID == state.Self.ID {
			continue
		}
		all.Go(func() {
			answer, err := peer.Notifier.Call(ctx, n.Peers, m, peer.None{})
			if err != nil { // it is down, or too old to announce anything
				return
			}
			mu.Lock()
			defer mu.Unlock()
			answers[m.Name] = answer
		})
	}
	all.Wait()
	return answers
}

// lead is the round of etcd's leader.
func (n *Notifier) lead(ctx context.Context, hook home.Webhook, h wire.Health, now time.Time) error {
	view := n.State().View
	revision, err := n.shared.load(ctx, n.Etcd, view.Generation)
	if err != nil {
		return err
	}

	l := &n.shared.ledger
	switch {
	case l.Receiver > hook.Since:
		return errors.New("this server has yet to adopt the new webhook")
	case l.Receiver < hook.Since:
		// A new receiver is told the present conditions, but no past events.
		*l = ledger{Receiver: hook.Since, Events: eventCursor{Revision: revision}}
	}

	// A check from the time without a quorum lacks the clusters, and an old one proves nothing.
	if !health.LacksQuorum(h) && health.Current(h, now) {
		n.announceChanges(ctx, hook, h, now)
	}

	// An etcd that is full or slow is what the operator needs to hear about, so only another leader stops the delivery.
	err = n.shared.save(ctx, n.Etcd)
	if errors.Is(err, errReplaced) {
		return err
	}
	l.Queue.deliver(now, n.sender(ctx, hook))

	// A server that is stopping still records what it has delivered, or the next leader would repeat that.
	return n.shared.save(context.WithoutCancel(ctx), n.Etcd)
}

// announceChanges queues what has changed since the last round, and the heartbeat.
func (n *Notifier) announceChanges(ctx context.Context, hook home.Webhook, h wire.Health, now time.Time) {
	l := &n.shared.ledger
	ctx, cancel := context.WithTimeout(ctx, timing.EtcdTimeout)
	defer cancel()
	events, err := n.Events.After(ctx, l.Events.Revision, now.Add(-eventWindow))
	if err != nil {
		n.Log.Debug("cannot read the events to announce", "err", err) // the next round has them
	}

	var ofConditions, ofEvents []webhook.Change
	l.Conditions, ofConditions = compareConditions(l.Conditions, h)
	l.Events, ofEvents = selectEvents(l.Events, events, now)
	if changes := append(ofConditions, ofEvents...); len(changes) > 0 {
		l.Queue.push(n.message(webhook.Changes, h, now, changes))
	}

	if l.heartbeatIsDue(hook.Heartbeat, now) {
		l.Heartbeat = now
		l.Queue.push(n.message(webhook.Heartbeat, h, now, nil))
	}
}

func (n *Notifier) message(t webhook.Type, h wire.Health, now time.Time, changes []webhook.Change) webhook.Message {
	state := n.State()
	return webhook.Message{
		ID: rand.Text(), Type: t, Time: now.UTC().Truncate(time.Millisecond),
		Installation: state.Shared.Store, Server: state.Self.Name, Health: h.State, Changes: changes,
	}
}

func (n *Notifier) sender(ctx context.Context, hook home.Webhook) func(webhook.Message) *webhook.Failure {
	return func(m webhook.Message) *webhook.Failure {
		failure := webhook.Send(ctx, hook.URL, hook.Secret, m)
		if failure == nil {
			// The server may not send about an outage again for months, so any delivery ends that problem.
			n.outage.Queue.Problem = ""
		}
		return failure
	}
}

// publish makes the result of a round known, and logs a change.
func (n *Notifier) publish(problem string) {
	was := n.problem.Swap(&problem)
	if problem != "" && (was == nil || *was != problem) {
		n.Log.Warn("cannot deliver notifications to the webhook", "err", problem)
	}
}

// Describe adds to a machine's vitals why its deliveries fail, if they do.
func (n *Notifier) Describe(v *health.Vitals) {
	if problem := n.problem.Load(); problem != nil {
		v.WebhookError = *problem
	}
}

// Handle adds the routes of notifications.
func (n *Notifier) Handle(server *peer.Server) {
	peer.Notifier.Handle(server, func(context.Context, peer.None) (peer.NotifierStatus, error) {
		return peer.NotifierStatus{HasWebhook: n.Webhook().URL != "", Quorum: n.Quorum(), ReportsOutage: n.reportsOutage.Load()}, nil
	})
	peer.TestWebhook.Handle(server, func(ctx context.Context, _ peer.None) (peer.None, error) {
		return peer.None{}, n.test(ctx)
	})
}

// test sends one message, apart from the queues.
func (n *Notifier) test(ctx context.Context) error {
	hook := n.Webhook()
	if hook.URL == "" {
		return roster.Refusal("it has no webhook")
	}

	h := cmp.Or(n.Health(), &wire.Health{State: wire.SeverityUnknown})
	failure := webhook.Send(ctx, hook.URL, hook.Secret, n.message(webhook.Test, *h, time.Now(), nil))
	if failure != nil {
		return errors.New(failure.Reason)
	}
	n.tested.Store(true)
	return nil
}
