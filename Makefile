# Everything a contributor runs; `make` alone lists it.
.DEFAULT_GOAL := help
.PHONY: help tools build check vulncheck test ci test-all test-changed stress thresholds quick soak leaks scale operator migration faults crashes failover pauses reconnects hostile compat frameworks fuzz bench performance kube aws stores dist test-dist test-hosts test-arm64 walk clean

# Options of the targets below.
N ?= $(if $(filter compat,$(MAKECMDGOALS)),1000,200)
TIME ?= 30s
KEYS ?= 5000000
SIZES ?= 400MB,4GB
ARGS ?=

# flag NAME,VARIABLE is -NAME with the variable's value, if it has one.
flag = $(if $($(2)),-$(1) $($(2)))

# These build as a release does; internal/sys/timerslack works only without cgo. As a prerequisite of ci,
# test inherits the settings, so that nothing is compiled twice and the build cache serves every clone.
build ci test-all test-changed stress thresholds bench performance faults crashes failover reconnects soak leaks scale operator migration aws stores test-dist: export CGO_ENABLED = 0
build ci test-all test-changed stress thresholds bench performance faults crashes failover reconnects soak leaks scale operator migration aws stores test-dist: export GOFLAGS += -trimpath

help: ## this list
	@awk -F ':.*## ' '/^[a-z-]+:.*## / { printf "  make %-12s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)

tools: ## install what make test-all needs (Debian packages, etcd, versitygw, linters, Terraform, Helm, other Redis versions)
	@scripts/bootstrap

build: ## build bin/redoubt
	go build -o bin/redoubt ./cmd/redoubt

check: tools ## format, go vet, staticcheck, types on other platforms, shellcheck, eslint, ruff, actionlint, govulncheck
	@scripts/check
	@scripts/vulncheck --if-reachable

vulncheck: ## govulncheck alone; fails if its database is unreachable
	@scripts/vulncheck

test: ## every package's quick tests, the simulation and a failover; needs Go, git and make, and installs the rest
	@scripts/test core

ci: test ## make test, then linters, the race detector, broken variants, Terraform, Helm, packages, browser and clients
	@scripts/test ci -after-core

test-all: ## make ci with every version, round and fault campaign; continues an interrupted run of the same tree (SHARD=1/3)
	@scripts/test all -resume $(call flag,shard,SHARD)

test-changed: ## the long tests of the features that a change touches (BASE=main; ARGS=-n lists them)
	@scripts/test changed $(call flag,base,BASE) $(ARGS)

stress: ## the tests that a change adds or edits, many times next to a CPU load (BASE=main ROUNDS=20 LOAD=threads ONLY=regexp; ARGS=-n lists them)
	@scripts/test stress $(call flag,base,BASE) $(call flag,rounds,ROUNDS) $(call flag,load,LOAD) $(if $(ONLY),-run '$(value ONLY)') $(ARGS)

quick: ## the tests that start no other program
	@scripts/test quick

soak: FIRST := $(or $(SEED),$(shell date +%s))
soak: tools ## with new seeds: the simulations, the tests of make test, N rounds of the kill and fault tests, and make operator (N=200 SEED=); DURATION=30m runs only the simulations
	@scripts/soak $(or $(DURATION),10m) $(FIRST)
	$(if $(DURATION),,REDOUBT_TEST_SEED=$(FIRST) RAPID_SEED=$(FIRST) scripts/test core)
	$(if $(DURATION),,REDOUBT_TEST_SEED=$(FIRST) REDOUBT_TEST_ROUNDS=$(N) go test -count=1 -p 1 -v -timeout 0 ./test/integration/...)
	$(if $(DURATION),,$(MAKE) operator SEED=$(FIRST))

leaks: tools ## steady load on three servers; fails if a process's memory or open files keep growing (DURATION=2h)
	go test -count=1 -v -timeout 0 -run TestNothingKeepsGrowing ./test/servers -soak $(or $(DURATION),2h)

scale: tools ## as root on an idle machine: time, memory and stalls of snapshots, restores, imports and other jobs (SIZES=400MB,4GB STEPS=undo,seed-rdb)
	go test -count=1 -v -timeout 0 -run TestJobsAtScale ./test/gigabytes -sizes $(SIZES) $(call flag,steps,STEPS)

operator: tools ## operator actions and mistakes on three servers and a standby (DURATION=30m SEED=1 STEPS=drill,backups+twice)
	REDOUBT_TEST_SEED=$(SEED) go test -count=1 -v -timeout 0 -run TestCampaign ./test/operator $(if $(STORES),-stores $(STORES)) $(if $(STEPS),-steps $(STEPS),-duration $(or $(DURATION),30m))

migration: tools ## import from a redis-server under writes, with kills on both sides, and switch (KEYS=5000000 ROUNDS=2 SEED=)
	REDOUBT_TEST_ROUNDS=$(or $(ROUNDS),2) REDOUBT_TEST_SEED=$(SEED) go test -count=1 -v -timeout 0 -run TestProof ./jobs/importer -keys $(KEYS)

faults: tools ## break a cluster in every way and judge what clients saw (DURATION=30m SEED=1 ROUNDS= LAPS= SCALE= THINK= ZONES=1ms SHARDS=3 ETCDS=2 ONLY= BARE=1 BROKEN=all)
	@go run ./test/faults $(call flag,duration,DURATION) $(call flag,seed,SEED) $(call flag,rounds,ROUNDS) $(call flag,laps,LAPS) \
		$(call flag,scale,SCALE) $(call flag,think,THINK) $(call flag,zones,ZONES) $(call flag,shards,SHARDS) $(call flag,etcds,ETCDS) $(call flag,only,ONLY) $(call flag,broken,BROKEN) $(if $(BARE),-bare) $(ARGS)

