// Package target selects and opens the cluster and shard that an operator command works on: a running `redoubt dev`,
// a cluster's etcd and object storage, or a control plane. A command calls [AddFlags] after adding its own flags, and
// gets a [Session] from [Run], which closes it and audits changes. A session with etcd checks that the cluster owns
// its prefix before it deletes objects or publishes a snapshot.
//
// A [Verb] serves managed clusters and others with one command. Only this package chooses its route:
//
//	--etcd and --store, or a dev   direct
//	--cluster and a token          the API
//	--cluster on a server          the API for what the control plane owns or alone can do; otherwise direct
//
// So a failover or a promotion on a server does not depend on the control plane.
package target
