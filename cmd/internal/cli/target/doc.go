// Package target selects and opens the cluster and shard that an operator command works on: a running `redoubt dev`,
// a cluster's etcd and object storage, or a control plane. A command calls [AddFlags] after adding its own flags, and
// gets a [Session] from [Run], which closes it and audits changes. A session with etcd checks that the cluster owns
// its prefix before it deletes objects or publishes a snapshot.
package target
