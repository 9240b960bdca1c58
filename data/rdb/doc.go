// Package rdb reads and writes Redis's RDB files, which hold a whole keyspace in one stream. It reads
// versions 1 to 15 (Redis up to 8.10, Valkey up to 8.x) and Valkey's own versions 80 to 82 (81 is 9.2). A newer file
// is refused with ErrNewerVersion before any data is read.
//
// It writes version 10, which an unmodified redis-server 7.0 loads, with two exceptions. A file with expiring
// hash fields has version 12 and needs Redis 7.4 or later. A file with a JSON document needs a server that
// has the module type ReJSON-RL (RedisJSON or valkey-json). Native writes for one particular server instead.
//
// Files are untrusted. Every length is checked against the rest of the file before memory is allocated for
// it. If the file's size is unknown, memory grows only as bytes arrive. Besides the keyspace, the loader
// holds one copy of a value, as stored or decompressed. Hashes and sets in their plain form are streamed
// element by element. Load checks the file's CRC before it reports success.
//
// Load decodes keys on all CPUs, in runs of about 256 KiB (runs.go). A large hash, set or sorted set is not
// part of a run: its elements are inserted while the next ones are read (fill.go). The result, or the error,
// is the same as that of a sequential read.
//
// # Layout
//
// As Redis defines it in src/rdb.h and src/rdb.c, and for the packed forms in
// src/listpack.c, src/intset.c, src/ziplist.c and src/zipmap.c:
//
//	file     = "REDIS", version as 4 decimal digits, record..., 0xff, CRC
//	         | "VALKEY", version as 3 decimal digits, record..., 0xff, CRC
//	CRC      = u64: CRC-64 (Jones) of everything before it; 0: not computed;
//	           absent below version 5
//	record   = 0xfa string string            aux field: name, value
//	         | 0xfe length                   the records that follow are of this database
//	         | 0xfb length length            its number of keys, and of keys with an expiry
//	         | 0xf4 length length length     cluster slot, keys, expires (from 7.4): skipped
//	         | prefix... type key value
//	         | 0xf5 string                   a function library: its source
//	         | 0xf6 string string length [string] string
//	                                         the same in 7.0's first release candidates: name,
//	                                         engine, whether there is a description, that, source
//	         | 0xf7                          a module's data, see module.go
//	prefix   = 0xfc i64                      expiry of the next key, Unix milliseconds
//	         | 0xfd i32                      expiry of the next key, Unix seconds
//	         | 0xf8 length | 0xf9 u8         its idle time in seconds or access frequency
//	type     = u8, see below
//	key      = string
//
// Fixed-size integers are little-endian, unlike those inside lengths:
//
//	length   = 00nnnnnn | 01nnnnnn u8 | 0x80 u32 | 0x81 u64, big-endian
//	string   = length, bytes
//	         | 0xc0 i8 | 0xc1 i16 | 0xc2 i32 the integer in decimal
//	         | 0xc3 length length bytes      LZF: compressed length, length, block
//
// Values by type:
//
//	 0  string                string
//	 1  list                  length, then elements as strings
//	10  list, ziplist         string that holds a ziplist   (before 3.2)
//	14  list, quicklist       length, then strings that hold ziplists (before 7.0)
//	18  list, quicklist       length, then nodes: length 2 and a string that holds a
//	                          listpack, or length 1 and a string, the only element
//	 2  set                   length, then the members as strings
//	 3  sorted set            length, then member as string and score: one byte with
//	                          the length of its decimal text, or 253 for NaN, 254
//	                          and 255 for infinity and minus infinity
//	 4  hash                  length, then field and value as strings
//	 5  sorted set            length, then member as string and score as f64
//	 9  hash, zipmap          string that holds a zipmap    (Redis before 2.6)
//	11  set, intset           string that holds an intset
//	12  sorted set, ziplist   string that holds a ziplist   (before 7.0)
//	13  hash, ziplist         string that holds a ziplist   (before 7.0)
//	16  hash, listpack        string that holds a listpack
//	17  sorted set, listpack  string that holds a listpack
//	20  set, listpack         string that holds a listpack         (from 7.2; not written)
//	15  stream               see below                     (before 7.0)
//	19  stream               see below
//	21  stream               see below                     (from 7.2; written in dumps alone)
//	26  stream               see below                     (from 8.6; not written)
//	27  stream               see below                     (from 8.8; written in dumps alone)
//	22 to 25  hash with fields that expire, see value_hash_expiry.go. It is written as 24, which
//	                          makes its file or dump one of version 12, for Redis from 7.4
//	29 to 32  hash with a template, see value_hash_template.go     (from 8.10; not written)
//
// A stream keeps its entries in listpacks (package keyspace, stream_block.go):
//
//	stream   = length block..., length (entries), ID (last)
//	           { ID (first) ID (highest deleted) length (entries ever added) }
//	           length group...
//	block    = string (raw ID), string (listpack)
//	group    = string (name) ID (last delivered) { length (entries read) }
//	           length pending..., length consumer...
//	pending  = raw ID, i64 (delivered, Unix milliseconds) length (deliveries)
//	consumer = string (name) i64 (last seen) [ i64 (last active) ] length raw ID...
//	ID       = length length                 milliseconds, sequence number
//	raw ID   = the same in 16 bytes, big-endian
//
// Type 15 lacks the fields in braces. The field in brackets exists from type 21 on.
// Types 26 and 27 end with idempotent producers, and groups of type 27 with released entries:
//
//	producers = length (seconds) length (records of each) length producer...
//	            length (records ever added) length (duplicates)
//	producer  = string (name) length record...
//	record    = string (idempotent ID) ID
//	released  = length raw ID...             in the order of their release
//
// Data that Redoubt does not support (module.go, value_array.go, makers.go) either fails with an
// ErrUnsupported that names it, or is skipped and reported to LoadOptions.Skip. Each data type has one file
// with its reader and writer, and a row in valueReaders.
//
// # Dumps
//
// AppendDump and Restore encode and decode a single value, for the commands DUMP and RESTORE:
//
//	dump = type value u16 u64    version of the format, CRC-64 (Jones) of what precedes
//
// A dump has the same version as a file, except for streams whose consumers were not all active when they were last
// seen: those have type 21 and version 11, of Redis 7.2. Streams with idempotent producers or released entries
// have type 27 and version 14, of Redis 8.8.
//
// FUNCTION DUMP and FUNCTION RESTORE use a file's library records, followed by a dump's version and CRC.
//
// # Aux fields
//
// Save writes redis-ver, redis-bits, ctime and used-mem as Redis does, then what
// the caller adds. Redis ignores names that it does not know. One of those is redoubt-stream-active, right
// before a stream whose consumers were not all active when they were last seen: see auxActive. Another is
// redoubt-stream-delivery, before a stream with idempotent producers or released entries: see auxDelivery.
package rdb
