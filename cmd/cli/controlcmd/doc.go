// Package controlcmd implements `redoubt control`. It assembles the control plane from its flags: the API, the
// reconciler, backups, certificates and mirrors. `redoubt server` uses it to read and check that child's settings.
package controlcmd
