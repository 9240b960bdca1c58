// Package s3segments stores the sealed part of a shard's log in S3. It provides an object store client with
// retries, the segment format, sealing, reading, and the decisions of garbage collection.
//
// The folder also has the layout of the bucket, its credentials, and the checks of a store. None of it interprets
// a logged effect. README.md describes how sealing and the services work.
//
// # Services
//
// A Store also works on Google Cloud Storage and Azure Blob Storage, and "S3" in this package stands for all three.
// They differ only below the interface backend:
//
//	                 s3://               gs://                 azblob://
//	put if absent    If-None-Match: *    ifGenerationMatch=0   If-None-Match: *
//	large objects    multipart upload    resumable upload      block list
//	checksum         CRC-32              CRC-32C               MD5
//	late deletions   signature expires   ifGenerationMatch     If-Match
//
// # Objects
//
// Keys are relative to s3://<bucket>/<prefix>/<cluster>/.
//
//	shards/<nnnn>/segments/<first>-<last>-<epoch>.seg   entries first..last
//	shards/<nnnn>/segments/late-<segment>.note          marks a segment sealed out of order, see ListRecent
//	shards/<nnnn>/spills/<seq>-<epoch>.entry            one entry too large for etcd
//	shards/<nnnn>/owners/<generation>.json              the owner of the shard's objects
//	shards/<nnnn>/keys/                                 see package snapshot/keyring
//	shards/<nnnn>/rescue/                               see package snapshot/rescue
//
// The shard number nnnn has 4 decimal digits, and first, last, seq and generation have 20. The epoch is that
// of the primary that wrote the object. A segment is written once, with If-None-Match: *, and never changed.
// Each object's user metadata describes it, for `aws s3api head-object`.
//
// Segments are found by listing, so there is no index object to keep consistent. A primary that is deposed
// between uploading a segment and trimming the head leaves an orphan that overlaps its successor's segment.
// Both hold the same committed entries. Chain prefers the higher epoch, and garbage collection removes the
// other.
//
// The head holds a reference to a spilled entry, and only the reference counts toward the head's limit.
// Sealing writes the full entry, so a segment is self-contained and the spill becomes garbage.
//
// # Failed reads
//
// Classify tells a damaged object from an unreadable one and from an outage, and Fault says what each allows.
// An object is unreadable if it is archived, or if it keeps failing between successful reads of another object.
//
// # Segment format
//
//	segment = header, block..., index, [filter], trailer
//
// All integers are little-endian. CRC is CRC-32C (Castagnoli). A reader checks
// every byte: each is under a CRC, and the regions must join without a gap.
//
// Header, 80+n+4 bytes:
//
//	offset size
//	0      4    magic "RDSG"
//	4      2    format version
//	6      2    size of the header h, with its CRC
//	8      4    shard
//	12     4    zero
//	16     8    first: seq of the first entry
//	24     8    last: seq of the last entry
//	32     8    epoch of the primary that sealed
//	40     8    epoch of entry first-1, 0 for none
//	48     8    running checksum before entry first
//	56     8    epoch of entry last
//	64     8    running checksum after entry last
//	72     8    time of sealing, Unix milliseconds
//	80     n    the cluster's name, UTF-8
//	h-4    4    CRC of the header before it
//
// The magic, the version, the header's size and the place of its CRC keep their layout in all future
// versions. So a reader can tell a newer format from corruption, and refuses it with wal.ErrNewerFormat.
//
// Block, 24+s+4 bytes. A block is closed when its body reaches 128 KiB; an
// entry is never split, so one large entry makes one large block.
//
//	0      4    s: bytes of the body as stored
//	4      4    bytes of the body, uncompressed
//	8      4    number of entries
//	12     1    codec: 0 stored as it is, 1 snappy's block format
//	13     3    zero
//	16     8    seq of the first entry
//	24     s    body
//	24+s   4    CRC of the block before it
//
// A body is a run of entries, each as a 4-byte length and that many bytes in
// package wal's layout. Snappy is used where it saves something: neighbouring
// entries' headers have much in common.
//
// Index, 24 bytes per block:
//
//	0      8    offset of the block in the segment
//	8      8    seq of its first entry
//	16     4    size of the block, with header and CRC
//	20     4    number of entries
//
// Filter, from format 3 on: all that is between index and trailer, see package
// snapshot/keyfilter, with its CRC in the last 4 bytes.
//
// Trailer, the object's last 32 bytes:
//
//	0      8    offset of the index
//	8      4    number of blocks
//	12     4    CRC of the index
//	16     8    size of the segment
//	24     4    magic "GSDR"
//	28     4    CRC of the trailer before it
//
// # Sealing
//
// The primary's Sealer reads committed entries from the head, verifies their chain, and uploads them as a
// segment. Only after S3 has acknowledged it does one fenced transaction move the sealed pointer and trim the
// head. So an entry leaves etcd only when it is in a durable segment that the pointer covers. A Sealer that
// is behind builds the next segment during an upload, and uploads stay in order. If the upload of a full
// segment is late, it starts a second one of the same object. While S3 is unavailable it
// retries with backoff, and the head grows to its limit.
//
// Segments also grow while the Sealer is behind, as far as one can be stored well within a second. That spreads
// the owner checks over more bytes, and above 16 MiB the parts of a segment go up in parallel, except on Google. The
// object appears whole or not at all. Concurrent uploads of several segments would instead show readers a hole.
//
// A store, its policy or a proxy may refuse what only a grown segment needs: a large request, or a step of an upload
// in parts. If the upload fails and the object certainly does not exist, the segment is built again at the ordinary
// size. That is certain if every request that creates the object was rejected, in all tries and in both concurrent
// uploads. Otherwise the segment is kept, because two objects of one epoch must not claim the same entries, and
// its tries alternate between parts and one request. After a rejection, segments neither grow nor go up in parts
// for an hour, unless such a plain upload fails too.
//
// # Owners
//
// etcd fences the primaries of one cluster, and knows nothing of a cluster with the same name in another
// etcd. So a shard's prefix has owner records: JSON objects with consecutive generations, each written once
// with If-None-Match: *. The highest generation owns the prefix, and its ID is also in the owner's etcd
// (snapshot/ownership). A cluster that is rebuilt in a new etcd takes over by writing the next
// generation. If the old cluster is still running, it must lose no entries:
//
//	old owner                        new owner
//	1. uploads a segment             1. puts the next generation
//	2. sees no next generation       2. lists the segments
//	3. trims the head
//
// If the old owner's step 2 precedes the new owner's step 1, the listing finds the segment. Otherwise the
// head is not trimmed: its entries stay in etcd, and the primary ends its term with ErrNotOwner. The primary
// also checks before the upload, so that its segment does not conflict with the new owner's log.
//
// Only sealing waits for this check. Failovers and writes continue while S3 is unavailable, as long as the
// head has room.
//
// # Unknown outcomes
//
// If the response to a successful conditional PUT is lost, the retry fails with 412. The object is then read
// back: identical bytes mean success, and different ones ErrExists. S3 returns 409 ConditionalRequestConflict
// during a concurrent conditional write, and that is retried.
package s3segments
