// Package recovercmd implements `redoubt recover`, which rebuilds a cluster's state in etcd from object storage.
// Package jobs/recovery does the work, and control/recoverall that of --all.
package recovercmd
