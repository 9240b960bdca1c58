package servers

import (
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/testenv"
)

func TestServersMoveAPrimaryWhoseClockIsAhead(t *testing.T) {
	testenv.Exhaustive(t)
	step := steps(t)
	program := isolatedProgram(t)
	if program == "" {
		return
	}
	network := cluster.NewNetwork(t)
	s3, _ := network.StartS3()
	right, wrong := &machine{network.NewMachine("a", program), t}, &machine{network.NewMachine("b", program), t}
	right.Start(right.InitArgs(s3)...).AwaitReady()
	wrong.Start(right.JoinArgs()...).AwaitReady()
	app := right.createShop("--num-replicas-per-shard", "1")
	right.says(0, "server set --automatic-moves off")
	if slices.ContainsFunc(right.shop().Shards[0].Nodes, func(n spec.NodeStatus) bool { return n.Role == "primary" && n.Host == wrong.Name }) {
		right, wrong = wrong, right
	}

	step("the replica's clock is ahead, and it has to take over")
	cluster.NewClockShifter(t, program).Set(wrong.Host.Processes("node")[0], 5*time.Minute)
	right.AwaitOutput("status --cluster shop", "the clock of node .* ahead")
	frozen := right.Host.Processes("node")[0]
	must(t, syscall.Kill(frozen, syscall.SIGSTOP))
	app.writeAt(t, *app.options)
	must(t, syscall.Kill(frozen, syscall.SIGCONT))

	step("the servers move it back, which the node has not done by itself")
	right.says(0, "server set --automatic-moves on")
	right.AwaitOutput("event ls --resource hosts/"+wrong.Name, "PrimaryMoved .* because the clock of node .* ahead")
	t.Log(right.Run(0, "event", "ls", "--resource", "hosts/"+wrong.Name))
	app.writeAt(t, *app.options)
}
