package servers

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/redoubtdb/redoubt/server/founding"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/server/member"
	"github.com/redoubtdb/redoubt/server/peer"
	"github.com/redoubtdb/redoubt/server/roster"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// backUp copies the directory of a stopped machine, and returns a function that puts the copy back.
func (m *machine) backUp() (restore func()) {
	backup := filepath.Join(m.t.TempDir(), "backup")
	must(m.t, os.RemoveAll(m.Dir.Path(home.Engines))) // large, and installed at each start
	must(m.t, exec.Command("cp", "-a", string(m.Dir), backup).Run())
	return func() { must(m.t, errors.Join(os.RemoveAll(string(m.Dir)), os.Rename(backup, string(m.Dir)))) }
}

// asides does not count replaced members, because a slow learner is replaced too.
func (m *machine) asides() int {
	found, _ := filepath.Glob(m.Dir.Path("etcd.aside-*Z"))
	return len(found)
}

func (m *machine) leadsEtcd() bool {
	etcd, err := member.Dial(m.Dir, m.State().Self.ClientURL())
	must(m.t, err)
	defer etcd.Close()
	h, err := member.Local{Client: etcd}.Health(m.t.Context())
	return err == nil && h.Leader
}

// awaitThreeVoters waits until a, b and c vote, and each has saved that. A server learns of a promotion only at its
// next poll, and shows the roles that it has saved once the quorum is lost.
func (m *machine) awaitThreeVoters() {
	m.t.Helper()
	m.AwaitServers("Redundant", "a voter ready", "b voter ready", "c voter ready")
	peers := peer.NewClient(m.Dir)
	defer peers.Close()
	testenv.Eventually(m.t, patience, "the voters have saved their roles", func(ctx context.Context) error {
		survey, _ := peers.Survey(ctx, m.State().View)
		for _, voter := range survey.With(roster.Voter) {
			if saved := survey.Statuses[voter.ID].View.With(roster.Voter); len(saved) != 3 {
				return fmt.Errorf("%s has saved %d voters", voter.Name, len(saved))
			}
		}
		if saved := survey.With(roster.Voter); len(saved) != 3 {
			return fmt.Errorf("%s has saved %d voters", m.Name, len(saved))
		}
		return nil
	})
}

func TestOldCopiesRejoin(t *testing.T) {
	testenv.Exhaustive(t)
	step := steps(t)
	s3, program := stores.StartVersityGW(t), testenv.Redoubt(t)
	a, b, c := newMachine(t, "a", program), newMachine(t, "b", program), newMachine(t, "c", program)
	a.Start(a.InitArgs(s3)...).AwaitReady().PowerOff()
	restore := a.backUp()
	join := a.Start().AwaitReady().JoinArgs()
	b.Start(join...)
	c.Start(join...)
	a.awaitThreeVoters()
	app := a.createShop()
	app.write(a)

	step("a copy from when a was the only voter does not serve, even alone")
	for _, m := range []*machine{a, b, c} {
		m.PowerOff()
	}
	restore()
	a.Start().AwaitServers("No quorum", "a voter waiting", `b \w+ down`)
	b.Start()
	c.Start()
	b.awaitThreeVoters()
	app.write(a)
	if a.asides() != 1 || b.asides()+c.asides() != 0 {
		t.Errorf("data set aside: %d, %d and %d", a.asides(), b.asides(), c.asides())
	}

	step("a follower's copy that is too recent for the clock")
	f := b
	if b.leadsEtcd() {
		f = c
	}
	f.PowerOff()
	restore = f.backUp()
	f.Start().AwaitReady()
	app.write(f)
	f.PowerOff()
	clock, err := os.ReadFile(f.Dir.Path(home.Etcd, "member", "clock"))
	restore()
	must(t, errors.Join(err, f.Dir.Write("etcd/member/clock", clock)))
	f.Start().AwaitReady()
	a.awaitThreeVoters()
	app.write(f)
	t.Logf("data set aside: %d (0 only if an election has erased what the leader knew)", f.asides())
}

