package sim

import (
	"fmt"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/internal/broken"
	"github.com/redoubtdb/redoubt/node"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/test/faults/resumption"
	"github.com/redoubtdb/redoubt/test/sim/fabric"
)

// dataScenarios are the resumptions whose outcome depends on the data, or on room for it.
var dataScenarios = map[broken.Variant]resumeScenario{
	broken.StaleReference:       {closes: "", play: valueChangesBeforeTheWrite},
	broken.UncheckedReference:   {closes: "too_large", play: successorHasAnotherValue},
	broken.UnresolvedSkipped:    {closes: "too_large", play: snapshotLacksTheValue},
	broken.WatchedWriteIgnored:  {closes: "", play: watchedKeyChanges},
	broken.WatchedExpiryIgnored: {closes: "", play: watchedKeyExpires},
	broken.WatchGapIgnored:      {closes: "", play: snapshotHidesAWatchedWrite},
	broken.UnconfirmedRefusal:   {closes: "", play: onlyThePrimaryIsFull},
	broken.RequeueRefused:       {closes: "", play: onlyTheSuccessorIsFull},
	broken.UnrecordedMessage:    {closes: "", play: headFillsDuringAScript},
	broken.RepublishedByExec:    {closes: "unlogged", play: transactionPublishesAtAFullHead},
}

// Values that are long enough to be logged by reference.
var valueA, valueB = strings.Repeat("a", 100), strings.Repeat("b", 100)

func (f *forwarding) mustDo(n *Node, command ...any) {
	f.t.Helper()
	if _, err := n.Do(f.t.Context(), command...); err != nil {
		f.t.Fatal(err)
	}
}

// sendUnanswered sends requests that the primary executes. None of its replies arrive from now on.
func (f *forwarding) sendUnanswered(c *commandtest.Talker, requests string) {
	f.Fabric.Add(fabric.Rule{From: f.primary.ID, To: f.via.ID, Effect: fabric.Drop})
	c.Send(strings.ReplaceAll(requests, "|", "\r\n"))
	time.Sleep(settle)
}

// reloadSuccessor restarts the other replica from a snapshot of everything so far.
func (f *forwarding) reloadSuccessor() {
	f.t.Helper()
	_, err := snapshot.Open(f.Admin.Store, Cluster, snapshot.Options{}).Create(f.t.Context(), snapshot.CreateOptions{
		Name: snapshot.AutomaticName(0, time.Now()), Source: snapshot.Automated, Shards: []snapshot.Source{{Head: f.Fence}},
	})
	if err != nil {
		f.t.Fatal(err)
	}
	f.other.Stop()
	f.other.Start()
	for deadline := time.Now().Add(recoverWithin); !f.other.Is(node.RoleReplica); time.Sleep(settle) {
		if time.Now().After(deadline) {
			f.t.Fatalf("%s does not load", f.other.ID)
		}
	}
}

// storeExpiring sets the key k, which expires after a second and stays until a command meets it.
func (f *forwarding) storeExpiring() {
	for _, n := range f.Nodes {
		f.mustDo(n, "DEBUG", "SET-ACTIVE-EXPIRE", 0)
	}
	f.mustDo(f.primary, "SET", "k", "v", "EX", 1)
}

// expectLines checks how the next lines start. The end of the connection counts as the line "closed".
func expectLines(c *commandtest.Talker, starts ...string) error {
	for _, want := range starts {
		got, err := c.R.ReadString('\n')
		if err != nil {
			got += "closed"
		}
		if !strings.HasPrefix(got, want) {
			return fmt.Errorf("%w: got %.20q, want %.20q", resumption.ErrViolated, got, want)
		}
	}
	return nil
}

func valueChangesBeforeTheWrite(f *forwarding) error {
	c := f.connect("SET k " + valueA)
	f.sendUnanswered(c, "GET k|BLMOVE q done LEFT LEFT 0")
	f.mustDo(f.primary, "SET", "k", valueB)
	f.mustDo(f.primary, "RPUSH", "q", valueB)
	time.Sleep(settle)
	f.crashFor(f.other, f.via)
	return expectLines(c, "$100", valueA, "$100", valueB)
}

func successorHasAnotherValue(f *forwarding) error {
	c := f.connect("SET k " + valueA)
	time.Sleep(settle)
	f.other.inMemory(func(ks *keyspace.Keyspace) { ks.DB(0).SetString([]byte("k"), []byte(valueB)) })
	f.sendUnanswered(c, "GETDEL k")
	f.crashFor(f.other, f.via)
	return expectLines(c, "closed")
}