crashes: tools ## counters, job queues and caches behind a sidecar through crashes of the primary; lists repeated jobs (ROUNDS=100 ONLY=regexp)
	REDOUBT_TEST_ROUNDS=$(or $(ROUNDS),100) go test -count=1 -v -parallel 2 -timeout 0 -run 'TestCrashesAreInvisible.*($(ONLY))' ./test/clients -sidecar

failover: tools ## how long clients behind a relay wait when a process, a machine or a zone fails, then make pauses (ROUNDS=7)
	REDOUBT_TEST_ROUNDS=$(ROUNDS) go test -count=1 -v -timeout 0 -run TestFailoverTimes ./test/clients -failover
	$(MAKE) pauses

pauses: tools ## as root: how long a client behind a sidecar waits when one machine of three is half-broken (STEPS=hung-disk+on-leader)
	go test -count=1 -v -timeout 0 -run TestLongestPauses ./test/operator -pauses $(call flag,steps,STEPS)

reconnects: tools ## how long the programs of cluster connection --client wait when one machine of three loses power
	go test -count=1 -v -timeout 0 -run TestReconnectsBy ./test/servers -reconnects

hostile: tools ## attack a node with what no client should send (DURATION=5m SEED=1)
	@go run ./test/faults/hostile $(call flag,duration,DURATION) $(call flag,seed,SEED) $(ARGS)

compat: ## generated commands beside redis-server (N=1000 sequences), then Redis's own test suite (ONLY='unit/type/*' J=2 BASELINE=1 OUT=docs/reference/compatibility.md)
	@scripts/bootstrap compat
	REDOUBT_TEST_SEED=1000 REDOUBT_TEST_ROUNDS=$(N) go test -count=1 -run TestEqualsRedis -timeout 0 ./data/command
	@go run ./test/compat $(call flag,only,ONLY) $(call flag,j,J) $(call flag,out,OUT) $(if $(BASELINE),-baseline) $(ARGS)

frameworks: tools ## the own tests of asynq beside redis-server, in about seven minutes
	@go run ./test/frameworks

fuzz: ## every fuzz target for TIME each (TIME=30s)
	@scripts/fuzz $(TIME)

bench: tools build ## write latency across zones, and throughput against Redis and Valkey (ARGS="-ops zones"; go run ./test/bench -h); without ARGS, also make thresholds
	@go run ./test/bench $(ARGS)
	@$(if $(ARGS),,scripts/test thresholds >&2)

performance: tools build ## as root on an idle machine: measure and rewrite the results in performance.md and the README
	@go run ./test/bench -manual $(ARGS)

thresholds: ## check the thresholds on measured memory, CPU time and traffic; needs an idle machine
	@scripts/test thresholds

kube: ## as root: install, break, upgrade and reshard the Helm chart under three kubelets, with writers (STEPS=regexp)
	@scripts/kube

aws: ## plan, apply, upgrade and destroy the AWS examples with the real provider against moto; needs no account (ONLY=regexp)
	@scripts/bootstrap aws
	go test -tags aws -count=1 -v -parallel 3 -timeout 40m -exec '"$(CURDIR)/scripts/offline"' -run 'TestRealProvider.*$(ONLY)' ./terraform

store_pairs = s3,azblob azblob,gs gs,s3
store_steps = failover,backups,clean-up,point-in-time,switchover,settings,rebuild
stores: ## the object storage tests on MinIO, SeaweedFS and Ceph, and the refusal of Garage; operator campaigns on S3, Azure and Google (STORES=gs,s3 STEPS=)
	@scripts/bootstrap stores
	@go mod download
	go test -tags stores -count=1 -v -timeout 60m -exec '"$(CURDIR)/scripts/offline"' ./test/s3servers
	for pair in $(or $(STORES),$(store_pairs)); do \
		go test -count=1 -v -timeout 0 -run TestCampaign ./test/operator -stores $$pair -steps $(or $(STEPS),$(store_steps)) || exit; \
	done

dist: ## a release in dist/: programs, packages, image, provider (VERSION= PLATFORMS="linux/amd64 linux/arm64 darwin/arm64")
	@scripts/dist

test-dist: tools ## as root: install, upgrade and remove real releases on three machines with systemd, and run the image
	@scripts/bootstrap machine
	@scripts/machine prepare
	go test -count=1 -v -timeout 60m ./test/release -whole

test-hosts: tools ## as root: run the manual's runbooks on three servers in network namespaces, under load (SITES=regexp STEPS=regexp)
	@scripts/bootstrap machine
	@scripts/machine prepare
	@go mod download
	go test -count=1 -v -timeout 120m -exec 'unshare --net' ./test/release -run 'TestThreeHosts/($(SITES))/($(STEPS))' -hosts

test-arm64: ## core tests, golden data and failovers of the arm64 build under QEMU (ONLY="fused core golden failover")
	@scripts/bootstrap arm64
	@scripts/arm64 $(ONLY)

walk: ## as root, after make dist: type docs/operating/install.md on a fresh machine
	@scripts/bootstrap machine
	@scripts/walk

clean: ## remove what was built; tools stay
	rm -rf bin dist
	go clean -testcache
