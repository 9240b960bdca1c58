// Package connect turns connection flags into clients of etcd and object storage, and loads the master keys. Servers
// and operator commands share it, so they accept the same flags. Callers close the clients that they open.
package connect
