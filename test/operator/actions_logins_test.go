package operator

// changeDefaultUser changes the user that a password alone means, and undoes that. The application sends its user name.
func changeDefaultUser(w *world) {
	m := w.anyMachine()
	w.refused(m, "cluster update shop --default-user shpo", "not in the cluster's ACL")
	w.refused(m, "cluster update shop --default-user default", "with a password")
	w.do(m, "cluster update shop --default-user= --wait")
	w.awaitWrites(5)
	w.do(m, "cluster update shop --default-user shop --wait")
	w.awaitWrites(5)
}
