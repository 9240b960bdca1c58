package gigabytes

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/internal/mem/memlimit"
	"github.com/redoubtdb/redoubt/test/cluster"
)

// A role says what a process's memory counts as.
type role int

const (
	commandRole role = iota // a command, or a child that does a job
	builderRole             // a snapshot's process, which may also be an automatic one next to another job
	serviceRole             // runs all the time, so only its growth is a job's
	etcdRole
	nodeRole
)

type process struct {
	command string // the leading words of its arguments, such as "server etcd"
	memory  int64
	pid     int
}

func (p process) role() role {
	switch first, _, _ := strings.Cut(p.command, " "); {
	case p.command == "server etcd":
		return etcdRole
	case first == "node":
		return nodeRole
	case p.command == "server", p.command == "control", p.command == "agent", p.command == "relay":
		return serviceRole
	case p.command == "snapshot create", p.command == "snapshot automatic":
		return builderRole
	}
	return commandRole
}

// processesOn returns a server's running processes.
func processesOn(hw cluster.Hardware) (found []process, _ error) {
	pids, err := hw.PIDs()
	for _, pid := range pids {
		line, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid)) // it may have exited
		words, _, _ := strings.Cut(string(line), "\x00-")
		args := strings.Fields(strings.ReplaceAll(words, "\x00", " "))
		if len(args) > 1 {
			found = append(found, process{strings.Join(args[1:min(3, len(args))], " "), memlimit.Private(pid), pid})
		}
	}
	return found, err
}

// usage is memory in bytes, on one server.
type usage struct {
	Job     int64
	Process string // has the largest part of Job
	Etcd    int64
	Nodes   int64
}

// usageOf divides a server's memory. idle has the memory of its services before any job, by command.
func usageOf(processes []process, idle map[string]int64) (u usage) {
	var services, commands, builder, largest int64
	for _, p := range processes {
		part := p.memory
		switch p.role() {
		case etcdRole:
			u.Etcd += part
			continue
		case nodeRole:
			u.Nodes += part
			continue
		case serviceRole:
			part = max(0, part-idle[p.command])
			services += part
		case builderRole:
			builder = max(builder, part)
		case commandRole:
			commands += part
		}
		if part > largest {
			largest, u.Process = part, p.command
		}
	}
	// The limit is for each job, and an automatic snapshot is a job of its own.
	u.Job = services + max(commands, builder)
	return u
}

// raise makes u the peak of itself and a sample.
func (u *usage) raise(sample usage) {
	if sample.Job > u.Job {
		u.Job, u.Process = sample.Job, sample.Process
	}
	u.Etcd = max(u.Etcd, sample.Etcd)
	u.Nodes = max(u.Nodes, sample.Nodes)
}

func TestUsageCountsWhicheverProcessWorks(t *testing.T) {
	idle := map[string]int64{"control": 30, "agent": 10}
	for name, c := range map[string]struct {
		processes []process
		want      usage
	}{
		"idle":                  {[]process{{"control", 20, 0}, {"server etcd", 40, 0}, {"node", 500, 0}, {"node", 50, 0}}, usage{Etcd: 40, Nodes: 550}},
		"the control plane":     {[]process{{"control", 630, 0}, {"agent", 10, 0}, {"restore", 5, 0}}, usage{Job: 605, Process: "control"}},
		"a command and a child": {[]process{{"control", 40, 0}, {"cluster create", 5, 0}, {"snapshot import", 300, 0}}, usage{Job: 315, Process: "snapshot import"}},
		"an automatic snapshot": {[]process{{"restore", 200, 0}, {"snapshot create", 160, 0}}, usage{Job: 200, Process: "restore"}},
		"a snapshot":            {[]process{{"snapshot create", 5, 0}, {"snapshot create", 160, 0}}, usage{Job: 160, Process: "snapshot create"}},
	} {
		if got := usageOf(c.processes, idle); got != c.want {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}
