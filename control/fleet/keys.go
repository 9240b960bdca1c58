package fleet

import "github.com/redoubtdb/redoubt/internal/etcd/etcdkeys"

// Keys in etcd; see package etcdkeys.
const (
	hostsPrefix    = etcdkeys.ControlHosts
	drainingPrefix = etcdkeys.ControlDraining
	unfitPrefix    = etcdkeys.ControlUnfit
	assignedPrefix = etcdkeys.ControlAssigned
	statusPrefix   = etcdkeys.ControlStatus

	endpointsPrefix = etcdkeys.ControlEndpoints
	preflightPrefix = etcdkeys.ControlPreflight
)

func hostKey(host string) string           { return hostsPrefix + host }
func drainingKey(host string) string       { return drainingPrefix + host }
func unfitKey(host string) string          { return unfitPrefix + host }
func assignedTo(host string) string        { return assignedPrefix + host + "/" }
func assignedKey(host, node string) string { return assignedTo(host) + node }
func statusOf(host string) string          { return statusPrefix + host + "/" }
func statusKey(host, node string) string   { return statusOf(host) + node }
func preflightsOf(host string) string      { return preflightPrefix + host + "/" }
