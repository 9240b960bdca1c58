// Package store keeps resources, operations and events in etcd.
//
// # Keys, below /redoubt-control/
//
//	clusters/, users/, acls/, parameter-groups/, snapshots/<name>   wire.Resource as JSON
//	issuers/<name>                                                  the same
//	operations/<id>                                                 wire.Operation as JSON
//	events/<id>                                                     wire.Event as JSON
//	imports/<cluster>                                               Import as JSON
//	pins/<cluster>                                                  written only by earlier releases (pins.go)
//	founding                                                        Founding as JSON
//
// The IDs of operations and events are version 7 UUIDs, which sort by time.
//
// # Changes
//
// A change is one transaction. It checks that the resource is unchanged since it was read, that the resources
// it refers to still exist, and that nothing refers to a resource being deleted. It then writes the resource,
// its operation and its event. If the check fails, everything is read and validated again. A version given by
// the caller is compared with the one read, so a change based on an older version is never applied.
//
// For users, issuers, ACLs and parameter groups, that transaction completes the operation, and nodes pick up the
// change afterwards. A change to a cluster or snapshot is a pending operation, which the reconciler
// completes. A deleted cluster or snapshot is marked, and stays until the reconciler has removed what belongs
// to it.
//
// The default user, the ACL "open-access" and the parameter group "default" always exist, and cannot be
// changed or deleted.
//
// # The reconciler
//
// Only the reconciler writes a status, and this package does not interpret it. Each of its writes carries a
// Fence, its election key, so a deposed reconciler can change nothing.
package store
