// Package operator is a seeded campaign of operator actions and mistakes. It runs three `redoubt server`s (east) and a
// standby region (west) on a private network, while a client writes through every machine. It checks that:
//
//	writes    every acknowledged write is present, or a command that had permission reported its loss
//	refusals  a command that fails has changed nothing; not checked after an interruption
//	backups   every backup that is listed as available restores, with all earlier writes
//	health    following the printed advice returns both regions to health, and continuous scrubbing finds no damage
//	faults    a lasting fault shows as a health condition within a minute, and clears afterwards
//	memory    continuous verification completes rounds, and raises no alarm
//
// A step is an action with an optional modifier, such as backups or backups+interrupted. The seed determines the
// steps and their random choices, but not their timing.
//
//	go test -v -timeout 0 -run TestCampaign ./internal/test/operator [-duration 30m] [-steps a,b+twice] [-program PATH]
//
// REDOUBT_TEST_SEED sets the seed. To add a command, classify it in Commands, and run it in an action of the table in
// plan_test.go.
package operator
