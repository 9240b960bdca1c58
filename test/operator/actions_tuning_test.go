package operator

import "fmt"

// tuneCluster overrides a setting of the machines' files for shop, and takes that back.
func tuneCluster(w *world) {
	m := w.anyMachine()
	w.refused(m, "cluster update shop --set segment-age=1", "a duration")
	w.refused(m, "cluster update shop --set head-limit=100kb", "could not start")
	w.refused(m, "cluster update shop --set enable-debug-command=yes", "cannot be set")
	w.refused(m, "cluster update shop --unset segment-ag", "did you mean")
	w.planned(m, "cluster update shop --set segment-age=900ms --wait")
	w.find(`segment-age +(900ms) +cluster`, w.plainly(m, "settings shop"))
	w.planned(m, "cluster update shop --unset segment-age --wait")
	w.find(`segment-age +\S+ +(machine)`, w.plainly(m, "settings shop"))
}

// tuneInstallation does the same for all clusters, and adds and removes a mirror store.
func tuneInstallation(w *world) {
	m, s3 := w.anyMachine(), w.west.s3
	store := func(name, url string) string {
		return fmt.Sprintf("server set --mirror-store %s=%s?endpoint=%s&path-style", name, url, s3.Endpoint)
	}
	w.refused(m, "server set --head-limit 100kb", "could not start")
	w.refused(m, "server set --audit-log /missing/audit.log", "no such file")
	w.refused(m, store("spare", "s3://missing/prod"), "cannot use mirror store")
	w.refused(m, store("other", s3.URL("mistyped")), "none of its data")
	w.do(m, "%s --segment-age 900ms", store("spare", s3.URL("spare")))
	w.find(`segment-age +(900ms) +installation`, w.plainly(m, "settings shop"))
	w.do(m, "server set --mirror-store spare= --segment-age=")
	w.find(`segment-age +\S+ +(machine)`, w.plainly(m, "settings shop"))
}
