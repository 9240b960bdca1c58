// Package mux carries many streams over one connection, the link, so that one system call serves many clients.
//
// A Stream behaves like a TCP connection. Its reader gets all bytes that have arrived, and then io.EOF if the peer has
// called CloseWrite. Any other end, of the stream or of the link, is a different error. Only the dialer opens streams.
//
// # Frames
//
//	kind, 1 byte     see frame.go
//	stream, 4 bytes  big-endian; each new stream has a higher number than the last
//	size, 4 bytes    big-endian; of the data that follows, or of a credit
//
// A frame for a stream that is closed is ignored. Any violation of the protocol ends the link.
//
// # Flow control
//
// A sender needs credit, which the receiver returns as its application reads. So a link is always read, and a stream
// that is not read delays no other. A stream's window is 64 KiB. While it is read quickly, it grows to at most 1 MiB,
// from a budget of 64 MiB for the process. The application limits the number of streams. While several streams
// receive data, the dialer keeps their windows to what each reads in two round trips and 0.5 ms. So a large reply
// delays others little, and no rate is imposed on it.
//
// Writes gather in the link's queue. Once that has 128 KiB, or 512 KiB on a Unix socket, each stream may still have
// 4 KiB in it, so a small reply never waits for room behind large ones.
//
// # Event loops
//
// With a poller, its loop reads the link and writes the queue once in each turn, and streams can be parked there.
// Without one, two goroutines do that, which also works in virtual time.
//
// # Heartbeat
//
// While a link has streams, each side sends a heartbeat every second. A side that receives nothing for 15 s ends the
// link, so an unused link ends too. Time in which its own process or loop has stalled does not count.
//
// A heartbeat of the dialer with a stream number is a probe, which the peer returns at once. An older peer ignores it.
// Probes measure the round-trip time, keep an unused link alive, and tell a quiet peer from a lost one.
package mux
