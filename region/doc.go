// Package region documents the folder with the records and decisions of a pair of regions. The commands that act on
// them are in package jobs/switchover. README.md describes the protocol.
//
//	mirror      copies a cluster to a second bucket
//	bucketfeed  moves a standby's sealed pointer over the copied log
//	pairing     decides which region writes the log
//	writable    the health check by which a load balancer finds that region
package region
