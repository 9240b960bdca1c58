// Package faultpairs runs the decisions of `redoubt server` together, through every single fault and every pair.
//
// It is a model of facts, not a simulation of processes. It derives what each machine would see, calls the real
// decision, applies its actions, and repeats until nothing changes. It then asks whether the application can write,
// whether it would survive the loss of another machine, and whether health says so.
//
//	world_test.go      the machines and their faults, and what etcd, agents and nodes do by themselves
//	facts_test.go      what each machine sees
//	decisions_test.go  the calls of roster, reconcile, rolemove and relayguard, and their effects
//	verdict_test.go    what counts as a failure
//	pairs_test.go      the enumeration, and its comparison with testdata/known.txt
//
// The model decides nothing that a server or a control plane decides. If a loop gains a decision, make that a pure
// function and call it here.
package faultpairs
