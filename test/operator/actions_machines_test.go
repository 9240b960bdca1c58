package operator

import (
	"context"
	"errors"
	"slices"
	"syscall"
)

// restartServer restarts two servers in a row.
func restartServer(w *world) {
	m := w.anyMachine()
	w.planned(m, "server restart")
	w.planned(m, "server restart %s", pick(w.rand, m.others()).Name)
}

func drainHost(w *world) {
	m, drained := w.anyMachine(), pick(w.rand, w.shopHosts())
	w.do(m, "host drain %s", drained.Name)
	w.await(healthCheck, "shop has left "+drained.Name, func(context.Context) error {
		if slices.Contains(w.shopHosts(), drained) {
			return errors.New("it still has a node there")
		}
		return nil
	})
	w.do(m, "host undrain %s", drained.Name)
}

// replaceMachine removes a machine that is either running or dead, and adds another.
func replaceMachine(w *world) {
	old := w.anyMachine()
	m := pick(w.rand, old.others())
	w.do(m, "server token") // too early: the removal revokes it
	if w.rand.IntN(2) == 0 {
		w.powerOff(old)
		w.awaitConditions(m, "MachineDown "+old.Name)
		w.attempt(m, "server remove "+m.Name) // the wrong one, which the quorum needs
	}
	old.leaving = true
	w.east.aimApplication()
	w.do(m, "server remove %s", old.Name)
	w.destroy(old)
	w.join(w.east)
}

// restoreOldDisk reverts one machine to a recent image, while the others run.
func restoreOldDisk(w *world) {
	m := w.anyMachine()
	image := w.saveDisk(m)
	w.awaitWrites(100)
	w.powerOff(m)
	m.Host.RestoreDisk(image)
	other := m.others()[0]
	w.followConditions(other, w.awaitConditions(other, "MachineDown "+m.Name))
}

// restoreFirstDisk cuts the power, and reverts the oldest machine to an image from before the others joined.
func restoreFirstDisk(w *world) {
	m := w.east.machines[0]
	w.powerOff(w.east.machines...)
	m.Host.RestoreDisk(m.firstDisk)
	for _, m := range w.east.machines {
		w.start(m)
	}
}

// fillDisk runs commands that write to a full disk, and then reboots with it.
func fillDisk(w *world) {
	m := w.anyMachine()
	free := m.Host.FillDisk()
	defer free()
	w.awaitConditions(m.others()[0], "DiskSpace "+m.Name)
	w.try(m, "server renew")
	w.execute(m, "server restart", cutOffPatience, syscall.SIGINT)
	w.awaitWrites(50)
	w.powerOff(m)
	w.start(m)
	w.awaitWrites(50)
}

// loseBucket cuts the east off from its own bucket.
func loseBucket(w *world) {
	for _, m := range w.east.machines {
		w.network.Cut(m.Host.Address, w.east.s3Address)
	}
	m := w.anyMachine()
	w.awaitConditions(m, "BucketUnreachable "+m.Name, "SealingStalled shop")
	w.awaitWrites(20)
}

// changeAddresses reboots some or all machines of the east, and perhaps the west's only one, at new addresses.
func changeAddresses(w *world) {
	all := w.allMachines()
	w.rand.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	moved := all[:1+w.rand.IntN(len(all))]
	w.powerOff(moved...)
	for _, m := range moved {
		m.Host.ChangeAddress()
		w.start(m)
	}
}
