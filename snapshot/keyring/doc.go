// Package keyring holds the data keys of a cluster's shards, and draws from them the keys that entries, filters and
// snapshots are encrypted with.
//
// # Data keys
//
// A shard has none, or generations 1, 2 and so on without a gap, 32 random bytes each. A generation is stored as a
// record in JSON: its key wrapped by a master key (package masterkey) for this cluster, shard and generation, and all
// earlier keys encrypted under it. So the newest record opens the whole log with one call to KMS, and a new generation
// is all it takes to change the master key.
//
// A record is first written to object storage, once and for ever, where it outlives etcd:
//
//	shards/<nnnn>/keys/<generation in 10 digits>.json
//
// Then it is copied to etcd, from where nodes hear of it. The primary uses it once they hold it (Decide), so that none
// has to ask KMS to follow or to take over.
//
// # Keys that are drawn
//
// A data key encrypts nothing itself. Each use has a key for AES-256-GCM of its own, drawn by HKDF-SHA-256 with 16
// random bytes as salt and with purpose, cluster and shard as info. The purpose of entries names the epoch. By the
// salt no nonce comes twice under a key even where an epoch does, as after etcd was put back to an earlier state.
//
// # Layouts
//
// Entries: package wal. Integers are little-endian. What Ring.Encrypt returns:
//
//	0   4   generation
//	4   16  salt
//	20      the text under a nonce of zero, with its tag
//
// A file, which can be opened with the master key alone, when its cluster is long gone:
//
//	0   8   magic "RDBTENC1"
//	8   4   n
//	12  n   JSON: the generation's record without earlier keys, and the salt
//	12+n    the content, see package cryptfile
//
// # Offline nodes
//
// The primary waits five minutes for an offline node before it uses a new key, unless that node can unwrap
// the key later. The primary stores the list of nodes in etcd, so it survives a restart of all of them
// (Roster). A failover cannot fall back to plaintext: any node that may lead has applied the encrypted
// entries, or found their key when it loaded (node/encryption.go).
package keyring
