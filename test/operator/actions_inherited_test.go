package operator

import "github.com/redoubtdb/redoubt/control/spec"

// revokeInherited removes a user and a parameter in the west, which only the east has resources for. After the switch
// back, the east restores the user.
func revokeInherited(w *world) {
	east, west, name := w.anyMachine(), w.west.reachable(), w.newName("guest")
	w.plainly(east, "user create %s --cluster shop --access-string on", name)
	w.plainly(east, "cluster update shop --set slowlog-max-len=77 --wait")
	west.AwaitOutput("acl show inherited", name)
	w.refused(west, "acl update inherited --remove-user "+name, "primary region")
	w.plainly(west, "standby detach --cluster shop --dry-run")
	w.plainly(east, "switchover --cluster shop --if-generation %d", w.awaitRole(w.east, spec.RolePrimary))
	w.awaitRole(w.west, spec.RolePrimary)

	w.refused(west, "acl update inherited --remove-user shpo", "not found")
	w.plainly(west, "acl update inherited --remove-user %s", name)
	w.do(west, "cluster update shop --unset slowlog-max-len --wait")
	east.AwaitOutput("cluster show shop", name+` \(removed\)`)
	w.switchBack()

	w.do(east, "acl update shop --add-user %s", name)
	west.AwaitOutput("acl show inherited", name)
	w.plainly(east, "acl update shop --remove-user %s", name)
	w.plainly(east, "user delete %s", name)
	w.plainly(east, "cluster update shop --unset slowlog-max-len --wait")
}
