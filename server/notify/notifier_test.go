package notify

import (
	"context"
	"encoding/json"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/health"
	"github.com/redoubtdb/redoubt/control/store"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/server/roster"
	"github.com/redoubtdb/redoubt/server/webhook"
	"github.com/redoubtdb/redoubt/test/stores"
)

// site is an etcd, a receiver, and the facts that all servers share. The test runs their rounds one at a time.
type site struct {
	t      *testing.T
	etcd   *stores.Etcd
	client *clientv3.Client
	events *store.Events
	hook   home.Webhook
	leader string // empty without a quorum
	now    time.Time
	found  string // see check

	mu       sync.Mutex
	status   int
	received []webhook.Message
}

func newSite(t *testing.T) *site {
	s := &site{t: t, etcd: stores.StartEtcd(t, 1, stores.EtcdOptions{}), leader: "a", now: time.Now(), status: http.StatusOK}
	s.client = s.etcd.Client(t)
	s.events = store.Attach(s.client, store.Options{}).Events
	receiver := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var m webhook.Message
		if err := json.NewDecoder(r.Body).Decode(&m); err != nil {
			t.Error(err)
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		s.received = append(s.received, m)
		w.WriteHeader(s.status)
	}))
	t.Cleanup(receiver.Close)
	s.hook = home.Webhook{URL: receiver.URL, Since: 1}
	return s
}

func (s *site) server(name string) *Notifier {
	return &Notifier{
		Etcd: s.client, Events: s.events, Log: slog.New(slog.DiscardHandler),
		Webhook: func() home.Webhook { return s.hook },
		State: func() home.State {
			return home.State{Self: roster.Machine{Name: name}, View: roster.View{Generation: 1}}
		},
		Quorum: func() bool { return s.leader != "" },
		Leads:  func(context.Context) bool { return s.leader == name },
		Health: func() *wire.Health {
			h := check(s.now, s.found)
			for i := range h.Conditions {
				h.Conditions[i].Since = s.now.Add(-time.Minute)
			}
			return &h
		},
	}
}

func (s *site) answer(status int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.status = status
}

func (s *site) record(reason string) {
	s.t.Helper()
	if err := s.events.Add(s.t.Context(), wire.Event{Type: wire.Normal, Reason: reason}); err != nil {
		s.t.Fatal(err)
	}
}

// expect runs a round on each server, a minute after the last, and compares the requests.
func (s *site) expect(want string, servers ...*Notifier) []webhook.Message {
	s.t.Helper()
	s.now = s.now.Add(time.Minute)
	for _, n := range servers {
		n.round(s.t.Context(), s.now)
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	received := s.received
	s.received = nil
	var got []string
	for _, m := range received {
		got = append(got, strings.TrimSpace(string(m.Type)+" "+describe(m.Changes)))
	}
	if strings.Join(got, "; ") != want {
		s.t.Fatalf("got %q, want %q", got, want)
	}
	return received
}

func TestNextLeaderContinues(t *testing.T) {
	s := newSite(t)
	a, b := s.server("a"), s.server("b")
	s.record("Rollback") // before there was a webhook
	s.found = "warning A"
	s.expect("changes raised warning A", a, b)
	s.record("Handover")
	s.expect("changes event info Handover", a, b)

	s.leader = "b"
	s.expect("", a, b)

	// An undelivered message moves with the leadership, and so does the problem.
	s.answer(http.StatusServiceUnavailable)
	s.found = "warning A, critical B"
	first := s.expect("changes raised critical B", a, b)
	s.leader = "a"
	s.expect("changes raised critical B", a, b)
	var ofA, ofB health.Vitals
	a.Describe(&ofA)
	b.Describe(&ofB)
	if !strings.Contains(ofA.WebhookError, "503") || ofB.WebhookError != "" {
		t.Errorf("a reports %q, and b %q", ofA.WebhookError, ofB.WebhookError)
	}
	s.answer(http.StatusOK)
	last := s.expect("changes raised critical B", a, b)
	if last[0].ID != first[0].ID {
		t.Error("the message has another ID")
	}

	s.leader = "b"
	s.found = "warning A"
	s.expect("", a, b)
	s.expect("changes cleared critical B", s.server("b")) // it has restarted

	// A new receiver learns the present conditions. A leader that has not adopted it yet stays silent.
	former := s.hook
	a.Webhook = func() home.Webhook { return former }
	s.hook.Since++
	s.expect("changes raised warning A", a, b)
	s.leader, s.found = "a", "warning A, warning C"
	s.expect("", a, b)
}

func TestDeposedLeaderCannotSave(t *testing.T) {
	s := newSite(t)
	a, b := s.server("a"), s.server("b")
	s.expect("", a)

	// b takes over after a has loaded the ledger, which is before a creates its message.
	s.found = "warning A"
	state, calls := a.State, 0
	a.State = func() home.State {
		calls++
		if calls == 2 {
			s.leader = "b"
			b.round(t.Context(), s.now)
		}
		return state()
	}
	received := s.expect("changes raised warning A", a)
	if received[0].Server != "b" {
		t.Errorf("%s has sent the message", received[0].Server)
	}
}

func TestFullEtcdIsAnnouncedOnce(t *testing.T) {
	s := newSite(t)
	a := s.server("a")
	s.expect("", a)

	if err := s.etcd.RaiseNoSpace(t.Context()); err != nil {
		t.Fatal(err)
	}
	s.found = "critical EtcdSpace"
	s.expect("changes raised critical EtcdSpace", a)
	s.expect("", a)
}

func TestOutageNeedsNoEtcd(t *testing.T) {
	s := newSite(t)
	a := s.server("a")
	s.found, s.hook.Heartbeat = "warning A cluster=shop", 2*time.Minute
	s.expect("changes raised warning A; heartbeat", a)
	s.expect("", a)
	s.expect("heartbeat", a)

	// The heartbeat stops, and the cluster's condition, which cannot be checked, is not cleared.
	a.Etcd, a.Events = nil, nil
	s.leader, s.found = "", "critical NoQuorum, warning MachineDown machine=c"
	s.expect("changes raised critical NoQuorum", a)
	s.expect("", a)

	// The quorum returns before the next check.
	a.Etcd, a.Events = s.client, s.events
	s.leader, s.hook.Heartbeat = "a", 0
	s.expect("", a, s.server("b"))
	s.expect("", a)

	s.found = "warning A cluster=shop"
	s.expect("", a)
	s.expect("changes cleared critical NoQuorum", a)
}
