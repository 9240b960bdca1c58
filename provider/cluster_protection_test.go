package provider

import "testing"

func TestDeletionProtection(t *testing.T) {
	t.Parallel()
	c := startControl(t)
	w := c.newWorkspace(t, cluster("deletion_protection = true"))
	refused := func(want string, args ...string) {
		t.Helper()
		if out, code := w.start(append(args, "-no-color")...).end(); code != 1 || !words(want).MatchString(out) {
			t.Fatalf("terraform %v: exit code %d, want %q\n%s", args, code, want, out)
		}
	}
	w.apply()
	w.configure(cluster(`description = "without the argument"`))
	w.apply()
	refused("would delete cluster main", "plan", "-destroy")
	refused("has deletion protection", "apply", "-auto-approve", "-replace=redoubt_cluster.main")
	w.configure(cluster("port = 7000\nprevent_data_loss = false\ndeletion_protection = false"))
	refused("would replace cluster main", "plan")

	w.configure(cluster("deletion_protection = false"))
	w.apply()
	w.empty()
	w.must("destroy", "-auto-approve", "-no-color")
}
