package regions

import (
	"syscall"
	"testing"

	"github.com/redoubtdb/redoubt/test/testenv"
)

func TestTenSwitchovers(t *testing.T) {
	a, b := startPair(t, "1", "--shards", "3")
	l := startLoad(t, &a.region, &b.region)
	l.awaitWrites(&a.region)
	l.verify(&b.region, nil)
	loads := a.loads() + b.loads()
	if loads < 12 {
		t.Fatalf("12 nodes have logged %d loads", loads)
	}
	for i := range 2 * testenv.Rounds(t, 5) {
		next := []*devRegion{b, a}[i%2]
		l.handOver(&next.region, a.switchOver) // as the primary and as the standby, in turn
	}
	l.verify(&a.region, nil)
	l.verify(&b.region, nil)
	if n := a.loads() + b.loads() - loads; n != 0 {
		t.Errorf("nodes have reloaded %d times", n)
	}
}

func TestInterruptedSwitchovers(t *testing.T) {
	testenv.Exhaustive(t)
	a, b := startPair(t, "0", "--shards", "2")
	l := startLoad(t, &a.region, &b.region)
	l.awaitWrites(&a.region)
	// stall starts a switchover that ends the log of shard 0, and cannot end that of shard 1.
	stall := func() (command *testenv.Process, stopped int) {
		stopped = a.signalPrimary(1, syscall.SIGSTOP)
		command = testenv.Start(t, a.command("switchover", "--timeout", "10m"))
		a.await("half way through a switchover", func(st status) bool { return len(st.Shards) > 0 && st.Shards[0].Mode == "ended" })
		return command, stopped
	}

	l.handOver(&a.region, func() {
		command, stopped := stall()
		cancel := testenv.Start(t, a.command("switchover", "--cancel"))
		if command.Wait(patience) == 0 {
			t.Error("the cancelled switchover has succeeded")
		}
		must(t, syscall.Kill(stopped, syscall.SIGCONT))
		if cancel.Wait(patience) != 0 {
			t.Fatal("the cancellation has failed")
		}
	})
	l.verify(&b.region, nil)

	l.handOver(&b.region, func() {
		command, stopped := stall()
		command.Kill()
		b.Kill()
		must(t, syscall.Kill(stopped, syscall.SIGKILL))
		a.Kill()
		a.start()
		// a can decide, but b cannot read the decision.
		a.bucket.Cut()
		b.start()
		a.await("past the decision", func(st status) bool { return st.Role == "standby" })
		a.refuses("cannot be cancelled", "switchover", "--cancel")
		a.Kill()
		a.bucket.Heal()
		a.start()
	})
	l.verify(&b.region, nil)
	l.verify(&a.region, nil)
}
