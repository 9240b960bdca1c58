package servers

import (
	"context"
	"testing"

	"github.com/redoubtdb/redoubt/server/member"
	"github.com/redoubtdb/redoubt/server/roster"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// stepUntil lets etcd's members change until a server has a role, and then blocks further changes. It writes the key of
// roster.Lock without a lease, so that the block outlasts a crash.
func (m *machine) stepUntil(name string, role roster.Role) {
	const lock = "/redoubt-server/lock"
	etcd, err := member.Dial(m.Dir, m.State().Self.ClientURL())
	must(m.t, err)
	defer etcd.Close()
	testenv.Eventually(m.t, patience, name+" is a "+string(role), func(ctx context.Context) error {
		_, err := etcd.Delete(ctx, lock)
		for err == nil { // without a pause, because the next step follows within a second
			var v roster.View
			v, err = roster.Read(ctx, etcd)
			if server, listed := v.ByName(name); listed && v.Role(server) == role {
				_, err = etcd.Put(ctx, lock, "a test")
				break
			}
		}
		return err
	})
}

func TestVoteMovesToANewZoneThroughCrashes(t *testing.T) {
	testenv.Exhaustive(t)
	step, program := steps(t), testenv.Redoubt(t)
	a, b, c, d := newMachine(t, "a", program), newMachine(t, "b", program), newMachine(t, "c", program), newMachine(t, "d", program)
	crash := func(all ...*machine) {
		for _, m := range all {
			m.Kill()
		}
		for _, m := range all {
			m.Start()
		}
	}
	a.Start(a.InitArgs(stores.StartVersityGW(t), "--az", "z1")...).AwaitReady()
	a.says(2, "server set --automatic-moves never")
	a.says(0, "server set --automatic-moves off")
	b.Start(append(a.JoinArgs(), "--az", "z2")...)
	c.Start(append(a.JoinArgs(), "--az", "z1")...).AwaitReady()
	a.AwaitServers("Redundant", "c voter ready")

	step("nothing moves while moves are off")
	d.Start(a.JoinArgs()...).AwaitReady()
	app := a.createShop("--num-replicas-per-shard", "0", "--node-memory", "256MiB")
	app.write(a)
	contains(t, d.Log(), "joined without --az")
	a.AwaitServers("Automatic moves are off", `c voter ready \S+ until \S+ z1`, "d worker ready .* No --az was given for d")
	t.Log(a.Run(0, "server", "ls"))

	step("a crash after the learner is added")
	a.stepUntil("d", roster.Worker)
	a.says(0, "server set --automatic-moves on")
	a.stepUntil("d", roster.Learner)
	crash(a, b, c, d)

	step("a crash with four voters")
	a.stepUntil("d", roster.Voter)
	crash(a, b, c, d)
	a.AwaitServers("Redundant", "a voter", "b voter", "c voter", "d voter")

	step("a crash of the old voter after its removal")
	a.stepUntil("c", roster.Worker)
	crash(c)
	a.AwaitServers("Redundant", "a voter ready", "b voter ready", "c worker ready", "d voter ready")
	a.AwaitOutput("event ls --resource hosts/c", "VoteMoved")
	t.Log(a.Run(0, "event", "ls", "--resource", "hosts/c"), a.Run(0, "server", "ls"))

	step("etcd survives the loss of z1")
	a.Kill()
	c.Kill()
	b.AwaitServers("Degraded", "a voter down", "c worker down")
	app.write(b)
}
