package operator

import "strings"

// tryDryRuns tries changes that would take the application down.
func tryDryRuns(w *world) {
	m := w.anyMachine()
	for _, c := range [][2]string{
		{"cluster update shop --node-memory 64MiB", "planned failover"},
		{"cluster update --cluster shop --set log-retention=0", "cannot be undone"},
		{"acl update shop --remove-user shop", "User shop is removed"},
		{"user update shop --access-string off", "turned off"},
		{"cluster delete shop --skip-final-snapshot", "without a final snapshot"},
	} {
		line := c[0] + " --dry-run"
		w.checkRefusal(m, line, func() result {
			out := w.do(m, "%s", line)
			if !strings.Contains(out, c[1]) {
				w.Fatalf("%s$ redoubt %s does not say %q:\n%s", m.Name, line, c[1], out)
			}
			return result{out: out, code: 1} // like a refused command, it must change nothing
		})
	}
	w.refused(m, "cluster update shop --node-memory 20TiB --dry-run", "node_memory")
	w.awaitWrites(5)
}

// addApplicationUser changes the ACL that the application uses, and undoes that.
func addApplicationUser(w *world) {
	m, name := w.anyMachine(), w.newName("member")
	w.refused(m, "user create "+name+" --cluster shpo --access-string on", "not found")
	w.refused(m, "user create "+name+" --cluster shop --access-string +nonsense", "access_string")
	w.refused(m, "acl update shop --add-user "+name, name)
	w.refused(m, "acl update shop --remove-user shpo", "not found")
	w.do(m, "user create %s --cluster shop --access-string on", name)
	w.do(m, "acl update shop --remove-user %s", name)
	w.do(m, "acl update shop --add-user %s", name)
	w.awaitWrites(5)
	w.do(m, "acl update shop --remove-user %s", name)
	w.do(m, "user delete %s", name)
}
