// Package testenv starts real servers for tests and for the bench program:
// redis-server, the redoubt binary itself and whatever else is a process of its own
// on free ports of 127.0.0.1, and a TCP proxy that breaks links on request. Package
// stores has etcd and the S3 server.
//
// Every function takes a TB, which *testing.T satisfies. What is started is
// killed and waited for by the test's Cleanup; should the test process itself
// die first, Linux kills the children with it. Each process writes its output
// to a file in the test's TempDir, and the end of it goes to the test's log when
// the test fails.
//
// A tool that is not there fails the test and says how to get it. No test is
// ever skipped for a missing tool. With go test -short (`make quick`) every test that
// starts a program by this package is left out, whether the tool is there or not; one that
// starts a program otherwise says NeedsPrograms. `make test` starts programs despite -short,
// and leaves out the tests that are Extended. `make ci` leaves out only the Exhaustive ones,
// and plain go test runs them all.
//
// Functions that can fail the test must be called from the test's own
// goroutine, as testing.TB's FailNow demands. A program that is no test passes a
// Program, whose Catch does that for any goroutine. Functions that return an error
// (Await, Run, Process.Revive, stores.Etcd.FindLeader and the like) fail nothing.
package testenv
