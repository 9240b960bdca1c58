// Package control documents the control plane, which creates and manages clusters. The folder has the API, the
// reconciler, the agent and the rules of health. README.md describes how they work together. The main packages are:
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
//	health     derives conditions from the reports of machines and nodes
//
// # Keys in etcd
//
// The control plane's own keys are under /redoubt-control/. It also reads each cluster's keys under
// /redoubt/<cluster>/, and writes the users, ACLs and parameters there that managed nodes watch. Package etcdkeys
// lists both, and package etcdauth defines the permissions on them.
package control
