// Package control documents the control plane, which creates and manages clusters. The code is in its
// subpackages:
//
//	spec       desired state of clusters, users, ACLs, parameter groups and snapshots,
//	           with defaults and validation; no I/O
//	fleet      hosts, node assignments and node status in etcd: the only interface
//	           between agents and the control plane
//	placement  chooses a host for a node; no I/O
//	reconcile  computes the next actions from desired and observed state, and executes them
//	backup     long jobs outside the nodes: initializing shards, snapshots, deleting data;
//	           also reads clusters' data for the API
//	certs      node certificates, from one certificate authority per cluster
//	store      versioned resources, operations and events in etcd
//	token      bearer tokens in etcd
//	agent      the process on each host that runs its assigned nodes
//	relay      the process on each host that serves the clusters' endpoints
//	api        the HTTP/JSON API over the store, with bearer tokens
//	wire       the API's JSON types
//	client     the Go client, used by the CLI and the Terraform provider
//	plane      one control plane process: the API, and the reconciler while it is elected
//
// # Keys in etcd
//
// Each cluster has its own keys under /redoubt/<cluster>/ (package etcdfence). The control plane reads those,
// and writes the users, ACLs and parameters there that managed nodes watch, and `inherited` (reconcile.Inheritance). Its own keys are under
// /redoubt-control/:
//
//	hosts/<host>                 fleet.Host, under the agent's lease
//	draining/<host>              present while the host is drained
//	unfit/<host>                 fleet.Unfitness, written by the host's server
//	assigned/<host>/<node>       fleet.Assignment, written by the control plane
//	status/<host>/<node>         fleet.Status, written by the agent
//	preflight/<host>/<id>        fleet.Preflight and then its result, under the caller's lease
//	endpoints/<cluster>          fleet.Endpoint: the cluster's ports on every host
//	leader/<lease>               candidates for reconciler; the oldest is elected
//	restorers/<lease>            candidates that support restore_from; the value lists other features
//	clusters/<name>              one resource per key: spec, version, status
//	users/, issuers/, acls/, parameter-groups/, snapshots/<name>
//	imports/<cluster>            its live import, with the source's credentials
//	restores/<cluster>           its latest live restore
//	operations/<id>, events/<id>, tokens/<id>
//	unannounced-tokens/<id>      a --bootstrap token, until it is in the audit log
//	deletions/<cluster>/...      objects that are being deleted (package backup)
//	tasks/, claims/, last-task   snapshots that other control planes run (package control/internal/spread)
//	founding                     store.Founding: the defaults that the installation began with
//	state                        the record of the copy in object storage (package internal/control/controlstate)
//	findings/<name>              what the leader has found wrong (package internal/health)
//	ca/<cluster>                 the certificate authority of a cluster with TLS
//
// Package internal/etcd/etcdauth defines the permissions on these keys.
package control
