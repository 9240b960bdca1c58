// Package resource builds `ls`, `show`, `create`, `update` and `delete` for a [Kind] of the control plane's resources.
// A command that changes a resource first prints the effects that the control plane predicts.
package resource
