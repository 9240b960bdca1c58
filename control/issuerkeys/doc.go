// Package issuerkeys keeps the signing keys of token issuers in etcd, so that nodes never call an issuer.
//
// The elected control plane runs a [Keeper]. It fetches the keys of every registered issuer, and of every issuer that a
// cluster's users name. The latter matters in a standby, which has the other region's users but not its resources.
// It fetches them every five minutes, and within two seconds when a node has seen an unknown key. A failure keeps the
// last keys, and the nodes decide for how long those stay valid.
//
// # Keys
//
//	/redoubt-control/issuer-keys/<id>       idtoken.Record as JSON
//	/redoubt/<cluster>/issuer-keys/<id>     a copy for the cluster's nodes, with the keys' expiry
//	/redoubt/<cluster>/key-requests/<id>    written by a node, and deleted by the Keeper
//
// Records flow only from the first to the second, because a node can write to its own cluster's keys. They are neither
// mirrored nor backed up.
package issuerkeys
