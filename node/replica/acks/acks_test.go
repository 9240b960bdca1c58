package acks

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/redoubtdb/redoubt/test/bubble"
)

func TestEachRegisteredReplicaCountsOnce(t *testing.T) {
	var tr Tracker
	tr.SetReplicas([]Replica{{Key: "older", Applied: 5}, {Key: "current", Applied: 3}})
	tr.Open("unregistered", 1, func(uint64) {}).Ack(9)
	replaced := tr.Open("current", 1, func(uint64) {})
	s := tr.Open("current", 1, func(uint64) {})
	replaced.Close()
	s.Ack(7)
	for seq, want := range map[uint64]int64{3: 2, 5: 2, 6: 1, 7: 1, 8: 0} {
		if got := tr.Poll(seq); got != want {
			t.Errorf("entry %d: %d replicas, want %d", seq, got, want)
		}
	}
	tr.SetReplicas([]Replica{{Key: "restarted", Applied: 0}})
	if got := tr.Poll(3); got != 0 {
		t.Errorf("%d replicas after they have left", got)
	}
}

func TestRequestsAreNotRepeated(t *testing.T) {
	var tr Tracker
	var requests []uint64
	s := tr.Open("a", 2, func(seq uint64) { requests = append(requests, seq) })
	for _, seq := range []uint64{2, 4, 4, 3} {
		tr.Poll(seq)
	}
	s.Ack(6)
	tr.Poll(6)
	tr.Poll(7)
	if !slices.Equal(requests, []uint64{2, 4, 7}) {
		t.Error(requests)
	}
}

func TestWaiterIsWokenOnce(t *testing.T) {
	var tr Tracker
	tr.SetReplicas([]Replica{{Key: "a", Applied: 1}, {Key: "b", Applied: 1}})
	s, woken := tr.Open("a", 1, func(uint64) {}), 0
	w := tr.Await(5, 2, func() { woken++ })
	stopped := tr.Await(5, 2, func() { t.Error("woken after Stop") })
	s.Ack(5)
	if count, enough := stopped.Stop(); count != 1 || enough || woken != 0 {
		t.Errorf("one replica: %d, %v, woken %d times", count, enough, woken)
	}
	tr.SetReplicas([]Replica{{Key: "a", Applied: 1}, {Key: "b", Applied: 5}})
	s.Ack(6)
	tr.SetReplicas(nil)
	if count, enough := w.Stop(); count != 2 || !enough || woken != 1 {
		t.Errorf("both replicas: %d, %v, woken %d times", count, enough, woken)
	}
}

func TestSettleWaitsOnlyIfClientsHaveAsked(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		var tr Tracker
		tr.SetReplicas([]Replica{{Key: "a", Applied: 1}, {Key: "older", Applied: 1}})
		s := tr.Open("a", 1, func(uint64) {})
		tr.Settle(context.Background(), 5)
		tr.Poll(1)
		settled := make(chan bool, 1)
		go func() { tr.Settle(context.Background(), 5); settled <- true }()
		if synctest.Wait(); len(settled) > 0 {
			t.Fatal("settled before the acknowledgement")
		}
		s.Ack(5)
		<-settled
	})
}

func TestClosedStreamDisconnectsItsReplica(t *testing.T) {
	var tr Tracker
	register := func() { tr.SetReplicas([]Replica{{Key: "a", Applied: 5}}) }
	open := func() *Stream { return tr.Open("a", 1, func(uint64) {}) }
	expect := func(when string, connected bool) {
		t.Helper()
		if listed, count := tr.Connected("a"), tr.Poll(5); listed != connected || (count == 1) != connected {
			t.Errorf("%s: connected is %v, and the count is %d", when, listed, count)
		}
	}
	register()
	expect("before any stream", true)
	w := tr.Await(5, 2, func() {})
	open().Close()
	if count, _ := w.Stop(); count != 0 {
		t.Errorf("a pending wait counts %d", count)
	}
	register()
	expect("closed", false)
	s := open()
	expect("reopened", true)
	tr.EndTerm()
	s.Close()
	expect("closed with the term", true)
	tr.SetReplicas([]Replica{{Key: "a", Deposed: true}})
	expect("deposed", false)
	open().Ack(5)
	expect("deposed, with a stream", true)
}
