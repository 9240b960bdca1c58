// Package gigabytes is `make scale`. It measures the jobs that handle a whole dataset, such as snapshots, restores and
// imports, at several sizes. It has only tests.
//
//	go test -v -timeout 0 -run TestJobsAtScale ./test/gigabytes -sizes 400MB,4GB [-steps undo,seed-rdb] [-program PATH]
//
// Each size gets a new installation of three `redoubt server`s, and two more for a standby. A server has the memory that
// docs/operating/sizing.md gives it, and its own disk of 125 MB/s (cluster.Hardware). The data is in the cluster shop.
// An application makes small writes to it, and to a small cluster on the same servers.
//
// A step runs one job, and compares the resulting data with the original by a digest that clients compute. The test
// continues after a failed step, and ends with a table. It fails if a job:
//
//   - fails, or gives different data
//   - takes more memory than jobAllowance plus four times the largest value, or has a process killed for memory
//   - causes a failover of a cluster or of etcd, or delays a small write by more than writeLimit
//   - takes over twice as long per byte as at the next smaller size
//
// Memory is anonymous resident memory, sampled on every server. A job's memory is that of its commands and child
// processes, plus what the server's own processes have grown by since they were idle. Nodes and etcd count separately.
// A control plane that one job has left large is restarted before the next.
//
// All processes share the machine's CPUs, and the disks' images share its disk with the buckets. So run it on an idle
// machine. To add a job, write a step that calls measure, and list it in steps_test.go.
package gigabytes
