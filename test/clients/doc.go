// Package clients proves docs/reference/connections.md with the client libraries that applications use.
//
// Each application is a process of its own with one library, its default settings and four
// workers: redis-py (redispy.py), ioredis and node-redis (ioredis.js, noderedis.js) and go-redis
// (this package's test program, started once more). A worker counts at a key of its own and reads
// it again, and writes a line of JSON for each answer and each error. The test hands the
// shard over, kills its primary and loses a whole host meanwhile, and judges the lines (record.go).
//
// Frameworks have programs of their own: those with job queues (jobs/, jobs_test.go) add jobs and work them off
// while primaries are killed, and through 20 planned failovers with default settings (planned_test.go).
// Others (frameworks/, frameworks_test.go) check by themselves what they need.
// The libraries that need JSON and search have their own npm package (search/, search_test.go).
// The programs with libraries from PyPI and Maven Central (python/, java/, languages_test.go) have workers that count too.
//
// sharded_test.go proves docs/operating/cluster-mode.md: the cluster clients of those libraries, of rueidis and of
// Valkey GLIDE, and BullMQ, go through resharding and planned failovers on `redoubt dev`.
// sidecar_shards_test.go takes cluster clients behind a sidecar through crashes too.
//
// `make crashes` runs exactly_once_test.go and sessions_test.go at length, and `make failover` measures failover times (failover_test.go).
package clients
