package operator

// deferRestarts changes a shared setting while a voter is down, finishes the change after its return, and undoes it.
func deferRestarts(w *world) {
	down := w.anyMachine()
	m := pick(w.rand, down.others())
	w.powerOff(down)
	w.awaitConditions(m, "MachineDown "+down.Name)
	w.refused(m, "server set --head-limit 100kb", "could not start")
	w.find(`(restarts are deferred)`, w.plainly(m, "server set --segment-age 900ms"))
	w.awaitConditions(m, "ChangeUnfinished")
	w.awaitWrites(50)
	w.start(down)
	w.do(m, "server apply")
	w.find(`segment-age +(900ms) +installation`, w.plainly(m, "settings shop"))
	w.do(m, "server set --segment-age=")
}
