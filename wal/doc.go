// Package wal defines a shard's log: its entries, the running checksum that
// chains them, and the group-commit Appender that a primary writes them with.
// It knows neither etcd nor S3; packages etcdfence and s3segments store what
// is defined here.
//
// # The log
//
// A shard's log is one serial history of entries with consecutive sequence
// numbers, starting at 1. A Position names the state after an entry: its seq,
// the epoch it was written under and the running checksum up to it. The zero
// Position is the empty log. Any prefix of the log, applied anywhere, gives
// the same logical state.
//
// An entry holds one or more units. A unit is the effects of one command,
// transaction or script; it is never split over entries, and an entry is
// applied as a whole.
//
// # Entry layout
//
// All integers are little-endian.
//
//	offset size
//	0      3    magic "RDE"
//	3      1    format version: the level that the entry was written at
//	4      1    kind: 1 effects, 2 epoch opened, 3 log ended (see Ending)
//	5      1    flags: bit 0 body is snappy, bit 1 body is a reference,
//	            bit 2 the payload is encrypted, bit 3 body describes pieces;
//	            one at most
//	6      2    zero
//	8      8    epoch
//	16     8    seq
//	24     8    wall time at the primary, Unix milliseconds
//	32     8    prev: running checksum before this entry
//	40     8    chain: running checksum after this entry
//	48     4    payload length, uncompressed
//	52     4    body length b
//	56     b    body: the payload, the payload in snappy's block format,
//	            a reference, or a description of pieces
//	56+b   4    CRC-32C of everything before it
//
// The running checksum is xxHash64 over prev, kind (as 8 bytes), epoch, seq,
// time and the uncompressed payload, in this order, so it does not depend on
// how the entry happens to be stored. It detects damage, loss, reordering and
// entries of another history; it is no defence against forgery. For an encrypted
// entry it covers the ciphertext, so it can be checked without a key and cannot
// confirm a guess at the plaintext.
//
// A reference stands in for a payload too large for one etcd request. The
// object it names holds the whole entry in this same layout:
//
//	0      8    object size in bytes
//	8      4    CRC-32C of the object
//	12     rest object key, relative to the cluster's prefix, UTF-8
//
// From format 5 on, such an entry can instead be cut into pieces that are stored
// alongside the log. Concatenated, they are the whole entry in this same layout:
//
//	0      8    total size in bytes
//	8      4    CRC-32C of the concatenation
//	12     4    number of pieces
//
// Segments hold neither references nor pieces.
//
// # Payload layout
//
// The payload of an "epoch opened" entry is the id of the node that opened
// the epoch. The payload of an effects entry is a run of units:
//
//	unit   = [origin], uvarint number of effects, effect...
//	origin = 0x00 0x01, uvarint Cause, user, client name and address as arguments
//	effect = uvarint database, uvarint number of arguments, argument...
//	argument = uvarint length, bytes
//
// An effect is a Redis command with a deterministic outcome;
// argument 0 is the command's name.
//
// From format 3 on a unit may have an origin, which applies to later units of the
// entry as well, and 1<<21 is added to the database of an effect that is Expired.
//
// # Encrypted payloads
//
//	0      2    0x00 0x02, which no run of units begins with
//	2      1    1: the plain text is in snappy's block format; or 0
//	3      4    generation of the data key
//	7      16   salt of the term's key (package snapshot/keyring)
//	23          pieces of 256 KiB, of which the last may be shorter, each under AES-256-GCM
//	            and followed by its tag
//
// A piece's nonce is the seq (8 bytes) and its number (4 bytes, the highest bit set
// for the last). Its additional data are prev, kind, epoch, seq and time as in the
// running checksum, the format version, and the 23 bytes above. Headers and
// "epoch opened" entries are not encrypted.
//
// # Group commit
//
// With one append in flight, a write waits on average half an append before its own starts. More appends
// shorten that wait, but each costs CPU time on every etcd member and replica. So their number, the depth,
// grows by one for each 1.5 ms of etcd's lowest recent latency for a small entry, up to four, and falls when
// appends take more than twice that latency. A member on the same machine keeps depth 1. Appends are spaced
// evenly, because otherwise they would leave together. --appends-in-flight fixes the depth.
//
// The appender may also wait briefly before an append. With one append in flight, clients that wait for each
// reply fall into two groups that alternate, so each append carries half of what it could. Waiting for up to
// half an append's latency, only while units are queued, adds a quarter to the throughput of 50 clients on
// three etcd members. On one member it saves up to a tenth of the CPU time. The appender is woken once per
// wait, not per write. Go's timers can be a millisecond late, so when appends take less than 0.6 ms, the
// appender waits less and less often for clients that do not return (gather.go).
package wal
