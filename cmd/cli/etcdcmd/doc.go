// Package etcdcmd implements `redoubt etcd`, which manages the registry of etcd clusters, either through the control
// plane or directly in the main etcd.
package etcdcmd
