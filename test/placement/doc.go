// Package placement tests that the primary stays near etcd's leader, with real nodes in virtual time.
package placement
