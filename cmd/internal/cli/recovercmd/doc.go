// Package recovercmd implements `redoubt recover`, which rebuilds a cluster's state in etcd from object storage.
// Package internal/jobs/recovery does the work, and internal/control/recoverall that of --all.
package recovercmd
