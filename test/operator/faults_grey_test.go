package operator

import (
	"context"
	"errors"
	"syscall"
	"time"

	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/test/cluster"
)

const slowSync = 300 * time.Millisecond

// slowSyncs must also cost the machine etcd's leadership, because a client would otherwise crawl without a pause.
func slowSyncs(w *world, m *machine, _ shopLayout) func() {
	began, repair := time.Now(), m.SlowSyncs(slowSync)
	w.await(movesCheck, "etcd's leader has a fast disk", func(ctx context.Context) error {
		for _, other := range m.others() {
			if other.leadsEtcd(ctx) {
				return nil
			}
		}
		return errors.New("it has not")
	})
	w.t.Logf("  etcd's leader has a fast disk after %.1f s", time.Since(began).Seconds())
	w.awaitConditions(m.others()[0], "DiskSlow "+m.Name)
	return repair
}

func hangSyncs(_ *world, m *machine, _ shopLayout) func() { return m.HangSyncs() }

// blockInbound lets no other machine or client use the machine's ports. Its own connections work.
func blockInbound(w *world, m *machine, _ shopLayout) func() {
	w.network.CutOneWay(cluster.Everybody, m.Host.Address)
	return w.network.Heal
}

// blockOutbound keeps the machine from the other machines' ports. Their connections to it work.
func blockOutbound(w *world, m *machine, _ shopLayout) func() {
	for _, other := range m.others() {
		w.network.CutOneWay(m.Host.Address, other.Host.Address)
	}
	return w.network.Heal
}

// separateNodes cuts the link between the machines of the primary and the replica. The third reaches both.
func separateNodes(w *world, _ *machine, l shopLayout) func() {
	w.network.Cut(l.primary.Host.Address, l.replica.Host.Address)
	return w.network.Heal
}

func losePackets(_ *world, m *machine, _ shopLayout) func() { return m.Host.LosePackets(0.1) }

// flapFilter filters the port of the machine's node for 5 s of every 7. TCP's retransmissions can miss each gap.
func flapFilter(w *world, m *machine, _ shopLayout) func() {
	const on, off = 5 * time.Second, 2 * time.Second
	var port int
	for _, n := range w.shopNodes() {
		if n.Host == m.Name {
			port = n.Endpoint.Port
		}
	}
	for began := time.Now(); time.Since(began) < faultTime; time.Sleep(off) {
		unblock := m.Host.DropInbound(port)
		time.Sleep(on)
		unblock()
	}
	return func() {}
}

func loseBucketRoute(w *world, m *machine, _ shopLayout) func() {
	w.network.Cut(m.Host.Address, w.east.s3Address)
	return w.network.Heal
}

// freeze stops the machine's processes whose arguments begin with any of the prefixes.
func freeze(prefixes ...string) greyFault {
	return func(_ *world, m *machine, _ shopLayout) func() {
		pids := m.Host.Processes(prefixes...)
		signalAll(pids, syscall.SIGSTOP)
		return func() { signalAll(pids, syscall.SIGCONT) }
	}
}

func signalAll(pids []int, sig syscall.Signal) {
	for _, pid := range pids {
		_ = syscall.Kill(pid, sig) // its parent may have replaced it
	}
}

// pauseMember freezes the machine's etcd member for longer than a lease, again and again.
func pauseMember(_ *world, m *machine, _ shopLayout) func() {
	const pause = 3 * time.Second
	pids := m.Host.Processes(cluster.EtcdMember)
	return repeat(pause, func(ctx context.Context) {
		signalAll(pids, syscall.SIGSTOP)
		_ = backoff.Sleep(ctx, pause) // the repair ends it early
		signalAll(pids, syscall.SIGCONT)
	})
}

// stepClock steps the clock of the machine's long-running processes. The repair is a step in the other direction.
func stepClock(by time.Duration) greyFault {
	return func(w *world, m *machine, _ shopLayout) func() {
		shifter := cluster.NewClockShifter(w, w.program)
		set := func(by time.Duration) {
			m.Host.Freeze()
			defer m.Host.Thaw()
			for _, pid := range m.Host.Processes("server", "agent", "control", "node", "relay") {
				shifter.Set(pid, by)
			}
		}
		set(by)
		return func() { set(0) }
	}
}

// cutPowerOfOne is a grey action whose machine must first restart on another disk.
func cutPowerOfOne(w *world) {
	m := w.chooseVictim()
	cut := w.preparePowerCut(m)
	w.endure(m, func(*world, *machine, shopLayout) func() { return cut() })
}

// cutPowerOfAll leaves the newest writes nowhere but on etcd's disks.
func cutPowerOfAll(w *world) {
	cut := w.preparePowerCut(w.east.machines...)
	w.awaitWrites(100)
	cut()()
}

// preparePowerCut restarts machines on disks that have a cache. cut drops what they have not synced, and closes none of
// their connections.
func (w *world) preparePowerCut(machines ...*machine) (cut func() (powerOn func())) {
	var disks []cluster.CachedDisk
	powerOn := func() {
		w.network.Heal()
		for _, m := range machines {
			w.start(m)
		}
	}
	w.powerOff(machines...)
	for _, m := range machines {
		disks = append(disks, m.Host.UseCachedDisk())
	}
	powerOn()
	w.awaitHealth()
	return func() func() {
		for _, m := range machines {
			m.Host.Freeze()
		}
		for _, m := range machines {
			w.network.Cut(m.Host.Address, cluster.Everybody)
		}
		w.powerOff(machines...)
		for _, d := range disks {
			d.DropUnsynced()
		}
		return powerOn
	}
}
