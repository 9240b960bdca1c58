// Package setup makes a machine a server: it founds, rebuilds or joins an installation, and saves the directory that
// the supervisor then runs from.
//
// [Run] can be repeated after a crash at any point, because it saves the machine's ID first and its state last. It
// founds an etcd only after a conditional write to the bucket, and leaves no process running.
// [StartCheck.Rehearse] makes the same checks without their effects, next to a running server.
package setup
