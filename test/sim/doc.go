// Package sim runs a whole shard of real nodes in one process, under the virtual time of testing/synctest.
// etcd, S3 and the network are in memory (packages memetcd, mems3 and memnet), and package fabric injects
// faults between them. Waiting costs nothing, so an outage of minutes takes a fraction of a second, and a
// busy machine cannot make a deadline expire.
//
// # Scenario tests
//
// Call [Start] inside bubble.Test. Kill, stop or pause its [Node]s, add rules to its Fabric, stop or
// restore its Etcd, and use time.Sleep to let time pass. Tests inside package node use package world.
//
// # The simulation
//
// TestSimulation runs rounds. A round's seed determines its workloads, whether the log is encrypted, and a
// sequence of faults with their targets and durations: crashes, pauses, partitions, lost and late messages,
// planned failovers, outages of etcd and S3, and a restore of etcd from a backup. Sealing, snapshots and
// clean-up run meanwhile. After each fault the shard must recover within a minute and acknowledge 100
// writes. The checkers are those of the fault campaign, packages workload and audit.
//
//	go test -v -run TestSimulation ./test/sim                 # logs failovers per CPU minute
//	REDOUBT_TEST_SEED=1000 REDOUBT_TEST_ROUNDS=500 go test -timeout 0 -run TestSimulation ./test/sim
//	go test -tags broken -run TestBroken ./test/sim           # can the checks fail?
//
// The seed does not determine the goroutine schedule, so a failure may take several runs to repeat. A
// failed round therefore prints its seed, the end of its log and of its history, and where the rest is.
//
// TestEveryVariantIsStaged requires a deterministic test for every variant of package broken, and
// TestBrokenVariantsAreFound runs those that need whole nodes. Only `make test-all` searches for them with random faults.
// TestBrokenResumptionsAreFound covers those of resumable connections, with one scenario each.
//
// # Logins and sizes
//
// Four rounds in five run as an installation does: clients log in as a managed user, and the default user is off.
// In each standalone round, forwarded clients also pop, push and pipeline values through a crash, with sizes on either
// side of a documented limit (limits.go). Within the limits of resumption, a closed connection is a violation.
// TestSizesAroundEachLimit runs all of those sizes through each kind of interruption.
//
// # Sharded rounds
//
// TestShardedSimulation starts with three shards, and package resharder keeps slots moving between two to four.
// Each fault hits one shard, most of them the source or the target of a move that has just reached a phase. Clients
// follow MOVED. The logs of all shards are compared after each fault, and at the end the resharding must finish
// with every slot and key on one shard. TestBrokenMigrationsAreFound covers the variants of the migration.
//
// # Tiny budgets
//
// TestSimulationWithTinyBudgets and its sharded twin run shorter rounds in which maxmemory-clients is 256 KiB, and
// workload.Jobs keeps it full (budgets.go). Clients must have waited, none may be evicted unless a fault stalls it,
// and every job that was pushed must be delivered or queued. There, a pop whose connection a fault has closed excuses one job.
// TestBusyQueueLosesNoJobInFailovers excuses none, because its forwarding node survives.
//
// # Waits
//
// A command that waits at a gate is served after a bounded number of others, never runs once its client is known to
// have left, and gets a reply that is right for the moment at which it runs. workload.Jobs checks that under random
// faults. In addition, gates_test.go has a way to close each gate, and these tests run at all of them:
//
//   - TestWaitingCommandsRunInOrder lines up pops at the closed gate.
//   - TestBusyGatesServeEveryClient keeps one or several gates busy, and bounds the wait of each kind of client.
//   - TestAbandonedCommandsDoNotRun closes waiting clients, both direct and forwarded ones.
//   - TestWaitingChangesNoReply holds each blocking pop beyond its timeout, on keys with and without elements.
//
// A scenario fails if total_client_waits does not show that its commands have waited. TestBrokenWaitsAreFound runs
// the scenarios with the variant of each property. A new gate needs an entry in gates and in rushes.
//
// # The model test
//
// TestOperationsEqualModel mixes a client's commands with reshardings, snapshots, restores, recoveries and failovers.
// After each operation, all values and all state outside keys must equal those of a standalone node that has run only
// the commands. It has one client, and no command is in flight during a crash: the rounds above cover that.
//
// # What it does not cover
//
// The campaign with real processes (test/faults) remains the check for these:
//
//   - etcd's members, gRPC, the choice of a member and hedged renewals; etcd's quota
//   - event loops, TLS for clients, and the child process that makes automatic snapshots
//   - pauses between two instructions, and clock drift: a paused node's timers still fire, and all
//     leases share one clock, which Node.ShiftClock does not affect
//   - anything that depends on how long a computation takes, such as slow scripts
//   - `redoubt recover` under load: after a restore, the newest state of etcd always comes back
//
// A goroutine that waits for a sync.Mutex keeps virtual time from advancing. If code holds a mutex while it
// waits for a timer or a message, a test here hangs, and the stacks at its timeout show where. Nor does time
// advance during a computation, so only the test's timeout bounds porcupine's search.
package sim
