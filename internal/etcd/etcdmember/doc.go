// Package etcdmember keeps an etcd client connected while etcd's members are replaced.
//
// A client from [Follow] reads the member list every second, linearizably, and uses one URL of each voting member.
// It stores them in the members file, which takes precedence over the configured URLs (the seeds) at the next start:
//
//	{"version":1,"endpoints":["https://10.0.1.5:2379","https://10.0.2.5:2379"]}
//
// All processes of a machine may share the file. While the members in use do not answer, the client asks those that
// the file lists by then, and the seeds, over separate connections. Once it has reached a cluster, only the file can
// lead it to another: a seed's address may have been reused.
//
// While another process calls [Confirm] every second, and the file has the URLs in use, a client makes no requests.
package etcdmember
