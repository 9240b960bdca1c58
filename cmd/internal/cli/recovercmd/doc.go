// Package recovercmd implements `redoubt recover`, which rebuilds a cluster's state in etcd from object storage.
// Package internal/app/recovery does the work, and internal/app/recovery/recoverall that of --all.
package recovercmd
