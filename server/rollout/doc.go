// Package rollout brings the clusters to the version that the servers run.
//
// Each machine keeps the programs that its nodes run with ([Engines]). The [Upgrader] on etcd's leader upgrades one
// cluster at a time, and only once all machines run the new version. It waits while an upgraded cluster is unhealthy,
// and stops after a rollback. That decision is the pure function nextUpgrade.
package rollout
