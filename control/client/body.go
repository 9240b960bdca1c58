package client

import "github.com/redoubtdb/redoubt/control/spec"

// clusterBody always has encrypt_snapshots, which a spec.Cluster omits when it is false. Every version of the API
// takes null for the default.
type clusterBody struct {
	spec.Cluster
	EncryptSnapshots *bool `json:"encrypt_snapshots"`
}

// bodyOf returns the request that creates or replaces a resource.
func bodyOf(in any, replaces bool) any {
	c, isCluster := in.(spec.Cluster)
	if !isCluster {
		return in
	}
	body := clusterBody{Cluster: c}
	if c.EncryptSnapshots || c.PlainSnapshots || replaces && c.KMSKeyARN != "" {
		body.EncryptSnapshots = &c.EncryptSnapshots
	}
	return body
}
