// Package operator has the operator's commands on an installation of servers, as the methods of [Installation].
//
// They run in the command's process, with the credentials of the local server. They reach the servers only through
// etcd and the peer API, so they work with a supervisor of another version. A command checks everything before it
// writes, and can be repeated after an interruption. A roster.Refusal means that a retry would not help.
package operator