func TestOldCopiesDoNotVouchForEachOther(t *testing.T) {
	testenv.Exhaustive(t)
	step := steps(t)
	s3, program := stores.StartVersityGW(t), testenv.Redoubt(t)
	a, b, c := newMachine(t, "a", program), newMachine(t, "b", program), newMachine(t, "c", program)
	join := a.Start(a.InitArgs(s3)...).AwaitReady().JoinArgs()
	b.Start(join...)
	c.Start(join...)
	a.awaitThreeVoters()
	app := a.createShop()
	a.PowerOff()
	c.PowerOff()
	restoreA, restoreC := a.backUp(), c.backUp()
	copiedA, errA := member.OpenClock(a.Dir)
	copiedC, errC := member.OpenClock(c.Dir)
	must(t, errors.Join(errA, errC))
	a.Start()
	c.Start()
	a.awaitThreeVoters()
	testenv.Eventually(t, patience, "the copies to be outdated", func(context.Context) error {
		now, err := member.OpenClock(b.Dir)
		if !now.Known().Outdates(copiedA.Known(), a.State().MemberID) || !now.Known().Outdates(copiedC.Known(), c.State().MemberID) {
			return errors.New("b has not heard from both")
		}
		return err
	})
	app.write(b)

	step("two copies start while S3 and the third machine are down")
	for _, m := range []*machine{a, c, b} {
		m.PowerOff()
	}
	restoreA()
	restoreC()
	s3.Stop()
	c.Start()
	a.Start().AwaitServers("No quorum", "a voter waiting .* not an old copy", "b voter down", "c voter waiting .* not an old copy")

	step("the recovery has every write")
	b.Start()
	a.AwaitServers("No quorum", "a voter waiting .* is an old copy: run", "b voter waiting", "c voter waiting .* is an old copy: run")
	s3.Cont()
	a.Run(0, "recover", "--all", "--yes")
	app.write(a)
}

// The tests have only one IP address, so machines move to other ports. The operator campaign changes IP addresses.
func TestAddressesChange(t *testing.T) {
	step := steps(t)
	s3, program := stores.StartVersityGW(t), testenv.Redoubt(t)
	a, b, c := newMachine(t, "a", program), newMachine(t, "b", program), newMachine(t, "c", program)
	a.Start(a.InitArgs(s3)...).AwaitReady()
	app := a.createShop("--num-replicas-per-shard", "0")
	app.write(a)
	moveTo := func(m *machine, port int) { m.Start("--etcd-port", strconv.Itoa(port)) }

	step("a sole machine")
	a.PowerOff()
	moveTo(a, testenv.FreePorts(t, 3))
	a.AwaitReady()
	app.write(a)
	join := a.JoinArgs()
	b.Start(join...)
	c.Start(join...)
	a.awaitThreeVoters()

	step("a clone of a running machine is refused")
	clone := newMachine(t, "b", program)
	must(t, os.Mkdir(string(clone.Dir), 0o700))
	must(t, exec.Command("cp", "-a", b.Dir.Path("server.json"), b.Dir.Path("secrets.json"), b.Dir.Path("tls"), string(clone.Dir)).Run())
	clone.refuses("is a copy of its directory")

	step("all at once, and two exchange their addresses")
	for _, m := range []*machine{a, b, c} {
		m.PowerOff()
	}
	members := func() [3]uint64 { return [3]uint64{a.State().MemberID, b.State().MemberID, c.State().MemberID} }
	before := members()
	moveTo(a, a.Port)
	moveTo(b, c.Port)
	moveTo(c, b.Port)
	c.awaitThreeVoters()
	app.write(b)
	if members() != before {
		t.Errorf("members %x were replaced by %x", before, members())
	}
}

func TestSoleMachineChecksItsData(t *testing.T) {
	step := steps(t)
	s3, program := stores.StartVersityGW(t), testenv.Redoubt(t)
	a := newMachine(t, "a", program)
	a.Start(a.InitArgs(s3)...).AwaitReady().PowerOff()
	restore := a.backUp()
	clock, err := member.OpenClock(a.Dir)
	must(t, err)

	step("a restart does not need the bucket")
	s3.Stop()
	a.Start().AwaitReady()
	s3.Cont()
	testenv.Eventually(t, patience, "a heartbeat", func(context.Context) error {
		var beat founding.Heartbeat
		b, err := os.ReadFile(s3.ObjectPath("prod/_server/heartbeats/0000000001.json"))
		if err != nil || json.Unmarshal(b, &beat) != nil || !beat.Clock.Outdates(clock.Known(), a.State().MemberID) {
			return errors.New("none since the copy")
		}
		return nil
	})

	step("a copy does, and is recovered")
	a.PowerOff()
	restore()
	s3.Stop()
	a.Start().AwaitServers("No quorum", "a voter waiting .* not an old copy")
	s3.Cont()
	a.AwaitServers("No quorum", "a voter waiting .* is an old copy: run `redoubt recover --all`")
	a.Run(0, "recover", "--all", "--yes")
	a.AwaitServers("Not yet redundant", "a voter ready")
}
