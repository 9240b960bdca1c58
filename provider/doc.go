// Package provider implements the Terraform provider. It exposes a control plane's clusters, users, ACLs,
// parameter groups and snapshots as resources and data sources, using package control/client. Names and
// schemas follow the AWS provider's aws_memorydb_*.
//
// # Updates
//
// Package control/spec decides what is valid and what can change in place. The provider calls it at plan time
// with the values known by then, and reports each problem at its attribute.
//
// An update applies the difference between state and plan to the control plane's current resource (merge.go).
// Concurrent changes to other fields are kept, and one to the same field is an error. The provider sends the
// update in any state of the cluster, where it queues after earlier ones, and waits for it.
//
// # Desired and observed values
//
// The state of an optional argument is the value that the control plane stores: the requested one, or one
// that was chosen once. Computed-only attributes hold observed values, which can change by themselves and
// which no plan compares. Only port is both, because configurations read from it where clients connect. So
// port.go distinguishes a requested port from an observed one.
//
// # Interrupted applies
//
// A resource enters the state as soon as the control plane has it. If a signal or a timeout ends the wait for
// it, the operation is recorded alongside the state, and the next plan has an update that resumes the wait.
// The resource is not tainted, so it is not replaced. A cluster whose update has failed or is blocked
// gets such an update too, until it has reached its spec.
//
// If the provider is killed before it responds, the next apply finds that the resource exists. It adopts the
// resource if it is exactly the planned one, has never been changed, and was created with the same token
// within a day.
//
// # Secrets
//
// Passwords are write-only arguments, which Terraform stores neither in plans nor in the state. The token
// never appears in logs or in the state.
package provider
