// Package scrub reads everything in a bucket that a restore of a shard may need, and repairs it from another bucket.
// It compares stored bytes with their checksums, so it needs no encryption key.
//
// A Pass covers one shard in one bucket: the manifests and files of all its snapshots, its segments, the log head with
// its spilled entries, its newest data key and its tombstone. It stores its findings in that bucket (package damage).
// A shard's primary runs a Scrubber, a mirror scrubs its destination, and `redoubt verify` calls Shard.
// A scheduled pass lists everything, but reads older objects only in turns (Budget).
//
// # Concurrent changes
//
// A pass takes no lock. It reads the end of the log before it lists, and believes a finding only if the next listing
// leads to it again. A clean-up stores its plan first, so entries that it may delete are not missed. An outage
// is an error and never a finding. The oldest segments and whole snapshots may be deleted on purpose, so their absence
// is a finding only if the current data needs them.
//
// # Unreadable objects
//
// An object that the store does not deliver (s3segments.FaultUnreadable) in two surveys is a finding like damage, and the
// pass continues. Every recheck tries it again, so the finding ends by itself if the object returns.
//
// # Repair
//
// A file must have the SHA-256 in the local manifest, and a manifest must describe the local files. Segments, and a
// snapshot that bridges a hole, must lead to a running checksum of the local log. A data key comes from etcd.
// These repairs are the only writes that replace an object.
//
// # Keys in etcd
//
// Below /redoubt/<cluster>/ in the main etcd:
//
//	scrub/shards/<nnnn>   JSON Status
//	scrub/request         its revision asks the mirrors for a pass
package scrub
