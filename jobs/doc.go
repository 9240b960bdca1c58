// Package jobs documents the folder with the work that an operator starts on a cluster. A job runs outside the nodes,
// in a command or in the control plane, and knows neither. README.md describes the larger ones.
//
//	admin       status, planned failovers, repairs and upgrades
//	changes     change data capture
//	importer    live import from Redis
//	exporter    live export to Redis
//	restore     live restore of selected keys
//	recovery    recovery of a shard whose etcd is lost
//	reshard     plans and requests slot moves
//	switchover  mirrors a cluster, and changes the roles in a pair of regions
//	childexit   how a job in a child process reports its outcome
package jobs
