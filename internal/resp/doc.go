// Package resp implements the Redis protocol (RESP): a Reader that parses a client's commands, a Writer that
// builds replies, and the conversions between numbers and text that clients can observe.
//
// # Commands
//
// A command arrives as a RESP array of bulk strings ("multibulk")
//
//	*<args>\r\n  then, for each argument,  $<bytes>\r\n<bytes>\r\n
//
// or as an inline command: one line ended by \n or \r\n, split into arguments
// at blanks, with "..." (escapes \n \r \t \b \a \xHH \\ \") and '...' (escape
// \') quoting. The first byte decides: '*' is a multibulk, everything else
// inline. Empty lines, *0 and negative counts are skipped without a reply.
//
// The Reader follows redis-server 7.0 to the byte, because clients, proxies and
// health checks depend on what it really does:
//
//   - A header ends at \r and exactly one byte after it is skipped, whatever
//     it is. The two bytes after an argument are skipped unchecked.
//   - Nothing in a header is validated before its \r has arrived, so "*1\r\nfoo"
//     waits where "*1\r\nfoo\r\n" is refused.
//   - A NUL byte in a header or an inline command hides the end of the line;
//     the line then runs into its size limit.
//   - The rules on numbers are those of ParseInt: "+1", "01" and "-0" are not
//     numbers.
//
// It departs from Redis in three places:
//
//   - Parsing does not depend on how the network splits the stream into reads.
//     So the limit on lines counts from the start of the line, whereas
//     redis-server accepts a longer one if its end arrives in the same read.
//   - The count of a multibulk is limited to 1,048,576 (Limits.Multibulk), as in
//     older versions; redis-server 7.0 allows 2^31-1.
//   - Arguments stay in the buffer until the command is complete, so
//     client-query-buffer-limit (Limits.QueryBuffer) bounds the whole command,
//     whereas redis-server moves them out one by one.
//
// # Hostile input
//
// The Reader allocates no memory for a length that a client only announces. Every length is checked against
// Limits, and the buffer grows by a constant factor when received bytes have filled it. Each byte is examined
// a constant number of times, however the stream is split, and the payload of arguments is not examined.
//
// Neither of redcon's readers is safe on malformed input. One spins on a huge argument count and buffers any
// length. The other panics on negative and huge lengths, and rescans a partial command from its start.
//
// A ProtocolError is final: reply with its text and close the connection, as
// Redis does.
//
// # Replies
//
// A Writer appends replies to a byte slice, in RESP2 or RESP3, with the functions of
// github.com/tidwall/redcon; this package adds the RESP3 types. Types that RESP2
// lacks are written in it as Redis does: maps as flat arrays, sets and pushes as
// arrays, doubles, big numbers and verbatim strings as bulk strings, booleans as
// the integers 0 and 1.
package resp
