// Package scale measures how the cost of a shard depends on the number of shards, with real nodes under virtual
// time. It has only tests. This one gives the figures of the sizing page:
//
//	go test -v -run TestCostOfAShard ./internal/test/scale -shards 100
package scale