func snapshotLacksTheValue(f *forwarding) error {
	c := f.connect("RPUSH q " + valueA + " " + valueB)
	f.sendUnanswered(c, "LPOP q")
	f.reloadSuccessor()
	f.crashFor(f.other, f.via)
	return expectLines(c, "closed")
}

func (f *forwarding) expectFailedWatch(c *commandtest.Talker) error {
	f.crashFor(f.other, f.via)
	c.Send("MULTI\r\nINCR n\r\nEXEC")
	return expectLines(c, "+OK", "+QUEUED", "*-1")
}

func watchedKeyChanges(f *forwarding) error {
	c := f.connect("WATCH k")
	f.mustDo(f.primary, "SET", "k", "v")
	return f.expectFailedWatch(c)
}

func watchedKeyExpires(f *forwarding) error {
	f.storeExpiring()
	c := f.connect("WATCH k")
	time.Sleep(time.Second + settle)
	return f.expectFailedWatch(c)
}

func snapshotHidesAWatchedWrite(f *forwarding) error {
	c := f.connect("WATCH k")
	f.mustDo(f.primary, "SET", "k", "v")
	f.reloadSuccessor()
	return f.expectFailedWatch(c)
}

// queueWhileFull crashes the primary in a transaction, while one node is at its maxmemory.
func (f *forwarding) queueWhileFull(full *Node, queued string) error {
	c := f.connect("SET k v", "MULTI")
	f.mustDo(full, "CONFIG", "SET", "maxmemory", 1)
	if got := c.Get("INCR n"); !strings.HasPrefix(got, queued) {
		return fmt.Errorf("INCR returned %s, want %s", got, queued)
	}
	f.crashFor(f.other, f.via)
	c.Send("EXEC\r\nEXISTS n")
	return expectLines(c, "-EXECABORT", ":0")
}

func onlyThePrimaryIsFull(f *forwarding) error   { return f.queueWhileFull(f.primary, "-OOM") }
func onlyTheSuccessorIsFull(f *forwarding) error { return f.queueWhileFull(f.other, "+QUEUED") }

// headFillsDuringAScript lets the log head fill up at each of a script's checks for room. The script writes only when
// it is repeated.
func headFillsDuringAScript(f *forwarding) error {
	const script = `EVAL "redis.call('PUBLISH', 'news', ARGV[1]) return redis.call('DEL', ARGV[1])" 0 `
	clients := make([]*commandtest.Talker, 6)
	for i := range clients {
		clients[i] = f.connect(script + "none")
	}
	subscriber := commandtest.Dialer{Dial: f.Admin.Network.DialContext}.Talk(f.t, f.primary.Addr)
	subscriber.Get("SUBSCRIBE news")
	f.Fabric.Add(fabric.Rule{From: f.primary.ID, To: f.via.ID, Effect: fabric.Drop})
	const step = settle / 10
	for i, c := range clients { // all are sent before the link is quiet, and one runs in each step
		c.Send(fmt.Sprintf("BLPOP none %.3f\r\n%s%d", step.Seconds()*float64(i+1), script, i))
	}
	time.Sleep(step / 2)
	for i := range clients {
		f.admissions.Store(int64(i))
		time.Sleep(step)
	}
	f.admissions.Store(unlimitedAdmissions)
	for i := range clients {
		f.mustDo(f.primary, "SET", i, "v")
	}
	f.mustDo(f.primary, "PUBLISH", "news", "end")
	published := map[string]bool{}
	for !published["[message news end]"] {
		published[subscriber.Reply()] = true
	}
	if n := len(published) - 1; n == 0 || n == len(clients) {
		return fmt.Errorf("%d of %d scripts have published", n, len(clients))
	}
	f.crashFor(f.other, f.via)
	for i, c := range clients {
		want := ":1"
		if published[fmt.Sprintf("[message news %d]", i)] {
			want = ":0"
		}
		if err := expectLines(c, "*-1", want); err != nil {
			return err
		}
	}
	return nil
}

// Repeated, this transaction would delete an expired key, and so look like one that had not run.
func transactionPublishesAtAFullHead(f *forwarding) error {
	f.storeExpiring()
	time.Sleep(time.Second + settle)
	c := f.connect("MULTI", "PUBLISH news m", "GET k")
	f.admissions.Store(0)
	f.sendUnanswered(c, "EXEC")
	f.admissions.Store(unlimitedAdmissions)
	f.crashFor(f.other, f.via)
	return expectLines(c, "closed")
}
