// Package apicmd implements the commands for the control plane's resources: `redoubt cluster`, `user`, `acl`,
// `parameter-group`, `host`, `operation`, `event` and `token`. They use only the API, except to bootstrap a token in
// etcd.
package apicmd
