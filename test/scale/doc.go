// Package scale measures how the cost of a shard or a cluster depends on their number, with real nodes and a real
// control plane under virtual time. It has only tests. These give the results on the sizing page:
//
//	REDOUBT_TEST_TIER=thresholds go test -v -timeout 1h -run 'TestCostOfA(Shard|Cluster)$' ./test/scale -shards 100 -clusters 200
//
// The network has no jitter. A node publishes changes of its round-trip time to etcd, and those random events would
// dominate the few that an idle cluster causes.
package scale
