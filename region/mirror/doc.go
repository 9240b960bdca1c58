// Package mirror copies a cluster to a second bucket, from which it can be recovered or followed. The cluster never
// waits for it. A Copier keeps no state of its own, so it resumes on any machine, and several may run at once.
//
// # Objects
//
// Segments, snapshots, data keys and tombstones keep their keys and bytes. Owners, spills, saved log heads and
// deletions are not copied. A snapshot whose name is taken is stored as <name>.<creation time>. The destination also gets:
//
//	shards/<nnnn>/mirrored.json     marks the shard's folder, as owners do at the source
//	mirror/catalog/<number>         JSON Catalog, written once; only the highest number counts
//	mirror/staged/<id>/             objects that bridge a gap, until all of them have arrived
//	mirror/heartbeat.json           JSON Heartbeat, overwritten and continued under numbered keys (package rolling)
//	mirror/profile.json             written by the bucket's own control plane; see control/regions
//	mirror/control/state/<number>   the control plane's state, apart from that of a control plane at the destination
//	mirror/_server/                 the generations and revisions of the source's servers, in a plain mirror
//
// In etcd, below /redoubt/<cluster>/, mirrors/<id> has each mirror's Status, and catalog the number of the last
// catalog that an Applier has begun to apply.
//
// # Order
//
// Once Catalog.Filled is set, the destination can be recovered wherever the copier stops:
//
//   - A shard's log starts at a snapshot or at entry 1. Its segments are verified, and stored one after the other.
//   - If the source has deleted the next segment, the log continues from the newest snapshot, its new base.
//   - A data key precedes what it encrypts. Any snapshot but a base follows the log that it covers.
//   - A shard is listed before its log is copied, and marked as removed only after that.
//   - Shards that move slots are copied in the order in which their segments were sealed. Otherwise a source's
//     deletion of its keys could arrive before the target has them.
//   - If one of those shards has a gap, their whole round is staged, and one catalog commits it. Any reader that needs a
//     consistent copy then completes it from the same bucket.
//
// A running Copier also scrubs the destination, and repairs each bucket from the other (package scrub).
//
// # Fencing
//
// Fence takes the catalog's next number, so no copier commits anything after it. Data keys, tombstones and the manifest
// of a base are committed in a catalog first, and the writer of the next catalog stores them. Other manifests are stored
// only if the log covered them before a check of the fence. So they are within a log that End reports after Fence.
//
// Only segments can arrive late. They start after that end and have an earlier epoch than the new primary. Readers
// skip them (snapshot.WithoutStrays), and Sweep moves them away.
package mirror
