package agent

import "testing"

func TestOnlyTheRelayIsKilled(t *testing.T) {
	h := testHost(t)
	p, err := h.Start(h.step("sleeper"))
	must(t, err)
	relay := RelayProcess{h.folder("n1")}
	recorded := relay.running()
	reused := recorded
	reused.Birth.Ticks--
	must(t, relay.dir.writeJSON("pid", reused))
	if relay.PID() != 0 || relay.Kill(p.PID()) == nil || relay.Kill(0) == nil {
		t.Error("a process with a reused PID was taken for the relay")
	}
	must(t, relay.dir.writeJSON("pid", recorded))
	must(t, relay.Kill(relay.PID()))
	if exit, _ := p.Wait(t.Context()); exit.Signal != "SIGKILL" || relay.PID() != 0 {
		t.Errorf("%+v, and the PID is %d", exit, relay.PID())
	}
}
