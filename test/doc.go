// Package test has what Redoubt is tested with, and nothing of the product, which
// never imports it. Tests of a single package stand beside that package.
//
//	testenv      starts real servers and brings the tools that tests need
//	stores       etcd clusters and the S3 server, with their clients
//	cluster      starts nodes, agents, control planes, devs, servers and regions
//	suite        runs the checks and tests of `make test`, `make ci` and `make test-all`
//	typecheck    type-checks the source for other platforms
//	fused        finds fused multiply-adds in the arm64 build, `make test-arm64`
//	logtest      a log on real storage that a test writes entry by entry
//	clocktest    a wall clock that a test steps, and its witnesses
//	ledger       a writer that checks that no acknowledged write is lost
//	runbooks     follows the runbook of a health condition that a test has caused
//	luagen       generates Lua programs, to compare scripts with Redis
//	sim          a whole shard under virtual time, with in-memory etcd, S3 and network
//	placement    tests that the primary stays near etcd's leader, in that simulation
//	scale        measures the cost of a shard among many, in that simulation
//	gigabytes    measures snapshots, restores, imports and other jobs on limited servers, `make scale`
//	pages        runs the commands of the README and the getting-started pages
//	integration  tests of whole clusters, by what their users see
//	regions      a primary region and its standby: switchovers, partitions and promotions
//	clients      applications with the usual client libraries, through hand-overs and deaths
//	frameworks   the own tests of frameworks for jobs, `make frameworks`
//	faults       the fault campaign, `make faults`; in hostile the one with bad input
//	golden       data and programs of each release, which must go on working
//	compat       Redis's own tests against Redoubt, `make compat`
//	bench        the benchmark, `make bench`
//	s3servers    MinIO, SeaweedFS and Garage, `make stores`
//	awsstub      the schema of Terraform's AWS provider, for the tests of terraform/
package test
