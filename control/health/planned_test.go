package health

import (
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/relay/observer"
)

// requested begins a change of the cluster, and returns the replica's process.
func (f *fixture) requested(ago time.Duration) *Process {
	f.cluster.Version, f.cluster.Updated = 2, now.Add(-ago)
	for _, n := range f.cluster.Nodes {
		f.cluster.Processes = append(f.cluster.Processes, Process{
			fleet.Assignment{Node: n.ID, Goal: fleet.Run, Generation: 1}, "a", true, fleet.Status{Generation: 1, PID: 1, State: fleet.Running, Started: now.Add(-day)},
		})
	}
	return &f.cluster.Processes[1]
}

// restarted makes the replica load after a planned exit.
func (f *fixture) restarted(ago time.Duration) *Process {
	p := f.requested(time.Hour)
	p.Status.PlannedRestart, p.Status.LastExit, f.replica.Role = true, &fleet.Exit{At: now.Add(-ago)}, "loading"
	return p
}

var _ = register([]deriveCase{
	{"node stops for a restart", "", func(f *fixture) { f.requested(0).Generation++; f.replica.Answer = observer.Answer{Err: errFailed} }},
	{"node restarts", "", func(f *fixture) { f.restarted(time.Minute) }},
	{"node catches up", "", func(f *fixture) {
		f.restarted(time.Minute)
		f.replica.Role, f.replica.Answer.Vitals.Lag = "replica", time.Minute
	}},
	{"large node restarts", "", func(f *fixture) { f.restarted(5 * time.Minute).Memory = 64 << 30 }},
	{"restart takes too long", "warning ReplicaMissing shop", func(f *fixture) { f.restarted(5 * time.Minute) }},
	{"crash in a restart", "warning ReplicaMissing shop", func(f *fixture) { f.restarted(0).Status.PlannedRestart = false }},
	{"machine fails in a restart", "warning ReplicaMissing shop", func(f *fixture) { f.restarted(0).AgentUp = false }},
	{"primary fails in a restart", "critical NoPrimary shop", func(f *fixture) { f.restarted(0); f.shard.Leader = nil }},
	{"other node fails in a change", "warning ReplicaMissing shop", func(f *fixture) { f.requested(0); f.replica.Role = "loading" }},
	{"replica was just requested", "", func(f *fixture) { f.requested(0); f.cluster.Spec.NumReplicasPerShard++ }},
	{"requested replica never comes", "warning ReplicaMissing shop", func(f *fixture) { f.requested(time.Hour); f.cluster.Spec.NumReplicasPerShard++ }},
	{"requested replica loads", "", func(f *fixture) { f.requested(0).Status.Started, f.replica.Role = now, "loading" }},
	{"replacement loads", "warning ReplicaMissing shop", func(f *fixture) {
		f.requested(0).Status.Started, f.replica.Role = now, "loading"
		f.cluster.Version = 1
	}},
	{"control plane restarts with its server", "", func(f *fixture) { f.machine.Restarting, f.Fleet.Elected = true, false }},
	{"other server fails in a restart", "warning MachineDown c", func(f *fixture) { f.silence(1, 2); f.Installation.Machines[1].Restarting = true }},
	{"full disk in a restart", "critical DiskSpace a", func(f *fixture) { f.machine.Restarting, f.machine.Vitals.Disks[0].Free = true, 0 }},
})

func TestFrozenNodeIsNamed(t *testing.T) {
	f := healthy()
	node := f.requested(time.Hour).Node
	f.shard.Leader, f.cluster.Nodes = nil, nil
	if c := Derive(f.Facts).Conditions[0]; !strings.Contains(c.Message, node+" (process 1 on a)") {
		t.Errorf("%+v", c)
	}
}
