// Package etcdstate reads the state of an installation's etcd while some of its members may be silent or lost.
//
// Every request has a time limit, and a failure is a result: no quorum, no transitions, or a [Loss]. Package roster
// has the keys and the decisions. The supervisor, its watchers and the operator's commands all read through here, and
// so agree on what counts as a lost quorum.
package etcdstate
