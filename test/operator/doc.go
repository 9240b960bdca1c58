// Package operator is a seeded campaign of operator actions and mistakes. It runs three `redoubt server`s (east) and a
// standby region (west) on a private network, while a client writes through every machine. It checks that:
//
//	writes    every acknowledged write is present, or a command that had permission reported its loss
//	refusals  a command that fails has changed nothing; not checked after an interruption
//	backups   every backup that is listed as available restores, with all earlier writes
//	health    following the printed advice returns both regions to health, and continuous scrubbing finds no damage
//	faults    a lasting fault shows as a health condition within a minute, and clears afterwards
//	clients   health is critical and names the cause if new clients cannot write for 30 s, and names a machine whose
//	          endpoint fails; planned restarts and resizes raise nothing
//	moves     a client behind a sidecar writes while one machine is half-broken; overload moves no role
//	memory    continuous verification completes rounds, and raises no alarm
//
// A step is an action with an optional modifier, such as backups or backups+interrupted. The seed determines the
// steps and their random choices, but not their timing.
//
//	go test -v -timeout 0 -run TestCampaign ./test/operator [-duration 30m] [-steps a,b+twice] [-program PATH]
//
// REDOUBT_TEST_SEED sets the seed. To add a command, classify it in Commands, and run it in an action of the table in
// plan_test.go.
//
// The check of clients runs through every action. It is a pure function of the clients' results and the reports of
// health (verdict_test.go). To add a fault, write an action that causes it, calls awaitOutage and follows the runbook,
// as in actions_outages_test.go. List the action in outageSteps, and a new error or code in causes.
package operator
