package engine_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/node/engine"
	"github.com/redoubtdb/redoubt/node/engine/enginetest"
)

// listener is a connection that notes what it is told.
type listener struct{ told []string }

func (l *listener) Sleep(time.Time)         {}
func (l *listener) Wake()                   {}
func (l *listener) Gone() bool              { return false }
func (l *listener) End(error) bool          { return true }
func (l *listener) Buffers() engine.Buffers { return engine.Buffers{} }
func (l *listener) Owe()                    { l.told = append(l.told, "owed") }

func (l *listener) Push(b []byte, _, _ uint64) {
	l.told = append(l.told, strings.Join(strings.Fields(string(b)), " "))
}

// batch runs requests under one hold of the lock.
func batch(t *testing.T, e *engine.Engine, s *engine.Session, requests ...string) {
	t.Helper()
	e.Lock()
	defer e.Unlock()
	b := e.Begin(time.Now())
	defer b.Answered()
	for _, r := range requests {
		enginetest.Run(t, e, s, strings.Fields(r)...)
	}
	b.End(s)
}

// What a listener is told after its commands ran comes behind their replies, which are on their way.
func TestRepliesAreOwedToListeners(t *testing.T) {
	e, _, other := primary()
	l := &listener{}
	s := e.NewSession(2, engine.Peer{}, l)
	batch(t, e, s, "PING")
	if len(l.told) > 0 {
		t.Errorf("who does not listen is owed: %q", l.told)
	}
	batch(t, e, s, "SUBSCRIBE a")
	do(t, other, "PUBLISH a x")
	if got := strings.Join(l.told, "; "); got != "owed; *3 $7 message $1 a $1 x" {
		t.Error(got)
	}
}

// A replica hands a message on once it has applied the entry that was the last when it was published.
func TestMessagesComeBehindTheirEntry(t *testing.T) {
	_, log, c := primary()
	do(t, c, "SET k v")
	replica, l := engine.New(engine.Config{}), &listener{}
	replica.Ready()
	batch(t, replica, replica.NewSession(2, engine.Peer{}, l), "SUBSCRIBE a")
	l.told = nil
	message := [][]byte{[]byte("1"), []byte("0"), []byte("a"), []byte("x")}
	over, cancel := context.WithCancel(t.Context())
	cancel()
	if err := replica.Broker.Stream.Receive(over, message); err == nil || len(l.told) > 0 {
		t.Errorf("before the entry: %v, told %q", err, l.told)
	}
	if err := log.Follow(replica); err != nil {
		t.Fatal(err)
	}
	if err := replica.Broker.Stream.Receive(over, message); err != nil || len(l.told) != 1 {
		t.Errorf("behind the entry: %v, told %q", err, l.told)
	}
	for _, bad := range [][][]byte{nil, {[]byte("x"), []byte("0"), nil, nil}, {[]byte("1"), []byte("7"), nil, nil}, {[]byte("1"), nil, nil, nil}} {
		if err := replica.Broker.Stream.Receive(over, bad); err == nil {
			t.Errorf("%q is no message", bad)
		}
	}
}

// A replica notifies of what it applies, by its own notify-keyspace-events, and also when its data was replaced.
func TestReplicasNotify(t *testing.T) {
	e, log, c := primary()
	replica, l := engine.New(engine.Config{}), &listener{}
	replica.Ready()
	batch(t, replica, replica.NewSession(2, engine.Peer{}, l), "PSUBSCRIBE __keyevent*")
	replica.Lock()
	replica.Notifier.SetEvents("EAn")
	replica.Adopt(keyspace.New(keyspace.Config{}), replica.Applied())
	replica.Unlock()
	l.told = nil
	do(t, c, "SET k v PX 1")
	e.Lock()
	b := e.Begin(time.Now().Add(time.Second)) // past the key's time
	enginetest.Run(t, e, c, "GET", "k")
	b.End(c)
	b.Answered()
	e.Unlock()
	if err := log.Follow(replica); err != nil {
		t.Fatal(err)
	}
	var events []string
	for _, m := range l.told {
		_, event, _ := strings.Cut(m, "@0__:")
		events = append(events, strings.Fields(event)[0])
	}
	if got := strings.Join(events, " "); got != "new set expire del" {
		t.Errorf("%s: %q", got, l.told)
	}
}

// tracker is a client that caches what it reads, without what it was told until now.
func tracker(t *testing.T, e *engine.Engine) (*engine.Session, *listener) {
	l := &listener{}
	s := e.NewSession(7, engine.Peer{}, l)
	batch(t, e, s, "READONLY", "HELLO 3", "CLIENT TRACKING on")
	l.told = nil
	return s, l
}

// That a key has changed is told behind the reply to whoever has read it, and on a replica when it is applied there.
func TestChangesAreTold(t *testing.T) {
	e, log, c := primary()
	replica := engine.New(engine.Config{})
	replica.Ready()
	here, told := tracker(t, e)
	there, toldThere := tracker(t, replica)
	batch(t, e, here, "GET k")
	batch(t, replica, there, "GET k")
	do(t, c, "SET k v")
	const change = "owed; >2 $10 invalidate *1 $1 k"
	if got := strings.Join(told.told, "; "); got != change {
		t.Errorf("at the primary: %s", got)
	}
	if got := strings.Join(toldThere.told, "; "); got != "owed" {
		t.Errorf("at a replica that has not applied it: %s", got)
	}
	if err := log.Follow(replica); err != nil {
		t.Fatal(err)
	}
	if got := strings.Join(toldThere.told, "; "); got != change {
		t.Errorf("at a replica: %s", got)
	}
}

// When the data is another or the node is not the primary any more, all that was cached is no good.
func TestCachesEndWithTheData(t *testing.T) {
	const all = "owed; >2 $10 invalidate _"
	e, log, _ := primary()
	s, told := tracker(t, e)
	batch(t, e, s, "GET k")
	log.StepDown()
	if got := strings.Join(told.told, "; "); got != all {
		t.Errorf("after the term: %s", got)
	}
	told.told = nil
	batch(t, e, s, "GET k")
	e.Lock()
	e.Adopt(keyspace.New(keyspace.Config{}), e.Applied())
	e.Unlock()
	if got := strings.Join(told.told, "; "); got != all {
		t.Errorf("with other data: %s", got)
	}
}
